package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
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
)

// lan configures nodes that suspect failures soon.
func lan(o *cluster.Options) {
	o.Consensus = func(c *consensus.Options) {
		c.TickInterval, c.HeartbeatTicks, c.ElectionTicks, c.LeaseDuration = 20*time.Millisecond, 1, 4, 80*time.Millisecond
	}
	o.Interval = 20 * time.Millisecond
}

// crash stops a node like the end of its process, and start restarts it.
func (w *world) crash(i int) {
	w.Crash(i)
	w.parts[i-1].Close()
}

func (w *world) start(ctx context.Context, i int) error {
	if err := w.Start(ctx, i); err != nil {
		return err
	}
	w.parts[i-1].Serve(w.Node(i))
	return nil
}

// bootSkewed boots four shards on nodes whose clocks differ by up to the bound, and which suspect
// failures soon.
func bootSkewed(t *testing.T, nodes int, seed uint64) worldOptions {
	o := worldOptions{nodes: nodes, shards: 4, participant: func(node int, o *txn.Options) {
		d := time.Duration(rand.New(rand.NewPCG(seed, uint64(1000+node))).Int64N(int64(hlc.DefaultBound * 3 / 4)))
		clock, err := hlc.NewClock(func() time.Time { return steadyClock().Add(d) }, 0)
		require.NoError(t, err)
		o.Clock = clock
	}}
	o.local.Network.Seed, o.local.Network.Default = seed, loadLink
	o.local.Node = func(_ int, o *cluster.Options) { lan(o) }
	return o
}

// Transactions remain isolated while nodes crash and are partitioned, shards split, merge and move,
// and clocks differ by up to the bound.
func TestTransactionsUnderFaults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, length := crowdedNodes(), runLength(time.Minute)
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		w := boot(t, bootSkewed(t, nodes, seed))
		m := &listWorkload{w: w, keys: 12, faults: lostNodes, began: time.Now(), options: txn.TxOptions{Set: true, Protocol: txn.Protocol(seed % 2)}}
		f := &faults{w: w, rng: rand.New(rand.NewPCG(seed, 7)), down: map[int]bool{}}
		b := &bank{t: t, accounts: 20, pairs: 5, faults: lostNodes}
		b.createAccounts(contextWithin(t, 20*time.Second), w.client(1, txn.ClientOptions{}))
		ctx, stop := context.WithCancel(t.Context())
		var work sync.WaitGroup
		for i := range 8 {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			work.Go(func() {
				for ctx.Err() == nil {
					if c := f.client(rng); c != nil {
						m.runOne(contextWithin(t, 20*time.Second), c, i, rng)
					} else {
						time.Sleep(time.Millisecond)
					}
				}
			})
		}
		for i := range 4 {
			rng := rand.New(rand.NewPCG(seed, uint64(100+i)))
			work.Go(func() {
				for ctx.Err() == nil {
					if c := f.client(rng); c != nil {
						b.runRandom(contextWithin(t, 20*time.Second), c, rng)
					} else {
						time.Sleep(time.Millisecond)
					}
				}
			})
		}
		for time.Since(m.began) < length {
			f.disturb(t)
			time.Sleep(time.Duration(f.rng.Int64N(int64(200 * time.Millisecond))))
		}
		f.heal(t)
		before := m.counts[isolation.Committed].Load()
		deadline := time.Now().Add(40 * time.Second)
		for m.counts[isolation.Committed].Load() < before+50 {
			if time.Now().After(deadline) {
				w.dump()
				t.Fatal("no transaction commits any more")
			}
			f.restart(t)
			time.Sleep(10 * time.Millisecond)
		}
		stop()
		work.Wait()
		m.readAll(t)
		m.check(isolation.Serializable)
		w.agree()
		b.audit(contextWithin(t, 20*time.Second), w.client(1, txn.ClientOptions{}), latest)
		t.Logf("%d movements, %d audits, %d falls", b.moved.Load(), b.audited.Load(), b.fell.Load())
		require.NotZero(t, b.moved.Load()*b.audited.Load()*b.fell.Load())
	})
}

