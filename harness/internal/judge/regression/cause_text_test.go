package regression

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFindingOpensWithTheLikeliestCulprit(t *testing.T) {
	c := Cause{Benchmark: "Put", Moved: []Move{{Unit: "allocs/op", Head: 2}}, Note: "it waits"}
	require.Equal(t, "allocs/op: 0 to 2", c.Finding().Summary)
	c.Culprits = []Culprit{{Function: "m.F", File: "f.go", Line: 3, Changed: true}}
	require.Equal(t, "m.F at f.go:3 has changed, and is in the CPU profile", c.Finding().Summary)
	require.Equal(t, []string{"allocs/op: 0 to 2", "it waits"}, c.Finding().Evidence)
	require.Empty(t, (&Cause{}).Finding().Summary)
}
