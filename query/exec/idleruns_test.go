package exec

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestPlanThatHasRunOnceDiesInOneCollection(t *testing.T) {
	type plan struct{ idle idleRuns[[64]byte] }
	p, r := new(plan), new([64]byte)
	require.Nil(t, p.idle.take())
	for range youngRuns / 2 {
		p.idle.put(r)
		require.Same(t, r, p.idle.take())
		require.Nil(t, p.idle.take(), "a run has one user")
	}
	p.idle.put(r)
	weakPlan, weakRun := weak.Make(p), weak.Make(r)
	runtime.GC()
	require.Nil(t, weakPlan.Value())
	require.Nil(t, weakRun.Value())
}
