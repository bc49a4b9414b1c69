package random

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// A seed determines the script, so that a failure can be reproduced.
func TestScriptDependsOnlyOnSeed(t *testing.T) {
	for seed := range uint64(20) {
		script := func() []string { return newSchema(rand.New(rand.NewPCG(seed, 0))).Script() }
		want := script()
		for range 10 {
			require.Equal(t, want, script(), "seed %d", seed)
		}
	}
}
