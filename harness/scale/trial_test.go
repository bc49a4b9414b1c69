package scale_test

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
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

const (
	shardsPerNode = 3
	keysPerShard  = 100_000
)

// A spec configures a trial.
type spec struct {
	Nodes, Clients int
	// Virtual says that the trial is in a bubble. Each node has a machine of its own then,
	// unless there are Processors: all nodes share these, and have neither disks nor
	// distance, as in a real run without disks.
	Virtual    bool
	Processors int
	Seed       uint64
	Warm, Span time.Duration // Span is measured, after Warm
	Cold       bool          // leaders do not move by load, and bootTrial does not warm the routes
	Costs      costTable     // in virtual time; default: costs
}

// own says that each node has a machine of its own.
func (s *spec) own() bool { return s.Virtual && s.Processors == 0 }

// A trial is a cluster whose nodes do transactions.
type trial struct {
	*cluster.Local
	tb       testing.TB
	spec     spec
	machines []*machine   // of the nodes, or one; none in real time
	synced   atomic.Int64 // nanoseconds for which disks synced, in virtual time
	meters   []*meter
	pools    []*consensus.Pool
	parts    []*txn.Participant
	clients  []*txn.Client
	ids      []meta.ShardID
}

func bootTrial(tb testing.TB, s spec) *trial {
	tb.Helper()
	t := &trial{tb: tb, spec: s, parts: make([]*txn.Participant, s.Nodes), meters: make([]*meter, s.Nodes), pools: make([]*consensus.Pool, s.Nodes)}
	o := cluster.LocalOptions{TCP: !s.Virtual}
	o.Network.Seed = s.Seed
	switch {
	case s.own():
		o.Network.Default = transport.Link{Delay: linkDelay}
		for range s.Nodes {
			t.machines = append(t.machines, newMachine(1))
		}
	case s.Virtual:
		t.machines = []*machine{newMachine(s.Processors)}
	}
	began := time.Now()
	o.Node = func(i int, co *cluster.Options) { t.configureNode(i-1, co, began) }
	ctx, cancel := context.WithTimeout(tb.Context(), 2*time.Minute)
	defer cancel()
	tb.Cleanup(func() {
		for _, p := range t.parts {
			if p != nil {
				p.Close()
			}
		}
		for _, p := range t.pools {
			if p != nil {
				p.Close()
			}
		}
	})
	l, err := cluster.NewLocal(ctx, min(s.Nodes, cluster.MaxLocal), o)
	require.NoError(tb, err)
	t.Local = l
	tb.Cleanup(func() { require.NoError(tb, l.Close()) })
	for range s.Nodes - cluster.MaxLocal {
		require.NoError(tb, l.Add(ctx))
	}
	for i, p := range t.parts {
		p.Serve(l.Node(i + 1))
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{})
		require.NoError(tb, err)
		t.clients = append(t.clients, c)
		t.meters[i].node.Store(l.Node(i + 1))
	}
	t.createShards(ctx)
	if s.Cold {
		return t
	}
	if s.own() {
		t.awaitBalance()
	}
	t.warmRoutes()
	return t
}

// loadWindow is cluster.Options.LoadWindow for trials in which leaders may move. The default is ten times as long, and would delay
// even loads by that factor.
const loadWindow = time.Second

// configureNode gives a node its pool, its participant and its meter, and in virtual time a machine
// and a disk.
func (t *trial) configureNode(i int, o *cluster.Options, began time.Time) {
	n := &meter{costs: cmp.Or(t.spec.Costs, costs)}
	t.meters[i] = n
	o.LoadWindow = time.Hour // nothing moves
	if t.spec.Virtual {
		n.machine = t.machines[i%len(t.machines)]
	}
	if t.spec.own() {
		if !t.spec.Cold {
			o.LoadWindow = loadWindow
		}
		o.Log.Delay = func(_ int, sync bool) time.Duration {
			if !sync {
				return 0
			}
			t.synced.Add(int64(syncTime))
			return syncTime
		}
	}
	var err error
	o.Pool, err = consensus.NewPool(consensus.PoolOptions{Workers: 1, Charge: n.pass})
	require.NoError(t.tb, err)
	t.pools[i] = o.Pool // and not behind others, for nodes are furnished at the same time
	var po txn.Options
	po.Store.MemTableBytes = 4 << 20
	po.Clock, err = hlc.NewClock(func() time.Time { return began.Add(time.Since(began)) }, 0)
	require.NoError(t.tb, err)
	t.parts[i], err = txn.NewParticipant(po)
	require.NoError(t.tb, err)
	t.parts[i].Join(o)
	n.watch(o)
}

// createShards makes each node request the same number of shards.
func (t *trial) createShards(ctx context.Context) {
	n := shardsPerNode * t.spec.Nodes
	for i := range n {
		var s cluster.ShardSpec
		if i > 0 {
			s.Span.Start = fmt.Sprintf("%03d", i)
		}
		if i < n-1 {
			s.Span.End = fmt.Sprintf("%03d", i+1)
		}
		id, err := t.Node(1+i%t.spec.Nodes).CreateShard(ctx, s)
		require.NoError(t.tb, err)
		t.ids = append(t.ids, id)
	}
	for _, node := range t.Nodes() {
		_, err := node.Await(ctx, func(s *meta.State) bool {
			for _, sh := range s.Shards() {
				if len(sh.Members) != sh.Want || slices.ContainsFunc(sh.Members, func(m meta.Member) bool { return m.Learner }) ||
					sh.Version == 0 || sh.ID != meta.MetaShard && sh.Generation == 0 {
					return false
				}
			}
			return len(s.Shards()) == n+1
		})
		require.NoError(t.tb, err)
	}
}

