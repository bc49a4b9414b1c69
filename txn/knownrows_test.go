package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A remoteShard has the keys a, b and c with the value 1. Its client is on a node that does not lead it.
type remoteShard struct {
	*world

	t *testing.T
	c *txn.Client
}

func bootRemoteShard(t *testing.T) *remoteShard {
	w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(_ int, o *txn.Options) {
		o.Programs, o.Policy = map[string]txn.Program{"sum": sum}, lock.Detect
	}})
	s := &remoteShard{w, t, w.client(w.follower("0"), txn.ClientOptions{})}
	for _, key := range []string{"a", "b", "c"} {
		w.put(s.c, key, "1")
	}
	return s
}

func (s *remoteShard) begin(level txn.Level) *txn.Tx {
	tx, err := s.c.Begin(s.t.Context(), txn.TxOptions{Level: level, Set: true})
	require.NoError(s.t, err)
	return tx
}

// read returns a value, "-" for none. With an ended context it returns "?" if that needs a request.
func (s *remoteShard) read(ctx context.Context, tx *txn.Tx, key string, o *txn.LockOptions) string {
	value, found, err := []byte(nil), false, error(nil)
	if o == nil {
		value, found, err = tx.Get(ctx, key)
	} else {
		value, found, err = tx.GetAndLock(ctx, key, *o)
	}
	switch {
	case err != nil:
		require.Error(s.t, ctx.Err(), err)
		return "?"
	case !found:
		return "-"
	}
	return string(value)
}

func (s *remoteShard) known(tx *txn.Tx, o *txn.LockOptions, keys ...string) (values string) {
	ended, cancel := context.WithCancel(s.t.Context())
	cancel()
	for _, key := range keys {
		values += s.read(ended, tx, key, o)
	}
	return values
}

func TestPrefetchedRowsAreValidatedOnlyIfRead(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, ctx := bootRemoteShard(t), t.Context()
		for changed, conflicts := range map[string]bool{"a": true, "b": false, "x": true} {
			s.put(s.c, "a", "1")
			tx := s.begin(txn.Serializable)
			require.NoError(t, tx.Prefetch(ctx, []string{"x", "b", "a", "a", ""}))
			require.Regexp(t, `^1[-2]\?$`, s.known(tx, nil, "a", "x", "c"))
			require.Equal(t, "?", s.known(tx, &txn.LockOptions{}, "a"), "a lock needs a request")
			s.put(s.c, changed, "2")
			require.NoError(t, tx.Put("y", nil))
			require.Equal(t, conflicts, tx.Commit(ctx) != nil, changed)
		}
	})
}

func TestPrefetchedRowsEndWithTheirSnapshot(t *testing.T) {
	for name, move := range map[txn.Level]func(*txn.Tx, context.Context) error{
		txn.ReadCommitted: (*txn.Tx).NextSnapshot,
		txn.Snapshot:      (*txn.Tx).AdvanceSnapshot,
		txn.Serializable: func(tx *txn.Tx, ctx context.Context) error {
			_, _, err := tx.GetForUpdate(ctx, "c")
			return err
		},
	} {
		t.Run(fmt.Sprint(name), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				s, ctx := bootRemoteShard(t), t.Context()
				tx := s.begin(name)
				defer tx.Rollback(ctx)
				require.NoError(t, tx.Prefetch(ctx, []string{"a", "b"}))
				s.put(s.c, "a", "2")
				s.put(s.c, "c", "2")
				require.NoError(t, move(tx, ctx))
				require.Equal(t, "2", s.read(ctx, tx, "a", nil), name)
			})
		})
	}
}

func TestLockedRowsAreKnownWhileTheyAreLocked(t *testing.T) {
	for _, level := range []txn.Level{txn.ReadCommitted, txn.Snapshot, txn.Serializable} {
		t.Run(fmt.Sprint(level), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				s, ctx, row := bootRemoteShard(t), t.Context(), &txn.LockOptions{Existing: true}
				lockAll := func(tx *txn.Tx, mode lock.Mode, keys ...string) {
					_, err := tx.Lock(ctx, keys, txn.LockOptions{Mode: mode, Existing: true, Values: true})
					require.NoError(t, err)
				}
				tx := s.begin(level)
				lockAll(tx, lock.Shared, "c")
				require.Equal(t, "1?", s.known(tx, nil, "c")+s.known(tx, row, "c"), "its lock is too weak")
				lockAll(tx, lock.KeyExclusive, "a", "x")
				require.Equal(t, "1-", s.known(tx, row, "a", "x"))
				require.NoError(t, tx.NextSnapshot(ctx))
				require.Equal(t, "1", s.known(tx, row, "a"))
				require.NoError(t, tx.Put("a", []byte("3")))
				require.Equal(t, "3", s.known(tx, row, "a"))
				require.NoError(t, tx.Commit(ctx))

				// A lock that is lost fails the commit of what was computed from its row.
				tx = s.begin(level)
				lockAll(tx, lock.Exclusive, "b")
				s.loseLocksAt(tx, "b")
				s.put(s.c, "b", "2")
				require.NoError(t, tx.NextSnapshot(ctx))
				require.NoError(t, tx.Put("b", []byte(s.known(tx, row, "b")+"0")))
				require.ErrorAs(t, tx.Commit(ctx), new(*txn.AbortedError), level)
			})
		})
	}
}

