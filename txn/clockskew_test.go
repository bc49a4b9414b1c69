package txn_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

const skewBound = 100 * time.Millisecond

// clocks are the wall clocks of a world's nodes: element i-1 is the offset of node i from the
// process's clock.
type clocks struct {
	at     [cluster.MaxLocal]atomic.Int64
	silent atomic.Bool                   // nodes do not answer requests for the time
	muted  [cluster.MaxLocal]atomic.Bool // the same for single nodes

	deadAfter time.Duration // of the world that boot starts; 0 for the default
	queueing  time.Duration // of each request for the time
}

func (c *clocks) set(node int, d time.Duration) { c.at[node-1].Store(int64(d)) }

func (c *clocks) joined(node int, o *cluster.Options) {
	const clock = "txn.clock"
	inner := o.NodeServices[clock]
	o.NodeServices[clock] = func(ctx context.Context, from consensus.NodeID, b []byte) ([]byte, error) {
		if c.silent.Load() || c.muted[node-1].Load() {
			return nil, errors.New("silent")
		}
		time.Sleep(c.queueing)
		return inner(ctx, from, b)
	}
}

// boot boots a world with these clocks.
func (c *clocks) boot(t *testing.T, nodes, shards int) *world {
	o := worldOptions{nodes: nodes, shards: shards, joined: c.joined, participant: func(node int, o *txn.Options) {
		clock, err := hlc.NewClock(func() time.Time { return steadyClock().Add(time.Duration(c.at[node-1].Load())) }, skewBound)
		require.NoError(t, err)
		o.Clock = clock
	}}
	o.local.Network.Seed = harness.Seed()
	o.local.Node = func(node int, o *cluster.Options) {
		lan(o)
		o.Profile.Locality = []string{fmt.Sprint("rack", node)}
		o.DeadAfter = cmp.Or(c.deadAfter, o.DeadAfter)
	}
	return boot(t, o)
}

// awaitFenced waits until a node is fenced, or serves again.
func (w *world) awaitFenced(node int, want bool) error {
	w.t.Helper()
	c, err := w.client(node, txn.ClientOptions{}), error(nil)
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		var tx *txn.Tx
		if tx, err = c.Begin(w.t.Context(), txn.TxOptions{}); err == nil {
			tx.Rollback(w.t.Context())
		}
		if errors.Is(err, txn.ErrSkewed) == want {
			return err
		}
	}
	w.t.Fatalf("node %d: %v, %+v", node, err, w.parts[node-1].ClockOffsets())
	return nil
}

// putOnNode writes a key with a client on a node.
func (w *world) putOnNode(node int, key string) error {
	return w.client(node, txn.ClientOptions{}).Run(contextWithin(w.t, 5*time.Second), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, []byte(key)) })
}

// awaitLeader waits until a node leads the shard of a key.
func (w *world) awaitLeader(node int, key string) *cluster.Replica {
	w.t.Helper()
	n := w.Node(node)
	at, ok := n.Locate(key)
	require.True(w.t, ok)
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		r, err := n.Replica(at.Shard)
		require.NoError(w.t, err)
		if _, ok := r.Holds(); ok {
			return r
		}
		for _, m := range at.Members {
			if l, _ := w.leader(key); m.Node == n.ID() && l != n {
				_ = l.Host().Transfer(contextWithin(w.t, time.Second), consensus.GroupID(at.Shard), m.Replica)
			}
		}
	}
	w.t.Fatalf("node %d does not come to lead the shard of %q", node, key)
	return nil
}

// A delay between the readings of the clocks is not mistaken for a clock that was set.
func TestDriftOnABusyMachine(t *testing.T) {
	const bound = 50 * time.Millisecond
	looks, set := 0, time.Duration(0)
	clock, err := hlc.NewClock(func() time.Time {
		now := steadyClock().Add(set)
		if looks++; looks%3 == 0 {
			time.Sleep(bound / 2)
		}
		return now
	}, bound)
	require.NoError(t, err)
	drift := txn.DriftMeter(clock)
	for range 10 {
		require.Less(t, drift().Abs(), bound/5)
	}
	set = -bound
	require.InDelta(t, -bound, drift(), float64(bound/5))
}

