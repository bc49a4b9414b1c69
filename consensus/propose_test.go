package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

func put(key, value string) consensus.Command {
	return consensus.Command{Data: kv.EncodePut(nil, []byte(key), []byte(value))}
}

func TestProposeIsAppliedEverywhere(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{groups: 3, marshal: true})
		ctx := t.Context()
		for g := consensus.GroupID(1); g <= 3; g++ {
			for i := range 50 {
				c.put(ctx, g, fmt.Sprint("k", i), fmt.Sprint(g, "/", i))
			}
		}
		for i, h := range c.hosts {
			for g := consensus.GroupID(1); g <= 3; g++ {
				require.NoError(t, h.ReadIndex(ctx, g))
				for k := range 50 {
					v, ok := c.machine(i, g).Get([]byte(fmt.Sprint("k", k)))
					require.True(t, ok)
					require.Equal(t, fmt.Sprint(g, "/", k), string(v))
				}
			}
		}
	})
}

func TestProposeElsewhereIsRejectedWithTheLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{})
		l := c.leader(1)
		for _, h := range c.hosts {
			if h == l {
				continue
			}
			require.NoError(t, h.ReadIndex(t.Context(), 1)) // so that it knows the leader
			_, err := h.Propose(t.Context(), 1, put("k", "v"))
			require.ErrorIs(t, err, consensus.ErrRejected)
			require.NotErrorIs(t, err, consensus.ErrUnknown)
			var nl *consensus.NotLeaderError
			require.ErrorAs(t, err, &nl)
			require.Equal(t, l.Node(), nl.Node)
		}
		_, err := l.Propose(t.Context(), 9, put("k", "v"))
		require.ErrorIs(t, err, consensus.ErrNoReplica)
	})
}

func TestCancelledProposalIsUnknown(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{})
		l := c.leader(1)
		c.wire.Partition([]consensus.NodeID{l.Node()}, c.otherNodes(l))
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		_, err := l.Propose(ctx, 1, put("k", "v"))
		require.ErrorIs(t, err, consensus.ErrUnknown)
		require.NotErrorIs(t, err, consensus.ErrRejected)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		var first *consensus.PendingError
		require.ErrorAs(t, err, &first)
		_, err = first.Wait(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorAs(t, err, new(*consensus.PendingError), "the command is still pending")

		// The reason of the cancellation does not matter.
		ctx, because := context.WithCancelCause(t.Context())
		why := fmt.Errorf("wrapped: %w", consensus.ErrRejected)
		time.AfterFunc(20*time.Millisecond, func() { because(why) })
		_, err = l.Propose(ctx, 1, put("k", "v"))
		require.ErrorIs(t, err, consensus.ErrUnknown)
		require.NotErrorIs(t, err, consensus.ErrRejected)
		require.ErrorContains(t, err, why.Error())

		// The same holds for Command.Quit.
		quit := make(chan struct{})
		time.AfterFunc(20*time.Millisecond, func() { close(quit) })
		quits := put("k", "v")
		quits.Quit = quit
		_, err = l.Propose(t.Context(), 1, quits)
		require.ErrorIs(t, err, consensus.ErrUnknown)
		require.ErrorAs(t, err, new(*consensus.PendingError))

		// A caller that resumes the wait gets the outcome.
		c.wire.Heal()
		if _, err = first.Wait(t.Context()); err != nil {
			require.NotErrorAs(t, err, new(*consensus.PendingError))
			require.ErrorIs(t, err, consensus.ErrRejected, "leaders changed")
		}
	})
}

// A deposed leader's uncommitted proposals are rejected, not unknown, once an entry of the new
// leader has replaced them.
func TestLostProposalIsRejected(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{})
		l := c.leader(1)
		c.wire.Partition([]consensus.NodeID{l.Node()}, c.otherNodes(l))
		failed := make(chan error, 1)
		go func() {
			_, err := l.Propose(context.Background(), 1, put("k", "lost"))
			failed <- err
		}()
		var next *consensus.Host
		require.Eventually(t, func() bool {
			for _, h := range c.hosts {
				if h == l {
					continue
				}
				if _, err := h.Propose(t.Context(), 1, put("k", "kept")); err == nil {
					next = h
					return true
				}
			}
			return false
		}, 20*time.Second, time.Millisecond)
		c.wire.Heal()
		err := <-failed
		require.ErrorIs(t, err, consensus.ErrRejected)
		require.NotErrorIs(t, err, consensus.ErrUnknown)
		require.NoError(t, next.ReadIndex(t.Context(), 1))
		v, _ := c.machine(int(next.Node()-1), 1).Get([]byte("k"))
		require.Equal(t, "kept", string(v))
	})
}

func TestOverloadIsRejectedEarly(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{options: func(o *consensus.Options) { o.MaxGroupBytes = 4096 }})
		l := c.leader(1)
		c.wire.Partition([]consensus.NodeID{l.Node()}, c.otherNodes(l))
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		for range 3 {
			wg.Go(func() {
				_, err := l.Propose(ctx, 1, consensus.Command{Data: make([]byte, 1200)})
				if !errors.Is(err, consensus.ErrUnknown) {
					t.Errorf("a command in flight ended as %v", err)
				}
			})
		}
		require.Eventually(t, func() bool { return l.Stats().PendingBytes > 3600 }, 10*time.Second, time.Millisecond)
		_, err := l.Propose(ctx, 1, consensus.Command{Data: make([]byte, 1200)})
		var over *consensus.OverloadError
		require.ErrorAs(t, err, &over)
		require.ErrorIs(t, err, consensus.ErrRejected)
		require.Equal(t, int64(4096), over.Limit)
		cancel()
		wg.Wait()
		_, err = l.Propose(t.Context(), 1, consensus.Command{Data: make([]byte, 9<<20)})
		require.ErrorIs(t, err, consensus.ErrTooLarge)
	})
}

