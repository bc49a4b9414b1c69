package txn_test

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// An audit records the reads and writes of transactions, as registers whose values are unique
// numbers, and checks the history. A nil audit records nothing.
type audit struct {
	began time.Time
	first uint64 // lower numbers were written before the audit

	mu   sync.Mutex
	txns []*isolation.Txn // guarded by mu

	orders map[string][]uint64 // order of the numbers in each row, if known
}

// now returns the time of the audit's clock.
func (a *audit) now() time.Duration {
	if a == nil {
		return 0
	}
	return time.Since(a.began)
}

// begin starts the record of a try.
func (a *audit) begin(client int, at time.Duration) *isolation.Txn {
	if a == nil {
		return nil
	}
	return &isolation.Txn{Client: client, Begin: at}
}

// end completes the record of a try, if there is one.
func (a *audit) end(h *isolation.Txn, o isolation.Outcome) {
	if a == nil || h == nil {
		return
	}
	h.Outcome, h.End = o, a.now()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.txns = append(a.txns, h)
}

// check returns the number of committed transactions, and an error if the history violates an
// isolation level.
func (a *audit) check(level isolation.Level) (committed int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var h isolation.History
	a.addInitialWriters(&h)
	for _, t := range a.txns {
		h.Add(*t)
		if t.Outcome == isolation.Committed {
			committed++
		}
	}
	for key, numbers := range a.orders {
		h.Order(key, numbers)
	}
	report, err := isolation.Check(&h, level)
	if err != nil {
		return 0, err
	}
	if err := report.Err(); err != nil {
		for _, v := range report.Violations() {
			for _, s := range v.Cycle {
				t := h.Txn(s.Txn)
				err = fmt.Errorf("%w\n\tT%d: %v", err, s.Txn, t.String())
			}
		}
		return 0, err
	}
	return committed, nil
}

// versionOrder finds the order of the numbers in each row from the versions that the shards have kept.
// Without it, lost blind writes would not be detected.
func (w *bench) versionOrder(b *testing.B, a *audit) {
	b.Helper()
	require.Eventually(b, func() bool { return w.intents() == 0 }, 20*time.Second, time.Millisecond, "what is committed becomes versions")
	wanted := map[string]bool{}
	for _, t := range a.txns {
		for _, op := range t.Ops {
			wanted[op.Key] = true
		}
	}
	a.orders = map[string][]uint64{}
	for i := range w.Nodes() {
		led := map[string][]uint64{} // a retry may read the shard again from another leader
		require.NoError(b, w.parts[i].Versions(b.Context(), func(key string, v *mvcc.Version) {
			if wanted[key] {
				led[key] = append(led[key], binary.BigEndian.Uint64(v.Value))
			}
		}))
		maps.Copy(a.orders, led)
	}
	for _, numbers := range a.orders {
		slices.Reverse(numbers) // from the newest version to the oldest
	}
}

// addInitialWriters adds writers for the values from before the audit. Each value gets its own, because
// nothing is known about their transactions.
func (a *audit) addInitialWriters(h *isolation.History) {
	type value struct {
		key    string
		number uint64
	}
	seen := map[value]bool{}
	for _, t := range a.txns {
		for _, op := range t.Ops {
			v := value{op.Key, op.Value}
			if op.Kind != isolation.Read || op.Value == 0 || op.Value >= a.first || seen[v] {
				continue
			}
			seen[v] = true
			h.Add(isolation.Txn{Client: -1, Outcome: isolation.Committed, Ops: []isolation.Op{{Kind: isolation.Write, Key: op.Key, Value: op.Value}}})
		}
	}
}

// An audit accepts a serial history, with values from before it, and no other.
func TestAudit(t *testing.T) {
	op := func(kind isolation.OpKind, key string, number uint64) isolation.Op {
		return isolation.Op{Kind: kind, Key: key, Value: number}
	}
	for _, c := range []struct {
		name   string
		second []isolation.Op
		want   string
	}{
		{"after it", []isolation.Op{op(isolation.Read, "a", 11), op(isolation.Write, "a", 12)}, ""},
		{"lost update", []isolation.Op{op(isolation.Read, "a", 5), op(isolation.Write, "a", 12)}, "lost-update"},
		{"write skew", []isolation.Op{op(isolation.Read, "a", 5), op(isolation.Read, "b", 6), op(isolation.Write, "b", 12)}, "G2-item"},
		{"never written", []isolation.Op{op(isolation.Read, "a", 99)}, "garbage-read"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := &audit{began: time.Now(), first: 10}
			first := a.begin(0, a.now())
			second := a.begin(1, a.now())
			first.Ops = []isolation.Op{op(isolation.Read, "a", 5), op(isolation.Read, "b", 6), op(isolation.Write, "a", 11)}
			second.Ops = c.second
			a.end(first, isolation.Committed)
			a.end(second, isolation.Committed)
			committed, err := a.check(isolation.Serializable)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			require.Equal(t, 2, committed)
		})
	}
}

// The versions in the shards reveal a lost write that no transaction has read.
func TestAuditOfLostWrites(t *testing.T) {
	for want, order := range map[string][]uint64{"": {5, 11}, "lost-write": {5}} {
		a := &audit{began: time.Now(), first: 10, orders: map[string][]uint64{"a": order}}
		h := a.begin(0, a.now())
		h.Ops = []isolation.Op{{Kind: isolation.Write, Key: "a", Value: 11}}
		a.end(h, isolation.Committed)
		if _, err := a.check(isolation.Serializable); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}

// A worker counts the results of its tries, without those that could not begin a transaction.
func TestWorkersCountTries(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		k := &worker{c: w.client(1, txn.ClientOptions{}), numbers: new(atomic.Uint64), ctx: t.Context()}
		tries := 0
		require.NoError(t, k.run(txn.TxOptions{}, func(s *session) error {
			if tries++; tries < 3 {
				return &txn.AbortedError{Refusal: txn.Refusal{Reason: txn.Conflict}}
			}
			return s.put("a", nil)
		}))
		require.Equal(t, []int64{2, 2}, []int64{k.retries, k.aborts})
		require.ErrorIs(t, k.run(txn.TxOptions{}, func(*session) error { return errUnfunded }), errUnfunded)
		require.Equal(t, []int64{2, 3}, []int64{k.retries, k.aborts})
		require.ErrorIs(t, k.run(txn.TxOptions{Set: true, Level: 99}, func(*session) error { return nil }), txn.ErrLevel)
		require.Equal(t, []int64{2, 3}, []int64{k.retries, k.aborts})
	})
}