// Isolation holds while clocks differ by up to the bound.
func TestClocksWithinTheBound(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		rng := rand.New(rand.NewPCG(seed, 11))
		var c clocks
		// At most two other clocks are far from any clock, so that no node disagrees with a majority.
		skews := []time.Duration{0, 0, 0, skewBound, skewBound}
		skews[2] = skewBound/4 + time.Duration(rng.Int64N(int64(skewBound/2)))
		rng.Shuffle(len(skews), func(i, j int) { skews[i], skews[j] = skews[j], skews[i] })
		for i, d := range skews {
			c.set(i+1, d)
		}
		w := c.boot(t, 5, 4)
		// Among the first nodes to join, one does disagree with a majority.
		time.Sleep(2 * time.Second) // until each node has compared its clock with all others
		for i := range skews {
			v := w.parts[i].ClockOffsets()
			require.False(t, v.Fence(), "%+v", v)
			require.Equal(t, 4, v.Known)
		}
		m := &listWorkload{w: w, keys: 8, options: txn.TxOptions{Set: true, Level: txn.Strict, Protocol: txn.Protocol(seed % 2)}}
		m.run(8)
		m.readAll(t)
		m.check(isolation.StrictSerializable)
	})
}

// A node with a wrong clock serves nothing until the clock is right again, and the other nodes
// continue.
func TestWrongClockFencesNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		var c clocks
		w := c.boot(t, 3, 1)
		victim := 1 + int(seed%3)
		r := w.awaitLeader(victim, "00")
		require.NoError(t, w.putOnNode(victim, "00"))
		open, err := w.client(victim, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, open.Put("01", nil))

		// The clock drifts slowly, so that only the comparison with others can detect it.
		off := skewBound * 99 / 100
		for d := time.Duration(0); d < off; d += skewBound / 50 {
			c.set(victim, d)
			time.Sleep(20 * time.Millisecond)
		}
		err = w.awaitFenced(victim, true)
		var skewed *txn.SkewedError
		require.ErrorAs(t, err, &skewed)
		require.ErrorIs(t, err, consensus.ErrRejected)
		require.ErrorIs(t, open.Commit(t.Context()), txn.ErrSkewed)
		require.Equal(t, skewBound, skewed.Bound)
		require.Contains(t, err.Error(), skewBound.String())
		for i := range 3 {
			if i+1 != victim {
				require.NoError(t, w.putOnNode(i+1, "00"))
			}
		}
		require.Eventually(t, func() bool { return !r.Leads() }, 5*time.Second, time.Millisecond, "it leads yet")

		c.set(victim, 0)
		require.NoError(t, w.awaitFenced(victim, false))
		require.NoError(t, w.putOnNode(victim, "02"))
		w.awaitLeader(victim, "00")
		require.NoError(t, w.putOnNode(victim, "00"))
	})
}

