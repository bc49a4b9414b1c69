package txn_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/txn"
)

// A workload defines the operations of a case's clients.
type workload struct {
	spec    harness.Spec // of the measured part
	options txn.ClientOptions
	level   isolation.Level // isolation level that the recorded history must satisfy
	op      func(k *worker) error
	after   func() // called after the measured part; default: nothing
	// check, if set, replaces the recorded part: it returns how many transactions it has verified.
	check func() int
}

// A worker is a client of a case. It works in two parts: the first one is measured, and in the
// second one its reads and writes are recorded, so that recording does not affect the measurement.
type worker struct {
	id      int
	c       *txn.Client
	numbers *atomic.Uint64
	audit   *audit // nil in the measured part

	ctx  context.Context
	rand *rand.Rand
	kind int // index in spec.Mix

	// Counts since the beginning of the measured part.
	done            int64
	retries, aborts int64         // number of retries and rollbacks
	waited          time.Duration // time spent waiting for locks

	money int64 // money that the worker has added to the bank
}

// A session is a transaction of a worker.
type session struct {
	*txn.Tx
	k *worker
	h *isolation.Txn // nil in the measured part
}

// newWorkers returns the workers of a case, evenly distributed over the nodes.
func (w *bench) newWorkers(l *workload) []*worker {
	clients := make([]*txn.Client, len(w.Nodes()))
	for i := range clients {
		clients[i] = w.client(i+1, l.options)
	}
	workers := make([]*worker, l.spec.Clients)
	for i := range workers {
		workers[i] = &worker{id: i, c: clients[i%len(clients)], numbers: &w.numbers, ctx: w.t.Context()}
	}
	return workers
}

// measure runs the workers' operations, measured, and then some of them again, recorded and
// checked: verified-ops is the number of committed transactions in that part. It prints a result
// only if the check succeeds.
func (w *bench) measure(b *testing.B, l workload, workers []*worker) harness.Result {
	b.Helper()
	first := l.spec.Start
	l.spec.Start = func() {
		for _, k := range workers {
			k.done, k.retries, k.aborts, k.waited = 0, 0, 0, 0
		}
		if first != nil {
			first()
		}
	}
	l.spec.Counters = w.counters
	var wrong atomic.Pointer[error]
	r := harness.Run(b, l.spec, func(cl *harness.Client) error {
		k := workers[cl.ID]
		k.ctx, k.rand, k.kind = cl.Context, cl.Rand, cl.Kind
		err := l.op(k)
		if err == nil {
			k.done++
		} else if errors.Is(err, errWrong) {
			kept := err
			wrong.CompareAndSwap(nil, &kept)
		}
		return err
	})
	if err := wrong.Load(); err != nil {
		b.Fatal(*err)
	}
	if l.after != nil {
		l.after()
	}
	verified := 0
	if l.check != nil {
		verified = l.check()
	} else {
		verified = w.verify(b, &l, workers, r.Ops)
	}
	if r.Invalid == "" {
		b.ReportMetric(float64(verified), "verified-ops")
	}
	return r
}

// verify runs the recorded part: about as many operations as were measured, by the same clients.
// Some may be rolled back, as in the measured part, but most must commit for the history to be
// meaningful.
func (w *bench) verify(b *testing.B, l *workload, workers []*worker, ops int) int {
	b.Helper()
	least, most := 50, 4000
	if harness.Quick() {
		least, most = 20, 400
	}
	each := (max(min(ops, most), least) + len(workers) - 1) / len(workers)
	a := &audit{began: time.Now(), first: workers[0].numbers.Load() + 1}
	errs := make([]error, len(workers))
	var work sync.WaitGroup
	for i, k := range workers {
		k.audit, k.ctx = a, b.Context()
		k.rand = rand.New(rand.NewPCG(harness.Seed(), uint64(k.id)))
		work.Go(func() {
			for range each {
				if l.spec.Mix.Len() > 0 {
					k.kind = l.spec.Mix.Pick(k.rand)
				}
				if err := l.op(k); err != nil && !errors.Is(errs[i], errWrong) {
					errs[i] = err
				}
			}
		})
	}
	work.Wait()
	w.versionOrder(b, a)
	committed, err := a.check(l.level)
	if last := errors.Join(errs...); err != nil || errors.Is(last, errWrong) {
		b.Fatalf("%v; the last errors of clients: %v", err, last)
	}
	if all := each * len(workers); committed < all/2 {
		b.Fatalf("%d of %d transactions committed, expected half of them or more: %v", committed, all, errors.Join(errs...))
	}
	return committed
}

