package saga_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
	"github.com/phantomdb/phantomdb/txn/saga"
)

func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// A world is a cluster whose nodes run transactions, with a client on each.
type world struct {
	*cluster.Local
	t       testing.TB
	clients []*txn.Client
	ids     []meta.ShardID
}

// bound is the clock bound in tests: strict transactions take that long.
const bound = 30 * time.Millisecond

var began = time.Now()

// steadyClock is a wall clock that is never set.
func steadyClock() time.Time { return began.Add(time.Since(began)) }

// boot boots a cluster with a shard per node. With ten nodes, the shards begin at "", "10" and so
// on.
func boot(t testing.TB, nodes int, local cluster.LocalOptions) *world {
	t.Helper()
	w := &world{t: t}
	parts := make([]*txn.Participant, nodes)
	local.Node = func(i int, c *cluster.Options) {
		var o txn.Options
		o.Store.MemTableBytes = 4 << 20
		var err error
		o.Clock, err = hlc.NewClock(steadyClock, bound)
		require.NoError(t, err)
		p, err := txn.NewParticipant(o)
		require.NoError(t, err)
		p.Join(c)
		parts[i-1] = p
	}
	l, err := cluster.NewLocal(within(t, time.Minute), nodes, local)
	require.NoError(t, err)
	w.Local = l
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		for _, p := range parts {
			p.Close()
		}
	})
	for i, p := range parts {
		p.Serve(l.Node(i + 1))
		c, err := txn.NewClient(l.Node(i+1), p, txn.ClientOptions{})
		require.NoError(t, err)
		w.clients = append(w.clients, c)
	}
	w.shards(nodes)
	return w
}

// shards creates shards, and waits until all replicas exist.
func (w *world) shards(n int) {
	for i := range n {
		var s cluster.ShardSpec
		if i > 0 {
			s.Span.Start = fmt.Sprintf("%02d", 100*i/n)
		}
		if i < n-1 {
			s.Span.End = fmt.Sprintf("%02d", 100*(i+1)/n)
		}
		id, err := w.Node(1).CreateShard(within(w.t, time.Minute), s)
		require.NoError(w.t, err)
		w.ids = append(w.ids, id)
	}
	for _, node := range w.Nodes() {
		_, err := node.Await(within(w.t, time.Minute), func(s *meta.State) bool {
			for _, sh := range s.Shards() {
				if len(sh.Members) != sh.Want || slices.ContainsFunc(sh.Members, func(m meta.Member) bool { return m.Learner }) ||
					sh.Version == 0 || sh.ID != meta.MetaShard && sh.Generation == 0 {
					return false
				}
			}
			// The meta group wants one replica until the rebalancer has seen the other nodes.
			group, ok := s.Shard(meta.MetaShard)
			return ok && group.Want == min(5, (len(w.Nodes())-1)/2*2+1) && len(s.Shards()) == n+1
		})
		require.NoError(w.t, err)
	}
}

// open opens an orchestrator on a node.
func (w *world) open(node int, o saga.Options) *saga.Orchestrator {
	w.t.Helper()
	if o.Homes == nil {
		o.Homes = []string{home}
	}
	orc, err := saga.Open(within(w.t, time.Minute), w.clients[node-1], o)
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = orc.Close(context.Background()) })
	return orc
}

// counter reads a counter.
func (w *world) counter(key string) (n int64) {
	w.t.Helper()
	ctx := within(w.t, 30*time.Second)
	require.NoError(w.t, w.clients[0].Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) error {
		b, found, err := tx.Get(ctx, key)
		if err != nil {
			return err
		}
		var ok bool
		n, ok = mvcc.Counter(&mvcc.Version{TS: 1, Deleted: !found, Value: b})
		require.True(w.t, ok)
		return nil
	}))
	return n
}

// rows returns the keys from first on whose rows satisfy a condition.
func (w *world) rows(from string, want func(key string) bool) (keys []string) {
	w.t.Helper()
	ctx := within(w.t, 30*time.Second)
	require.NoError(w.t, w.clients[0].Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) error {
		keys = nil
		rows, err := tx.Scan(ctx, from, "", 0)
		for _, row := range rows {
			if want(row.Key) {
				keys = append(keys, row.Key)
			}
		}
		return err
	}))
	return keys
}

// home is the home of sagas in tests.
const home = "10/"

// id returns the ID of a saga.
func id(name string) saga.ID { return saga.ID{Home: home, Name: name} }

// define returns version 1 of a definition.
func define(name string, steps ...saga.Step) *saga.Definition {
	return &saga.Definition{Name: name, Version: 1, Steps: steps}
}

// finish waits until a saga is finished.
func finish(t testing.TB, s *saga.Saga) *saga.Result {
	t.Helper()
	res, err := s.Wait(within(t, 30*time.Second))
	require.NoError(t, err)
	return res
}

// start starts a saga of version 1.
func start(t testing.TB, o *saga.Orchestrator, name, definition string, input string) *saga.Saga {
	t.Helper()
	s, err := o.Start(within(t, 30*time.Second), id(name), definition, 1, []byte(input))
	require.NoError(t, err)
	return s
}

// stepOf waits until a step is in a state, and returns it.
func stepOf(t testing.TB, o *saga.Orchestrator, name, step string, want saga.StepState) (in saga.StepInfo) {
	t.Helper()
	require.Eventually(t, func() bool {
		all, err := o.Inspect(within(t, 30*time.Second), id(name))
		require.NoError(t, err)
		for _, in = range all.Steps {
			if in.Name == step {
				return in.State == want
			}
		}
		return false
	}, 20*time.Second, time.Millisecond)
	return in
}

// soon is a Retry for tests.
var soon = saga.Retry{Initial: time.Millisecond, Max: 5 * time.Millisecond}

// adds returns a step that adds 1 to a counter, and is compensated by adding 100.
func adds(name, key string, after ...string) saga.Step {
	add := func(delta int64) saga.Action {
		return saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
			return []byte(c.Step), c.Tx.Add(key+"/"+c.Saga.Name, delta)
		})
	}
	return saga.Step{Name: name, After: after, Do: add(1), Undo: add(100), Retry: soon, UndoRetry: soon}
}

// failing returns a step that fails permanently.
func failing(name string, after ...string) saga.Step {
	return saga.Step{Name: name, After: after, NoUndo: true, Do: saga.Data(func(context.Context, *saga.Context) ([]byte, error) {
		return nil, saga.Permanent(fmt.Errorf("it fails"))
	})}
}

// An actionLog records actions in order. It counts immediate repetitions once.
type actionLog struct {
	mu   sync.Mutex
	list []string
}

func (d *actionLog) note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if line := fmt.Sprintf(format, args...); len(d.list) == 0 || d.list[len(d.list)-1] != line {
		d.list = append(d.list, line)
	}
}

func (d *actionLog) lines() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.list)
}

// at returns the position of an action, or -1.
func (d *actionLog) at(line string) int { return slices.Index(d.lines(), line) }