// A node whose clock alone was set is fenced. Requests that wait there fail.
func TestClockThatWasSetFencesNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 0)
		shard, err := w.Node(1).CreateShard(contextWithin(t, 10*time.Second), cluster.ShardSpec{Want: 1, Require: []string{"rack1"}})
		require.NoError(t, err)
		w.ids = append(w.ids, shard)
		leader, p := w.leader("00")
		victim := 1 + slices.Index(w.Nodes(), leader)
		r, err := leader.Replica(shard)
		require.NoError(t, err)
		require.NoError(t, p.InheritReads(r))

		// The shard must have no other replica, so that the node leads it whatever its clock shows.
		other := w.client(1+victim%3, txn.ClientOptions{})
		holder, err := other.Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		_, _, err = holder.GetForUpdate(t.Context(), "00")
		require.NoError(t, err)
		waiter, err := other.Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		waited := make(chan error, 1)
		go func() {
			_, _, err := waiter.GetForUpdate(ctx, "00")
			waited <- err
		}()
		require.Eventually(t, func() bool { return p.Waiting() == 1 }, 5*time.Second, time.Millisecond)

		c.set(victim, 16*skewBound)
		require.ErrorIs(t, p.CheckClock(), txn.ErrSkewed)
		require.ErrorIs(t, w.awaitFenced(victim, true), txn.ErrSkewed)
		now := p.Clock().Last()
		require.ErrorIs(t, p.InheritReads(r), txn.ErrSkewed)
		left := id.Txn{Key: id.Key{Node: uint64(leader.ID()), Epoch: leader.Epoch(), Seq: 1 << 40, Start: now}, Anchor: "01"}
		require.ErrorIs(t, p.WriteOrphanIntent(contextWithin(t, 5*time.Second), r, left, "01", now, true), txn.ErrSkewed)
		require.Eventually(t, func() bool { return p.Waiting() == 0 }, 5*time.Second, time.Millisecond, "it waits yet")
		cancel()
		require.Error(t, <-waited)
		waiter.Rollback(t.Context())
		holder.Rollback(t.Context())

		// Rejected requests do not advance the clock.
		last := p.Clock().Last()
		require.NotNil(t, w.awaitFenced(victim, true))
		require.Equal(t, last, p.Clock().Last())

		// The node needs answers from a majority; missing answers are not enough.
		c.silent.Store(true)
		c.set(victim, 0)
		for range 40 {
			require.NotNil(t, w.awaitFenced(victim, true))
			time.Sleep(20 * time.Millisecond)
		}
		c.silent.Store(false)

		// The timestamps issued meanwhile must not be ahead of what other clocks may show.
		require.NoError(t, w.awaitFenced(victim, false))
		require.LessOrEqual(t, p.Clock().Last().Sub(hlc.At(p.Clock().Wall())), skewBound)
		require.NoError(t, w.putOnNode(1+victim%3, "00"))
	})
}

// No committed write is lost while clocks are set by more than the bound.
func TestClocksJump(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		var c clocks
		nodes := crowdedNodes()
		wrong := (nodes - 1) / 2 // a minority
		w := c.boot(t, nodes, 4)
		w.slow(2 * time.Millisecond)
		m := &listWorkload{w: w, keys: 8, faults: wrongClocks, began: time.Now(), options: txn.TxOptions{Set: true, Protocol: txn.Protocol(seed % 2)}}
		f := &faults{w: w, rng: rand.New(rand.NewPCG(seed, 7)), down: map[int]bool{}}
		ctx, stop := context.WithCancel(t.Context())
		var work sync.WaitGroup
		for i := range 8 {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			work.Go(func() {
				for ctx.Err() == nil {
					m.runOne(contextWithin(t, 5*time.Second), f.client(rng), i, rng)
				}
			})
		}
		for time.Since(m.began) < runLength(40*time.Second)/2 {
			c.set(1+f.rng.IntN(wrong), time.Duration(f.rng.Int64N(int64(8*skewBound)))-4*skewBound)
			f.transfer(contextWithin(t, time.Second))
			time.Sleep(time.Duration(f.rng.Int64N(int64(200 * time.Millisecond))))
		}
		for i := range wrong {
			c.set(i+1, 0)
		}
		for i := range wrong {
			require.NoError(t, w.awaitFenced(i+1, false))
		}
		before := m.counts[isolation.Committed].Load()
		require.Eventually(t, func() bool { return m.counts[isolation.Committed].Load() > before+20 }, 10*time.Second, time.Millisecond)
		stop()
		work.Wait()
		m.readAll(t)
		m.check(isolation.Serializable)
		w.agree()
	})
}

// A node that restarts with a wrong clock serves nothing from the beginning, and serves as soon as the clock is corrected.
func TestWrongClockFromTheBeginning(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 0)
		for _, i := range []int{2, 3} {
			w.crash(i)
			c.set(i, time.Hour)
			require.NoError(t, w.start(contextWithin(t, 20*time.Second), i))
			_, err := w.client(i, txn.ClientOptions{}).Begin(contextWithin(t, 10*time.Second), txn.TxOptions{})
			require.ErrorIs(t, err, txn.ErrSkewed)
			c.set(i, 0)
			require.NoError(t, w.awaitFenced(i, false))
		}
	})
}