// readAll records the final state.
func (m *listWorkload) readAll(t *testing.T) {
	c := m.w.client(1, txn.ClientOptions{})
	h := isolation.Txn{Client: 1000, Begin: time.Since(m.began), Outcome: isolation.Committed}
	ctx := contextWithin(t, 20*time.Second)
	err := c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		h.Ops = nil
		for i := range m.keys {
			b, _, err := tx.Get(ctx, m.key(i))
			if err != nil {
				return err
			}
			h.Ops = append(h.Ops, isolation.Op{Kind: isolation.ReadList, Key: m.key(i), List: listOf(b)})
		}
		return nil
	})
	if err != nil {
		m.w.dump()
	}
	require.NoError(t, err)
	h.End = time.Since(m.began)
	m.history.Add(h)
}

// faults injects faults into a world.
type faults struct {
	w   *world
	rng *rand.Rand
	mu  sync.RWMutex // never held while a node starts or stops, which would stop virtual time
	// nodes that are down; guarded by mu, and written only by the goroutine that injects faults
	down map[int]bool
	cut  bool
	// timestamp source of clients, if not their nodes' clocks
	source func(*cluster.Node) hlc.Source
}

// client returns a client on a live node.
func (f *faults) client(rng *rand.Rand) *txn.Client {
	f.mu.RLock()
	defer f.mu.RUnlock()
	i := 1 + rng.IntN(len(f.w.Dirs()))
	if f.down[i] {
		return nil
	}
	var o txn.ClientOptions
	if f.source != nil {
		o.Source = f.source(f.w.Node(i))
	}
	return f.w.client(i, o)
}

// disturb injects one fault or change.
func (f *faults) disturb(t *testing.T) {
	nodes := len(f.w.Dirs())
	victim := 1 + f.rng.IntN(nodes)
	ctx := contextWithin(t, 20*time.Second)
	switch f.rng.IntN(5) {
	case 0:
		if f.down[victim] {
			f.start(t, victim)
		} else if len(f.down) < (nodes-1)/2-1 || len(f.down) == 0 {
			f.crash(victim)
		}
	case 1:
		if f.cut = !f.cut; !f.cut {
			f.w.Network().Heal()
			return
		}
		for _, n := range f.w.Nodes() {
			if v := f.w.Node(victim); v != nil && n != v {
				f.w.Network().Cut(n.ID(), v.ID())
				f.w.Network().Cut(v.ID(), n.ID())
			}
		}
	case 2:
		f.split(ctx)
	case 3:
		f.merge(ctx)
	case 4:
		f.transfer(ctx)
	}
}

func (f *faults) crash(i int) {
	f.mu.Lock()
	f.down[i] = true
	f.mu.Unlock()
	f.w.crash(i)
}

func (f *faults) start(t *testing.T, i int) {
	require.NoError(t, f.w.start(contextWithin(t, 20*time.Second), i))
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.down, i)
}

func (f *faults) up() *cluster.Node {
	list := f.w.Nodes()
	return list[f.rng.IntN(len(list))]
}

// split, merge and transfer may fail because of concurrent faults.
func (f *faults) split(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	_, _ = f.up().Split(ctx, fmt.Sprintf("%02d", f.rng.IntN(100)))
}

func (f *faults) merge(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	n := f.up()
	if at, ok := n.Locate(fmt.Sprintf("%02d", f.rng.IntN(100))); ok {
		_ = n.Merge(ctx, at.Shard)
	}
}

func (f *faults) transfer(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	n := f.up()
	if at, ok := n.Locate(fmt.Sprintf("%02d", f.rng.IntN(100))); ok && len(at.Members) > 0 {
		to := at.Members[f.rng.IntN(len(at.Members))]
		_ = n.Host().Transfer(ctx, consensus.GroupID(at.Shard), to.Replica)
	}
}

// heal ends all faults.
func (f *faults) heal(t *testing.T) {
	f.w.Network().Heal()
	for i := range f.down {
		f.start(t, i)
	}
}

// restart restarts the nodes that were declared dead and have stopped.
func (f *faults) restart(t *testing.T) {
	for i := range f.w.Dirs() {
		if f.w.Node(i+1).Err() != nil {
			f.crash(i + 1)
			f.start(t, i+1)
		}
	}
}
