package loadrun

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

// One script of a mix fails at once, and another one is slow.
func TestFastFailuresDoNotEndARunWithSlowSuccesses(t *testing.T) {
	var p startProbe
	ctx, release := p.arm(t.Context())
	defer release(nil)
	p.begin()
	for range 10 * ProbedTransactions {
		p.end(p.begin(), errors.New("refused"))
	}
	require.NoError(t, ctx.Err())
}
