package consensus_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// After the loss of a node its groups have a new leader in less than a second, although writes have
// left their logs at different lengths. The limit on the bubble's clock is lower, to leave time for
// real machines and disks.
func TestFailoverWithinASecond(t *testing.T) {
	failover(t, transport.Link{Delay: time.Millisecond, Jitter: 5 * time.Millisecond}, sized(2, slowtest.Rounds(2, 6), 24), 800*time.Millisecond)
}

// Elections also succeed if a message takes longer than a tick, but later.
func TestFailoverWithSlowNetwork(t *testing.T) {
	failover(t, transport.Link{Delay: 100 * time.Millisecond, Jitter: 10 * time.Millisecond}, sized(1, slowtest.Rounds(2, 3), 8), 4*time.Second)
}

func failover(t *testing.T, link transport.Link, rounds int, most time.Duration) {
	const groups, writers = 12, 4
	rng := rand.New(rand.NewPCG(1, 1))
	virtualtime.Test(t, func(t *testing.T) {
		s := withLatency(clusterOptions{groups: groups})
		s.link = link
		c := newCluster(t, s)
		var worst time.Duration
		for round := range rounds {
			ctx, stop := context.WithCancel(t.Context())
			answered := make([]time.Time, groups) // first write of each group after the loss
			var work sync.WaitGroup
			down := round % 3
			hosts := slices.Clone(c.hosts)
			var lost time.Time
			var mu sync.Mutex // guards hosts, lost and answered
			for i := range groups * writers {
				g := i % groups
				work.Go(func() {
					for ctx.Err() == nil {
						mu.Lock()
						after, all := !lost.IsZero(), hosts
						mu.Unlock()
						for _, h := range all {
							call, end := context.WithTimeout(ctx, 50*time.Millisecond+4*link.Delay)
							_, err := h.Propose(call, consensus.GroupID(g+1), put("k", fmt.Sprint(round)))
							end()
							if err == nil && after {
								mu.Lock()
								if answered[g].IsZero() {
									answered[g] = time.Now()
								}
								mu.Unlock()
								return
							}
						}
						time.Sleep(time.Millisecond)
					}
				})
			}
			time.Sleep(time.Duration(200+rng.IntN(100)) * time.Millisecond)
			if round%2 == 1 { // another node has just restarted and does not yet know all leaders
				c.crash((round + 1) % 3)
				c.start((round + 1) % 3)
				mu.Lock()
				hosts = slices.Clone(c.hosts)
				mu.Unlock()
				time.Sleep(time.Duration(rng.IntN(500)) * time.Millisecond) // virtual time, as all times here
			}
			c.wire.Partition([]consensus.NodeID{hosts[down].Node()}, c.otherNodes(hosts[down])) // messages in transit are lost too
			c.crash(down)
			mu.Lock()
			lost = time.Now()
			mu.Unlock()
			time.Sleep(10 * time.Second) // until each group has answered
			stop()
			work.Wait()
			for g, at := range answered {
				require.False(t, at.IsZero(), "round %d: group %d did not respond", round, g+1)
				worst = max(worst, at.Sub(lost))
			}
			time.Sleep(time.Duration(rng.IntN(50)) * time.Millisecond) // so that nodes tick at different times
			c.wire.Heal()
			c.start(down)
			time.Sleep(5 * time.Second) // until the node has caught up
		}
		t.Logf("worst of %d elections: %v", groups*rounds, worst)
		require.Less(t, worst, most)
	})
}

// A member that returns after a partition does not depose the leader: pre-votes have kept its term
// low.
func TestReturningMemberStartsNoElection(t *testing.T) {
	awake := func(o *consensus.Options) { o.QuiesceTicks = -1 }
	runManual(t, manualOptions{host: awake}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		term := m.status(1).Term
		m.isolate(3)
		m.tick(100)
		require.NotZero(t, m.countEvents("3 campaigns"))
		m.wire.Heal()
		m.tick(10)
		for id := consensus.NodeID(1); id <= 3; id++ {
			require.Equal(t, term, m.status(id).Term)
			require.Equal(t, consensus.ReplicaID(1), m.status(id).Leader)
		}
		require.Equal(t, 1, m.countEvents("1 leads"))
	})
}

// When the support for a lost node expires, one replica campaigns first, so that the votes are not
// split.
func TestReplicasCampaignByRank(t *testing.T) {
	runManual(t, manualOptions{}, func(t *testing.T, m *manualCluster) {
		m.elect(1)
		m.crash(1)
		m.tick(11)
		require.Equal(t, 1, m.countEvents("2 suspects"))
		require.Equal(t, 1, m.countEvents("3 suspects"))
		require.Equal(t, []consensus.NodeID{3}, m.leaseholders())
		require.Zero(t, m.countEvents("2 campaigns"))
	})
}
