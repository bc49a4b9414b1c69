package saga_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// benchNodes is the number of nodes and of shards in benchmarks.
const benchNodes = 20

// A bench is a world in a benchmark, with an orchestrator on each node.
type bench struct {
	*world
	orchestrators []*saga.Orchestrator
}

// bootBench boots a cluster, and spreads the leaders evenly.
func bootBench(b *testing.B, o saga.Options) *bench {
	b.Helper()
	harness.Begin(b)
	local := cluster.LocalOptions{}
	local.Network.Seed = harness.Seed()
	w := &bench{world: boot(b, benchNodes, local)}
	require.Eventually(b, func() bool {
		count := map[consensus.NodeID]int{}
		for _, n := range w.Nodes() {
			for _, id := range w.ids {
				if n.Host().Leader(consensus.GroupID(id)).Node == n.ID() {
					count[n.ID()]++
				}
			}
		}
		for _, n := range w.Nodes() {
			if count[n.ID()] > 2 {
				return false
			}
		}
		return true
	}, time.Minute, 10*time.Millisecond)
	o.Homes = w.homes()
	for i := range benchNodes {
		o.Name = fmt.Sprint("o", i)
		w.orchestrators = append(w.orchestrators, w.open(i+1, o))
	}
	return w
}

// counters returns the totals of all nodes.
func (w *bench) counters() harness.Counters {
	var t harness.Counters
	for _, n := range w.Nodes() {
		t.Elections += int64(n.Host().Stats().Elections)
		for _, out := range n.Traffic().Out {
			t.WireBytes += int64(out.Bytes)
			t.Messages += int64(out.Messages)
		}
	}
	return t
}

// place returns the key prefix of a shard.
func place(shard int) string { return fmt.Sprintf("%02d/", shard%benchNodes*100/benchNodes) }

// Values of a step's row, of 128 bytes, after the step and after its compensation.
var did, undid = bytes.Repeat([]byte("did "), 32), bytes.Repeat([]byte("not "), 32)

// rowOf returns the key of a step's row.
func rowOf(input []byte, step, shards int) string {
	return fmt.Sprintf("%s%07d/%d", place(int(input[0])+step%shards*7), binary.BigEndian.Uint32(input[1:]), step)
}

// benchDefinition has a sequence of steps, each of which writes a row of 128 bytes, to one shard
// after another. Step fail fails, or none if it is -1.
func benchDefinition(steps, fail, shards int) *saga.Definition {
	d := &saga.Definition{Name: "bench", Version: 1}
	for i := range steps {
		put := func(value []byte) saga.Action {
			return saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
				if i == fail {
					return nil, saga.Permanent(errors.New("it fails"))
				}
				return nil, c.Tx.Put(rowOf(c.Input, i, shards), value)
			})
		}
		s := saga.Step{Name: fmt.Sprint("s", i), Do: put(did), Undo: put(undid)}
		if i%shards != 0 {
			s.At = func(input []byte) string { return place(int(input[0]) + i%shards*7) }
		}
		if i > 0 {
			s.After = []string{fmt.Sprint("s", i-1)}
		}
		d.Steps = append(d.Steps, s)
	}
	return d
}

// benchInput selects the first shard, and the number of the rows.
func benchInput(shard int, row uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{byte(shard)}, row)
}

// BenchmarkSaga asks what a saga costs, from its start to its end, that writes a row of 128 bytes
// in each step, to one shard after another. No step fails, or the middle one, or the last.
// verified-ops is the number of further sagas whose rows were checked after the measurement: all
// written, or, if a step fails, the ones before it compensated and the others absent.
//
//	go test -run='^$' -bench='Saga/' -count=10 ./txn/saga
func BenchmarkSaga(b *testing.B) {
	type point struct {
		steps  int
		fail   string
		shards int
	}
	few := []point{{3, "none", 1}, {3, "none", 3}, {3, "middle", 3}, {3, "last", 3}}
	if !harness.Quick() {
		few = append(few, point{10, "none", 3})
	}
	for _, p := range harness.Points(few, append(few, point{3, "last", 1}, point{10, "none", 1})) {
		b.Run(harness.Name("steps", p.steps, "fail", p.fail, "shards", p.shards, "disk", "none", "net", "sim", "nodes", benchNodes, "clients", 64), func(b *testing.B) {
			fail := map[string]int{"none": -1, "middle": p.steps / 2, "last": p.steps - 1}[p.fail]
			w := bootBench(b, saga.Options{Definitions: []*saga.Definition{benchDefinition(p.steps, fail, p.shards)}})
			harness.Run(b, harness.Spec{Clients: 64, Counters: w.counters}, func(cl *harness.Client) error {
				return w.saga(cl.Context, cl.ID, fmt.Sprintf("%d.%d", cl.ID, cl.Iter), benchInput(cl.Rand.IntN(benchNodes), cl.Rand.Uint32N(firstOwn)), fail)
			})
			b.ReportMetric(float64(w.verify(b, p.steps, fail, p.shards)), "verified-ops")
		})
	}
}

// firstOwn is the first number of rows that only one saga writes.
const firstOwn = 100_000