func TestCloseEndsProposalsAsUnknown(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{})
		l := c.leader(1)
		c.wire.Partition([]consensus.NodeID{l.Node()}, c.otherNodes(l))
		before, err := l.Status(1)
		require.NoError(t, err)
		failed := make(chan error, 1)
		go func() {
			_, err := l.Propose(context.Background(), 1, put("k", "v"))
			failed <- err
		}()
		// Only an entry in the log can have been committed, and so be unknown.
		require.Eventually(t, func() bool {
			st, err := l.Status(1)
			return err == nil && st.Last > before.Last
		}, 10*time.Second, time.Millisecond)
		require.NoError(t, l.Close())
		require.ErrorIs(t, <-failed, consensus.ErrUnknown)
		_, err = l.Propose(t.Context(), 1, put("k", "v"))
		require.ErrorIs(t, err, consensus.ErrRejected)
	})
}

func TestSessionAppliesOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{})
		l := c.leader(1)
		ctx := t.Context()
		id, err := l.OpenSession(ctx, 1)
		require.NoError(t, err)
		add := func(seq uint64) (consensus.Result, error) {
			return l.Propose(ctx, 1, consensus.Command{Session: id, Sequence: seq, Data: kv.EncodeAdd(nil, []byte("n"), 1)})
		}
		var wg sync.WaitGroup
		results := make([]string, 8)
		for i := range results { // retries of one command, some in one entry
			wg.Go(func() {
				res, err := add(1)
				if err != nil {
					t.Error(err)
				}
				results[i] = string(res.Data)
			})
		}
		wg.Wait()
		for _, r := range results {
			require.Equal(t, results[0], r)
		}
		for seq := uint64(2); seq <= 20; seq++ {
			_, err := add(seq)
			require.NoError(t, err)
		}
		again, err := add(20)
		require.NoError(t, err)
		next, err := add(21)
		require.NoError(t, err)
		require.NotEqual(t, again.Data, next.Data)
		_, err = add(2)
		require.ErrorIs(t, err, consensus.ErrSequenceExpired)
		_, err = l.Propose(ctx, 1, consensus.Command{Session: id + 1, Sequence: 1, Data: kv.EncodeAdd(nil, []byte("n"), 1)})
		require.ErrorIs(t, err, consensus.ErrNoSession)
		st, err := l.Status(1)
		require.NoError(t, err)
		require.NoError(t, l.ExpireSessions(ctx, 1, st.Last+1))
		for _, seq := range []uint64{21, 22} { // one that was applied and one that never was
			_, err = add(seq)
			require.ErrorIs(t, err, consensus.ErrNoSession)
			require.NotErrorIs(t, err, consensus.ErrRejected, "the outcome is no longer known")
		}
	})
}

func TestSessionLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCluster(t, clusterOptions{options: func(o *consensus.Options) { o.MaxSessions = 2 }})
		l := c.leader(1)
		for range 2 {
			_, err := l.OpenSession(t.Context(), 1)
			require.NoError(t, err)
		}
		_, err := l.OpenSession(t.Context(), 1)
		require.ErrorIs(t, err, consensus.ErrTooManySessions)
	})
}

// Proposals that were rejected, or lost with the leader's term, release their quota.
func TestLostProposalsReleaseTheirQuota(t *testing.T) {
	o := func(o *consensus.Options) { o.MaxGroupBytes = 4096; o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: o}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		for round := range 3 {
			m.lose = matchKinds(nil, "MsgAppResp")
			var stuck []*asyncCall
			for i := range 10 {
				c := m.propose(1, fmt.Sprint("k", i), strings.Repeat("v", 1000))
				m.runUntilIdle()
				stuck = append(stuck, c)
			}
			refused := 0
			for _, c := range stuck {
				if c.ended {
					var over *consensus.OverloadError
					require.ErrorAs(t, c.err, &over)
					refused++
				}
			}
			require.Equal(t, 7, refused, "of 10 times 1,000 bytes, round %d", round)
			// Another replica leads, and overwrites or commits the remaining entries.
			m.lose = func(p transport.Pending) bool { return p.From == 1 || p.To == 1 }
			m.tickUntil("another leader", func() bool { return len(m.leaseholders()) == 1 && m.leaseholders()[0] != 1 })
			m.lose = nil
			m.tick(3)
			require.Zero(t, m.host(1).Stats().PendingBytes, "round %d", round)
			m.transfer(m.leaseholders()[0], 1)
			m.runUntilIdle()
			m.tickUntil("the lease", func() bool { return len(m.leaseholders()) == 1 && m.leaseholders()[0] == 1 })
			for i := range 10 {
				m.mustPut(1, fmt.Sprint("k", i), strings.Repeat("w", 1000))
			}
		}
	})
}
