package exec

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// applyToLongText applies a function that never polls to a text of 1 MiB.
func applyToLongText(ctx context.Context, m *Memory, body func()) error {
	f := function.Local(function.Scalar{Result: value.Bool}, func([]value.Value) (value.Value, error) {
		body()
		return value.NewBool(true), nil
	})
	f.Local = false
	r := &run{ctx: ctx, input: &Input{Memory: m}}
	_, err := apply(r, &plan.Expr{Op: plan.Call, Func: f}, []value.Value{value.NewText(strings.Repeat("x", 1<<20))})
	return err
}

// A canceled statement does not wait for a pass over a long value, whose memory counts until it ends.
func TestCancellationAbandonsALongCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		m, finish := NewMemory(1<<30), make(chan struct{})
		require.ErrorIs(t, applyToLongText(ctx, m, func() { cancel(); <-finish }), context.Canceled)
		require.EqualValues(t, 1<<20, m.Used())
		close(finish)
		synctest.Wait()
		require.Zero(t, m.Used())
	})
}

func TestPanicOfALongCallReachesItsStatement(t *testing.T) {
	require.PanicsWithValue(t, "defect", func() { _ = applyToLongText(t.Context(), nil, func() { panic("defect") }) })
}
