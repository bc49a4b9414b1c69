package forward_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/forward"
	"github.com/phantomdb/phantomdb/txn"
)

const self, several txn.NodeID = 1, 0

// watch returns what a probe finds of a statement whose rounds go to some nodes, after one for the catalog.
func watch(hints *forward.Hints, changes, compound bool, rounds ...txn.NodeID) forward.Target {
	p := forward.Probe{Self: self, Hints: hints, MayLeave: func(bool) bool { return true }, Scope: func() uint64 { return 0 }}
	p.Start(time.Now(), false)
	p.Enter([]byte("statement"), changes, compound)
	more, _ := p.ObserveRequests(catalog.Home, 3)
	for i := 0; more && i < len(rounds); i++ {
		more, _ = p.ObserveRequests(catalog.Prefix+strconv.Itoa(i), rounds[i])
	}
	return p.Finish(true)
}

func TestFirstRoundOfAChangeDecides(t *testing.T) {
	for _, c := range []struct {
		changes, compound, leaves bool
		rounds                    []txn.NodeID
	}{
		{true, false, true, []txn.NodeID{2, self}},
		{true, false, false, []txn.NodeID{self, 2}},
		{true, true, false, []txn.NodeID{several, 2}},
		{false, true, true, []txn.NodeID{self, several, 2}},
	} {
		require.Equal(t, c.leaves, watch(new(forward.Hints), c.changes, c.compound, c.rounds...).Verdict == forward.Leave, "%+v", c)
	}
}

func TestReadLeavesOnlyWhileThatSavesRounds(t *testing.T) {
	var hints forward.Hints
	for _, rounds := range [][]txn.NodeID{{2}, {2, 3}, {2, self}, {2, 2}} {
		require.NotEqual(t, forward.Leave, watch(&hints, false, false, rounds...).Verdict)
	}
	target := watch(&hints, false, false, 3)
	require.Equal(t, forward.Leave, target.Verdict)
	require.False(t, target.Writes)
	hints.NoteReply(target, &forward.Reply{SavedRounds: false})
	require.NotEqual(t, forward.Leave, watch(&hints, false, false, 3).Verdict)
}

func TestWastedForwardsBecomeRare(t *testing.T) {
	var hints forward.Hints
	wasted := 0
	for range 10_000 {
		if target := watch(&hints, true, false, 2); target.Verdict == forward.Leave {
			hints.NoteWasted(target.Statement)
			wasted++
		}
	}
	require.Equal(t, 6, wasted)
}
