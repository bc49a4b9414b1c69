package interrupt_test

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

func catching(f func()) (err error) {
	defer interrupt.Catch(&err)
	f()
	return nil
}

func TestInterruptOnlyLongComputationsPoll(t *testing.T) {
	p := interrupt.NewPoller(interrupt.Expired)
	require.NoError(t, catching(func() { p.Spend(1000) }))
	require.ErrorIs(t, catching(func() {
		for range 1000 {
			p.Spend(1000)
		}
	}), context.Canceled)
	require.NoError(t, p.Err(1))
	require.ErrorIs(t, p.Err(1<<20), context.Canceled)

	for _, never := range []*interrupt.Poller{nil, {}, new(interrupt.NewPoller(t.Context()))} {
		require.NoError(t, catching(func() { never.Spend(1 << 20) }))
		require.NoError(t, never.Err(1<<20))
	}
}

func TestInterruptCatchPassesOtherPanicsOn(t *testing.T) {
	require.PanicsWithValue(t, "defect", func() { _ = catching(func() { panic("defect") }) })
}

func TestInterruptSortStops(t *testing.T) {
	list := rand.New(rand.NewPCG(1, 0)).Perm(10_000)
	require.ErrorIs(t, interrupt.SortFunc(interrupt.Expired, list, cmp.Compare), context.Canceled)
	require.False(t, slices.IsSorted(list))
	require.NoError(t, interrupt.SortFunc(t.Context(), list, cmp.Compare))
	require.True(t, slices.IsSorted(list))
}