// run runs fn in a transaction until it commits.
func (k *worker) run(o txn.TxOptions, fn func(*session) error) error {
	var h *isolation.Txn
	var own error          // error of fn
	began := k.audit.now() // before the transaction gets its timestamp
	tell := func(e error) error { own = e; began = k.audit.now(); return e }
	tries := int64(0) // remains 0 if no transaction can begin
	err := k.c.Run(k.ctx, o, func(tx *txn.Tx) error {
		tries++
		k.audit.end(h, isolation.Aborted) // the next try follows
		h = k.audit.begin(k.id, began)
		return tell(fn(&session{Tx: tx, k: k, h: h}))
	})
	k.retries += max(tries-1, 0)
	k.aborts += tries
	var aborted *txn.AbortedError
	switch {
	case err == nil:
		k.aborts--
		k.audit.end(h, isolation.Committed)
	case own != nil || errors.As(err, &aborted):
		k.audit.end(h, isolation.Aborted)
	default:
		k.audit.end(h, isolation.Unknown)
	}
	return err
}

// recorded reports whether this is the recorded part. Then a case may choose from fewer keys, so
// that transactions conflict.
func (k *worker) recorded() bool { return k.audit != nil }

// distinctNumbers draws several different numbers below n. n must be much larger: shuffling all numbers
// would cost as much as a transaction.
func distinctNumbers(r *rand.Rand, n, count int) []int {
	list := make([]int, 0, count)
	for len(list) < count {
		if i := r.IntN(n); !slices.Contains(list, i) {
			list = append(list, i)
		}
	}
	return list
}

// latest returns options to read all committed transactions. Otherwise a transaction may miss
// commits of others whose timestamps the node's clock has not reached.
var latest = txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true}

// numberBytes is the length of the unique number at the beginning of each value.
const numberBytes = 8

// get returns the value of a row, and false if there is none.
func (s *session) get(key string) ([]byte, bool, error) { return s.noted(key, s.Get) }

// lock is get for a row that is going to be written.
func (s *session) lock(key string) ([]byte, bool, error) { return s.noted(key, s.GetForUpdate) }

func (s *session) noted(key string, get func(context.Context, string) ([]byte, bool, error)) ([]byte, bool, error) {
	b, there, err := get(s.k.ctx, key)
	if err != nil {
		return nil, false, err
	}
	number := uint64(0)
	if there {
		if len(b) < numberBytes {
			return nil, false, fmt.Errorf("%w: row %q has %d bytes, expected %d or more", errWrong, key, len(b), numberBytes)
		}
		number, b = binary.BigEndian.Uint64(b), b[numberBytes:]
	}
	if s.h != nil {
		s.h.Ops = append(s.h.Ops, isolation.Op{Kind: isolation.Read, Key: key, Value: number})
	}
	return b, there, nil
}

// put writes a row.
func (s *session) put(key string, payload []byte) error {
	number := s.k.numbers.Add(1)
	b := binary.BigEndian.AppendUint64(make([]byte, 0, numberBytes+len(payload)), number)
	if err := s.Put(key, append(b, payload...)); err != nil {
		return err
	}
	if s.h != nil {
		s.h.Ops = append(s.h.Ops, isolation.Op{Kind: isolation.Write, Key: key, Value: number})
	}
	return nil
}

// overwrite writes a row without reading it. In the recorded part it reads every other row first,
// so that the history relates the writes.
func (s *session) overwrite(key string, payload []byte) error {
	if s.h != nil && s.k.rand.IntN(2) == 0 {
		if _, _, err := s.get(key); err != nil {
			return err
		}
	}
	return s.put(key, payload)
}