// After ReleaseLocks the transaction has the same hold, in a mode that lets others write.
func TestWeakenedLockForgetsItsRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, ctx := bootRemoteShard(t), t.Context()
		tx := s.begin(txn.ReadCommitted)
		defer tx.Rollback(ctx)
		_, err := tx.Lock(ctx, []string{"a"}, txn.LockOptions{Mode: lock.KeyShared})
		require.NoError(t, err)
		mark := tx.MarkLocks()
		_, err = tx.Lock(ctx, []string{"a"}, txn.LockOptions{Values: true})
		require.NoError(t, err)
		require.NoError(t, tx.ReleaseLocks(ctx, mark))
		s.put(s.c, "a", "2")
		require.NoError(t, tx.NextSnapshot(ctx))
		require.Equal(t, "2", s.read(ctx, tx, "a", nil))
	})
}

func TestRowsBeyondTheLimitsAreReadLater(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, ctx, large := bootRemoteShard(t), t.Context(), strings.Repeat("v", 600<<10)
		s.put(s.c, "a", large)
		s.put(s.c, "b", large)
		tx := s.begin(txn.Serializable)
		defer tx.Rollback(ctx)
		require.NoError(t, tx.Prefetch(ctx, []string{"a", "b", "c"}))
		require.Equal(t, "?1", s.known(tx, nil, "b", "c"))
		require.Len(t, s.read(ctx, tx, "b", nil), len(large))
	})
}

// A program sees what Scan and Get do, after any writes, with and without hidden ones.
func TestProgramsSeeTheWritesThatTheyCarry(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, ctx, random := bootRemoteShard(t), t.Context(), rand.New(rand.NewPCG(1, 2))
		keys := []string{"a", "a0", "b", "c", "d", "z"}
		for round := range 40 {
			tx := s.begin(txn.Serializable)
			for range 1 + random.IntN(6) {
				tx.WriteAs(tx.NextCommand())
				if key := keys[random.IntN(len(keys))]; random.IntN(3) == 0 {
					require.NoError(t, tx.Delete(key))
				} else {
					require.NoError(t, tx.Put(key, []byte(strconv.Itoa(random.IntN(1000)))))
				}
			}
			tx.ReadBefore(txn.Command(random.IntN(4)))
			rows, err := tx.Scan(ctx, "a", "e", 0)
			require.NoError(t, err)
			want, key := 0, keys[round%5]
			for _, r := range rows {
				n, _ := strconv.Atoi(string(r.Value))
				want += n
			}
			value, found, err := tx.Get(ctx, key)
			require.NoError(t, err)
			require.True(t, tx.CanSendWrites("a", "e"))
			answers, err := tx.ComputeOverWrites(ctx, "sum", []txn.Call{{Start: "a", End: "e"}, {Start: "a", End: "e", Arg: []byte("get " + key)}})
			require.NoError(t, err)
			require.Equal(t, []string{strconv.Itoa(want), fmt.Sprintf("%s %v", value, found)}, []string{string(answers[0]), string(answers[1])}, "%d: %q", round, rows)
			require.NoError(t, tx.Commit(ctx))
		}
		for _, write := range []func(*txn.Tx) error{
			func(tx *txn.Tx) error { return tx.Add("counter", 1) },
			func(tx *txn.Tx) error { return tx.Put("b", slices.Repeat([]byte("1"), 1<<20)) },
		} {
			tx := s.begin(txn.Serializable)
			require.NoError(t, write(tx))
			require.False(t, tx.CanSendWrites("a", "e"))
			_, err := tx.ComputeOverWrites(ctx, "sum", []txn.Call{{Start: "a", End: "e"}})
			require.ErrorContains(t, err, "cannot be sent")
			tx.Rollback(ctx)
		}
	})
}
