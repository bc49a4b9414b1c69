package exec

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestPlanThatHasRunOnceDiesInOneCollection(t *testing.T) {
	type plan struct{ idle idleRuns }
	p, r := new(plan), new([64]byte)
	require.Nil(t, takeRun[[64]byte](&p.idle))
	for range youngRuns / 2 {
		keepRun(&p.idle, r)
		require.Same(t, r, takeRun[[64]byte](&p.idle))
		require.Nil(t, takeRun[[64]byte](&p.idle), "a run has one user")
	}
	keepRun(&p.idle, r)
	weakPlan, weakRun := weak.Make(p), weak.Make(r)
	runtime.GC()
	require.Nil(t, weakPlan.Value())
	require.Nil(t, weakRun.Value())
}
