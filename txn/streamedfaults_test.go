package txn_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// equalKeys are keys in all shards that have the same number. Each transaction that writes raises it by one at all keys.
type equalKeys struct {
	t      *testing.T
	f      *faults
	keys   []string
	since  hlc.Timestamp // they exist from here on
	raised atomic.Int64  // committed transactions
	lost   atomic.Int64  // transactions whose outcome has expired

	mu    sync.Mutex
	reads []numberRead // guarded by mu
}

// A numberRead is the number that a transaction has read at all keys at a timestamp.
type numberRead struct {
	at     hlc.Timestamp
	number int
}

// raise raises the number. It streams the writes in up to three parts, and may delete the keys first.
func (k *equalKeys) raise(ctx context.Context, tx *txn.Tx, rng *rand.Rand) error {
	defer tx.Rollback(ctx)
	b, _, err := tx.GetForUpdate(ctx, k.keys[0])
	if err != nil {
		return err
	}
	n, _ := strconv.Atoi(string(b))
	next, parts := strconv.Itoa(n+1), rng.IntN(4)
	if rng.IntN(2) == 0 {
		for _, key := range k.keys {
			err = errors.Join(err, tx.Delete(key))
		}
		err = errors.Join(err, tx.StreamNow(ctx))
	}
	for i, at := range rng.Perm(len(k.keys)) {
		if err = errors.Join(err, tx.Put(k.keys[at], []byte(next))); parts > 1 && i%(len(k.keys)/parts) == 1 {
			err = errors.Join(err, tx.StreamNow(ctx))
		}
		if err != nil {
			return err
		}
	}
	rows, err := tx.Scan(ctx, "", "", 0)
	if err != nil || rng.IntN(8) == 0 {
		return err // rolls back
	}
	if err := k.commit(tx, rng); err != nil {
		return err
	}
	if err := k.check(rows, next); err != nil {
		k.t.Errorf("%v has not seen its own writes: %v", tx.ID(), err)
	}
	return nil
}

var errRolledBack = errors.New("it was rolled back")

// commit commits a transaction, and finds out its outcome if its node fails.
func (k *equalKeys) commit(tx *txn.Tx, rng *rand.Rand) error {
	err := tx.Commit(contextWithin(k.t, 20*time.Second))
	for errors.Is(err, txn.ErrUnanswered) { // its node may be down
		time.Sleep(time.Millisecond)
		if c := k.f.client(rng); c != nil {
			var o txn.Outcome
			if o, err = c.Outcome(contextWithin(k.t, 20*time.Second), tx.ID()); err == nil && !o.Committed {
				return errRolledBack
			}
		}
	}
	if errors.Is(err, txn.ErrOutcomeExpired) {
		k.lost.Add(1)
	} else if err == nil {
		k.raised.Add(1)
	}
	return err
}

// check returns an error unless the rows have all keys with the same value.
func (k *equalKeys) check(rows []txn.Row, want string) error {
	if len(rows) != len(k.keys) {
		return fmt.Errorf("%d rows, expected %d", len(rows), len(k.keys))
	}
	if i := slices.IndexFunc(rows, func(r txn.Row) bool { return string(r.Value) != want }); i >= 0 {
		return fmt.Errorf("%q is %s, expected %s", rows[i].Key, rows[i].Value, want)
	}
	return nil
}

// read reads the number at all keys.
func (k *equalKeys) read(ctx context.Context, tx *txn.Tx) error {
	defer tx.Rollback(ctx)
	rows, err := tx.Scan(ctx, "", "", 0)
	if err != nil || tx.At() < k.since {
		return err
	}
	value := ""
	if len(rows) > 0 {
		value = string(rows[0].Value)
	}
	if err := k.check(rows, value); err != nil {
		k.t.Errorf("read at %v, followers %t: %v", tx.At(), tx.ReadsFollowers(), err)
	}
	n, _ := strconv.Atoi(value)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.reads = append(k.reads, numberRead{tx.At(), n})
	return nil
}

// Streamed transactions are atomic and isolated while nodes crash and are partitioned, and shards split, merge and move.
// A lost, early or half visible write shows as a number that differs between keys, falls with time, or is not that of the
// committed transactions.
func TestStreamedTransactionsUnderFaults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		length := runLength(30 * time.Second)
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		o := bootSkewed(t, 5, seed)
		clocks := o.participant
		o.participant = func(node int, o *txn.Options) {
			clocks(node, o)
			o.ClosedLag, o.Retention = 50*time.Millisecond, 2*time.Second
		}
		w := boot(t, o)
		k := &equalKeys{t: t, f: &faults{w: w, rng: rand.New(rand.NewPCG(seed, 7)), down: map[int]bool{}}, keys: streamedKeys(byMode(100, 200))}
		c := w.client(1, txn.ClientOptions{})
		require.NoError(t, c.Run(contextWithin(t, 20*time.Second), txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			for _, key := range k.keys {
				err = errors.Join(err, tx.Put(key, []byte("0")))
			}
			return err
		}))
		after, err := c.Begin(t.Context(), txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		k.since = after.At()
		after.Rollback(t.Context())

		ctx, stop := context.WithCancel(t.Context())
		var work sync.WaitGroup
		for i := range 6 {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			work.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
					c := k.f.client(rng)
					if c == nil {
						continue
					}
					ctx := contextWithin(t, 20*time.Second)
					tx, err := c.Begin(ctx, txn.TxOptions{ReadOnly: i > 2, Followers: i > 3})
					if err == nil && i > 2 {
						err = k.read(ctx, tx)
					} else if err == nil {
						err = k.raise(ctx, tx, rng)
					}
					if !errors.Is(err, errRolledBack) {
						(lostNodes | shortRetention).check(ctx, t, c, err)
					}
				}
			})
		}
		for began := time.Now(); time.Since(began) < length && !t.Failed(); {
			k.f.disturb(t)
			time.Sleep(time.Duration(k.f.rng.Int64N(int64(300 * time.Millisecond))))
		}
		k.f.heal(t)
		stop()
		work.Wait()
		k.f.restart(t)
		t.Logf("%d transactions committed, %d reads", k.raised.Load(), len(k.reads))
		slices.SortStableFunc(k.reads, func(a, b numberRead) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.number, b.number)) })
		require.True(t, slices.IsSortedFunc(k.reads, func(a, b numberRead) int { return cmp.Compare(a.number, b.number) }), "a later read misses a commit")
		n, err := strconv.Atoi(w.read(1, k.keys[0]))
		require.NoError(t, err)
		require.GreaterOrEqual(t, int64(n), k.raised.Load())
		require.LessOrEqual(t, int64(n), k.raised.Load()+k.lost.Load())
		w.agree()
	})
}