// awaitBalance makes all nodes read from all shards evenly, until all lead equally many shards or ten seconds have passed. Later
// rebalancing falls into the measurement. It takes thousands of requests per second to show that one more shard is no chance, and reads
// are the cheapest to simulate.
func (t *trial) awaitBalance() {
	for start := time.Now(); !t.even() && time.Since(start) < 10*time.Second; {
		t.readShards(txn.TxOptions{})
	}
}

func (t *trial) even() bool {
	for _, n := range t.Nodes() {
		leads := 0
		for _, id := range t.ids {
			if n.Host().Leader(consensus.GroupID(id)).Node == n.ID() {
				leads++
			}
		}
		if leads != shardsPerNode {
			return false
		}
	}
	return true
}

// warmRoutes makes a client on every node write to every shard, so that all nodes know the leaders.
func (t *trial) warmRoutes() {
	t.visitShards(txn.TxOptions{}, func(tx *txn.Tx, key string) error { return tx.Put(key, row) })
}

func (t *trial) readShards(o txn.TxOptions) {
	t.visitShards(o, func(tx *txn.Tx, key string) error {
		_, _, err := tx.Get(t.tb.Context(), key)
		return err
	})
}

// visitShards makes a client on every node run a transaction for a key of every shard.
func (t *trial) visitShards(o txn.TxOptions, visit func(tx *txn.Tx, key string) error) {
	var work sync.WaitGroup
	errs := make([]error, t.spec.Nodes)
	for node, c := range t.clients {
		work.Go(func() {
			for shard := range t.ids {
				shard = (shard + shardsPerNode*node) % len(t.ids)
				errs[node] = errors.Join(errs[node], c.Run(t.tb.Context(), o, func(tx *txn.Tx) error {
					return visit(tx, fmt.Sprintf("%03d/node%d", shard, node))
				}))
			}
		})
	}
	work.Wait()
	require.NoError(t.tb, errors.Join(errs...))
}

// row is what a transaction writes.
var row = make([]byte, 120)

// runTransaction is a transaction of a client. It writes a row in a shard, and every other time one in
// another shard too.
func (t *trial) runTransaction(ctx context.Context, client int, r *rand.Rand) error {
	node, shards := client%t.spec.Nodes, 1+r.IntN(2)
	first, step := r.IntN(len(t.ids)), 1+r.IntN(len(t.ids)-1)
	t.meters[node].pay(transactions, 1)
	return t.clients[node].Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		for i := range shards {
			if err := tx.Put(fmt.Sprintf("%03d/%06d", (first+i*step)%len(t.ids), r.IntN(keysPerShard)), row); err != nil {
				return err
			}
		}
		return nil
	})
}

// loads returns the number of requests that each node has answered as a leader.
func (t *trial) loads() []int64 {
	list := make([]int64, len(t.meters))
	for i, n := range t.meters {
		list[i] = n.did[requests].Load()
	}
	return list
}

// An outcome has the results of a trial.
type outcome struct {
	Ops     int64
	Elapsed time.Duration
	Latency time.Duration // of all operations together, as are the others
	Busy    time.Duration // processors
	Synced  time.Duration // disks, in virtual time
	Did     [kinds]int64
	Loads   []int64   // of the nodes
	Costs   costTable // as calibrate has measured them
}

// measure runs the clients, and returns the results of a part of the run.
func (t *trial) measure() outcome {
	ctx, cancel := context.WithCancel(t.tb.Context())
	var ops, latency atomic.Int64
	var work sync.WaitGroup
	for i := range t.spec.Clients {
		r := rand.New(rand.NewPCG(t.spec.Seed, uint64(i)))
		work.Go(func() {
			for ctx.Err() == nil {
				start := time.Now()
				if t.runTransaction(ctx, i, r) == nil {
					ops.Add(1)
					latency.Add(int64(time.Since(start)))
				}
			}
		})
	}
	began := time.Now()
	read := func() outcome {
		o := outcome{Elapsed: time.Since(began), Ops: ops.Load(), Latency: time.Duration(latency.Load()), Synced: time.Duration(t.synced.Load()), Loads: t.loads()}
		for _, m := range t.machines {
			o.Busy += m.used()
		}
		if !t.spec.Virtual {
			user, system, _ := measure.CPU()
			o.Busy = user + system
		}
		for _, n := range t.meters {
			for k := range n.did {
				o.Did[k] += n.did[k].Load()
			}
		}
		return o
	}
	time.Sleep(t.spec.Warm)
	from := read()
	time.Sleep(t.spec.Span)
	to := read()
	cancel()
	work.Wait()
	for i := range to.Loads {
		to.Loads[i] -= from.Loads[i]
	}
	return to.plus(from, -1)
}

// plus adds sign times what another trial did, but for the loads of nodes.
func (o outcome) plus(p outcome, sign int64) outcome {
	times := time.Duration(sign)
	o.Ops, o.Elapsed, o.Latency = o.Ops+sign*p.Ops, o.Elapsed+times*p.Elapsed, o.Latency+times*p.Latency
	o.Busy, o.Synced = o.Busy+times*p.Busy, o.Synced+times*p.Synced
	for k := range o.Did {
		o.Did[k] += sign * p.Did[k]
	}
	return o
}
