package advisory_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/state/advisory"
)

func claim(session uint64, m advisory.Mode) advisory.Claim {
	return advisory.Claim{Owner: advisory.Owner{Node: 1, Epoch: 1, Session: session}, Mode: m}
}

// Sessions get the lock in the order of their requests. A later reader does not overtake a writer, and a session does not wait
// for itself.
func TestAdvisoryClaimOrder(t *testing.T) {
	var l advisory.Lock
	require.True(t, l.Acquire(claim(1, advisory.Shared), true))
	require.False(t, l.Acquire(claim(2, advisory.Exclusive), true))
	require.False(t, l.Acquire(claim(3, advisory.Shared), true))
	require.False(t, l.Acquire(claim(4, advisory.Shared), false), "does not wait")
	require.True(t, l.Acquire(claim(1, advisory.Exclusive), true), "only it holds the lock")
	l.Remove(claim(1, advisory.Exclusive))
	require.False(t, l.Holds(claim(2, advisory.Exclusive)))
	l.Remove(claim(1, advisory.Shared))
	require.True(t, l.Holds(claim(2, advisory.Exclusive)))
	require.False(t, l.Holds(claim(3, advisory.Shared)))
	l.Remove(claim(2, advisory.Exclusive))
	require.True(t, l.Holds(claim(3, advisory.Shared)))
	l.Remove(claim(3, advisory.Shared))
	require.True(t, l.Free())
}

// Whatever sessions do, holders never conflict, and the lock is not idle while a session waits that could have it.
func TestAdvisoryLockExclusion(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 1))
	var l advisory.Lock
	for range 20_000 {
		c := claim(rng.Uint64N(5), advisory.Mode(1+rng.IntN(2)))
		if rng.IntN(2) == 0 {
			l.Acquire(c, rng.IntN(4) > 0)
		} else {
			l.Remove(c)
		}
		for _, a := range l.Holders {
			require.False(t, a.Mode == advisory.Exclusive && slices.ContainsFunc(l.Holders, func(b advisory.Claim) bool { return a.Owner != b.Owner }), fmt.Sprint(l))
		}
		if len(l.Waiters) > 0 {
			require.NotEmpty(t, l.Blockers(l.Waiters[0]), fmt.Sprint(l))
		}
	}
}