// saga runs a saga.
func (w *bench) saga(ctx context.Context, client int, name string, input []byte, fail int) error {
	id := saga.ID{Home: place(int(input[0])), Name: name}
	s, err := w.orchestrators[client%benchNodes].Start(ctx, id, "bench", 1, input)
	if err != nil {
		return err
	}
	res, err := s.Wait(ctx)
	want := saga.Done
	if fail >= 0 {
		want = saga.Compensated
	}
	if err == nil && res.State != want {
		err = fmt.Errorf("saga %v is %v, expected %v: %s", id, res.State, want, res.Cause)
	}
	return err
}

// verify runs sagas with rows of their own, and checks the result.
func (w *bench) verify(b *testing.B, steps, fail, shards int) int {
	b.Helper()
	all := 640
	if harness.Quick() {
		all = 64
	}
	errs := make([]error, 64)
	var work sync.WaitGroup
	for c := range errs {
		work.Go(func() {
			for n := c; n < all && errs[c] == nil; n += len(errs) {
				input := benchInput(n%benchNodes, uint32(firstOwn+n))
				errs[c] = errors.Join(w.saga(b.Context(), c, fmt.Sprint("verified.", n), input, fail), w.requireRows(b.Context(), steps, fail, shards, input))
			}
		})
	}
	work.Wait()
	require.NoError(b, errors.Join(errs...))
	return all
}

// requireRows requires that the rows of ended sagas are right. One transaction reads them all, because each
// strict one begins with a wait.
func (w *bench) requireRows(ctx context.Context, steps, fail, shards int, inputs ...[]byte) error {
	return w.clients[0].Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true}, func(tx *txn.Tx) error {
		for i := range steps {
			var want []byte
			switch {
			case fail < 0:
				want = did
			case i < fail:
				want = undid
			}
			for _, input := range inputs {
				got, found, err := tx.Get(ctx, rowOf(input, i, shards))
				if err != nil {
					return err
				}
				if !bytes.Equal(got, want) || found != (want != nil) {
					return fmt.Errorf("row %q is %q, expected %q", rowOf(input, i, shards), got, want)
				}
			}
		}
		return nil
	})
}

// BenchmarkSagaResume asks how long another orchestrator takes to finish a number of sagas with
// three steps in three shards, which were interrupted after the first step, from the moment at
// which it learns that they have no orchestrator. Each saga writes its own rows, which are checked
// at the end: verified-ops is the number of finished ones.
//
//	go test -run='^$' -bench=SagaResume -count=10 ./txn/saga
func BenchmarkSagaResume(b *testing.B) {
	for _, sagas := range harness.Points([]int{1000}, []int{100, 1000, 5000}) {
		b.Run(harness.Name("sagas", sagas, "disk", "none", "net", "sim", "nodes", benchNodes), func(b *testing.B) {
			d := benchDefinition(3, -1, 3)
			var held atomic.Bool
			put := d.Steps[1].Do
			d.Steps[1].Retry.Initial, d.Steps[1].Retry.Max = time.Hour, time.Hour
			d.Steps[1].Do = saga.FailWhile(put, &held)
			w := bootBench(b, saga.Options{Definitions: []*saga.Definition{d}, Limit: sagas, Scan: -1})
			verified := 0
			harness.Events(b, harness.Spec{Counters: w.counters}, func(i int) (harness.Event, error) {
				held.Store(true)
				first := w.open(1, saga.Options{Name: fmt.Sprint("first", i), Homes: w.homes(), Definitions: []*saga.Definition{d}, Limit: sagas, Scan: -1})
				if err := interrupt(b.Context(), first, i, sagas); err != nil {
					return harness.Event{}, err
				}
				held.Store(false)
				began := time.Now()
				n, err := w.orchestrators[1].Resume(b.Context())
				for err == nil && w.orchestrators[1].Running() > 0 {
					time.Sleep(100 * time.Microsecond)
				}
				took := time.Since(began)
				if err == nil && n != sagas {
					err = fmt.Errorf("%d of %d sagas were resumed", n, sagas)
				}
				if err != nil {
					return harness.Event{}, err
				}
				inputs := make([][]byte, sagas)
				for n := range inputs {
					inputs[n] = inputOf(i, n, sagas)
				}
				require.NoError(b, w.requireRows(b.Context(), 3, -1, 3, inputs...))
				if i > 0 { // after the warm-up
					verified += sagas
				}
				return harness.Event{Took: took, Entries: int64(sagas)}, nil
			})
			b.ReportMetric(float64(verified), "verified-ops")
		})
	}
}

// homes returns the key prefixes of all shards.
func (w *bench) homes() (list []string) {
	for i := range benchNodes {
		list = append(list, place(i))
	}
	return list
}

// inputOf returns the input of a saga in a round.
func inputOf(round, n, sagas int) []byte {
	return benchInput(n%benchNodes, uint32(firstOwn+round*sagas+n))
}

// interrupt starts sagas, and closes their orchestrator.
func interrupt(ctx context.Context, o *saga.Orchestrator, round, sagas int) error {
	errs := make([]error, 64)
	var work sync.WaitGroup
	for c := range errs {
		work.Go(func() {
			for n := c; n < sagas && errs[c] == nil; n += len(errs) {
				_, errs[c] = o.Start(ctx, saga.ID{Home: place(n), Name: fmt.Sprintf("%d.%d", round, n)}, "bench", 1, inputOf(round, n, sagas))
			}
		})
	}
	work.Wait()
	return errors.Join(append(errs, o.Close(ctx))...)
}
