package txn_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An isolationTest runs the steps of concurrent transactions on two rows, both "0" at first. If a level
// aborts a reader instead of returning the expected value, that is no anomaly.
type isolationTest struct {
	t    *testing.T
	w    *world
	ctx  context.Context
	o    txn.TxOptions
	x, y string
	// wide has further shards in which each transaction writes a key of its own, so that it commits
	// with intents.
	wide []string
	// stale gives the second writer a clock that does not advance, so that only the shards make it
	// commit after the first.
	stale bool
	seq   int
}

// forEachIsolation runs a test with all isolation levels and commit protocols.
func forEachIsolation(t *testing.T, fn func(*testing.T, *isolationTest)) {
	virtualtime.Test(t, func(t *testing.T) { runEachIsolation(t, fn) })
}

func runEachIsolation(t *testing.T, fn func(*testing.T, *isolationTest)) {
	w := boot(t, worldOptions{nodes: 3, shards: 3, participant: func(_ int, o *txn.Options) {
		clock, err := hlc.NewClock(steadyClock, skewBound) // strict commits wait for the clock bound
		require.NoError(t, err)
		o.Clock = clock
	}})
	n := 0
	for _, level := range []txn.Level{txn.Snapshot, txn.Serializable, txn.Strict} {
		for _, c := range []struct {
			name     string
			y        string
			wide     []string
			stale    bool
			protocol txn.Protocol
		}{
			{name: "shards=1", y: "00"},
			{name: "shards=1/stale", y: "00", stale: true},
			{name: "shards=2", y: "90"},
			{name: "shards=2/stale", y: "90", stale: true},
			{name: "shards=2/intents", y: "90", wide: []string{"10", "80"}},
			{name: "shards=2/intents/stale", y: "90", wide: []string{"10", "80"}, stale: true},
			{name: "shards=2/intents/two-phase", y: "90", wide: []string{"10", "80"}, protocol: txn.TwoPhase},
			{name: "shards=3/intents", y: "90", wide: []string{"50"}},
			{name: "shards=3/intents/stale", y: "90", wide: []string{"50"}, stale: true},
		} {
			if level == txn.Strict && c.stale {
				continue // snapshot isolation permits this
			}
			n++
			virtualtime.Case(t, fmt.Sprintf("isolation=%v/%s", level, c.name), func(t *testing.T) {
				s := &isolationTest{
					t: t, w: w, ctx: contextWithin(t, 30*time.Second), wide: c.wide, stale: c.stale,
					o: txn.TxOptions{Set: true, Level: level, Protocol: c.protocol},
					x: fmt.Sprintf("00/%03d/x", n), y: fmt.Sprintf("%s/%03d/y", c.y, n),
				}
				for _, key := range []string{s.x, s.y} {
					w.put(w.client(3, txn.ClientOptions{}), key, "0")
				}
				fn(t, s)
			})
		}
	}
}

// begin begins a transaction of a client that sees the rows.
func (s *isolationTest) begin(node int) *txn.Tx {
	s.t.Helper()
	c := s.w.client(node, txn.ClientOptions{})
	require.NoError(s.t, c.Run(s.ctx, txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true}, func(tx *txn.Tx) error {
		_, err := tx.Scan(s.ctx, s.x, s.y+"/z", 0)
		return err
	}))
	tx, err := c.Begin(s.ctx, s.o)
	require.NoError(s.t, err)
	if s.stale && node == 2 {
		at := tx.At()
		tx.Rollback(s.ctx)
		tx, err = s.w.client(node, txn.ClientOptions{Source: fixedSource(at)}).Begin(s.ctx, s.o)
		require.NoError(s.t, err)
	}
	return tx
}

// fixedSource is a timestamp source with a fixed result.
type fixedSource hlc.Timestamp

func (s fixedSource) Timestamp(context.Context) (hlc.Timestamp, error) { return hlc.Timestamp(s), nil }

func (s *isolationTest) get(tx *txn.Tx, key string) string {
	s.t.Helper()
	value, _ := s.w.get(tx, key)
	return value
}

// reread returns what a transaction reads again, or "aborted".
func (s *isolationTest) reread(tx *txn.Tx, key string) string {
	s.t.Helper()
	b, _, err := tx.Get(s.ctx, key)
	return s.orAborted(string(b), err)
}

func (s *isolationTest) orAborted(value string, err error) string {
	s.t.Helper()
	if s.o.Level == txn.Strict && err != nil {
		s.requireConflict(err)
		return "aborted"
	}
	require.NoError(s.t, err)
	return value
}

// put writes a row, and keys of the transaction's own in other shards.
func (s *isolationTest) put(tx *txn.Tx, key string) {
	s.t.Helper()
	require.NoError(s.t, tx.Put(key, []byte("1")))
	for _, at := range s.wide {
		s.seq++
		require.NoError(s.t, tx.Put(fmt.Sprintf("%s/%s/%d", at, s.x, s.seq), nil))
	}
}

// requireConflict requires that an error reports a conflict.
func (s *isolationTest) requireConflict(err error) {
	s.t.Helper()
	var aborted *txn.AbortedError
	require.ErrorAs(s.t, err, &aborted)
	require.Equal(s.t, txn.Conflict, aborted.Reason)
	require.True(s.t, aborted.Retry())
}

// requireSerializationFailure requires that a commit fails on the levels that are serializable.
func (s *isolationTest) requireSerializationFailure(err error) {
	s.t.Helper()
	if s.o.Level == txn.Snapshot {
		require.NoError(s.t, err)
		return
	}
	s.requireConflict(err)
}

// Two transactions read the same row and write it. The second commit fails on all levels.
func TestLostUpdate(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		first, second := s.begin(1), s.begin(2)
		require.Equal(t, "0", s.get(first, s.x))
		require.Equal(t, "0", s.get(second, s.x))
		require.NoError(t, first.Put(s.x, []byte("first")))
		s.put(first, s.y)
		s.put(second, s.x)
		require.NoError(t, first.Commit(s.ctx))
		s.requireConflict(second.Commit(s.ctx))
		require.Equal(t, "first", s.get(s.begin(3), s.x))
	})
}

// Two transactions read both rows, and write one each. In a serial order, one would see the write
// of the other. Snapshot permits this.
func TestWriteSkew(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		first, second := s.begin(1), s.begin(2)
		for _, tx := range []*txn.Tx{first, second} {
			require.Equal(t, "0", s.get(tx, s.x))
			require.Equal(t, "0", s.get(tx, s.y))
		}
		s.put(first, s.x)
		s.put(second, s.y)
		require.NoError(t, first.Commit(s.ctx))
		s.requireSerializationFailure(second.Commit(s.ctx))
	})
}

// Hold prevents write skew at the level Snapshot too.
func TestHold(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		first, second := s.begin(1), s.begin(2)
		for _, tx := range []*txn.Tx{first, second} {
			require.Equal(t, "0", s.get(tx, s.x))
			require.Equal(t, "0", s.get(tx, s.y))
			require.NoError(t, tx.Hold(s.x))
			require.NoError(t, tx.Hold(s.y))
		}
		s.put(first, s.x)
		s.put(second, s.y)
		require.NoError(t, first.Commit(s.ctx))
		s.requireConflict(second.Commit(s.ctx))
	})
}

// A transaction reads one row before and one after another transaction has written both. It must
// see both writes or none.
func TestReadSkew(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		reader, writer := s.begin(1), s.begin(2)
		require.Equal(t, "0", s.get(reader, s.x))
		s.put(writer, s.x)
		s.put(writer, s.y)
		require.NoError(t, writer.Commit(s.ctx))
		if s.reread(reader, s.y) != "aborted" {
			require.Equal(t, "0", s.reread(reader, s.y))
			require.NoError(t, reader.Commit(s.ctx))
		}
	})
}

// A repeated read returns the same value, or the transaction is aborted.
func TestNonRepeatableRead(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		reader, writer := s.begin(2), s.begin(1)
		require.Equal(t, "0", s.get(reader, s.x))
		s.put(writer, s.x)
		require.NoError(t, writer.Commit(s.ctx))
		if s.reread(reader, s.x) != "aborted" {
			require.Equal(t, "0", s.reread(reader, s.x))
			require.NoError(t, reader.Commit(s.ctx))
		}
	})
}

// Insertions and deletions in a scanned span count like changes: a repeated scan returns the same,
// and of two transactions that scan a span and change it, one must see the change of the other.
// Snapshot permits the latter.
func TestPhantom(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		scan := func(tx *txn.Tx) string {
			rows, err := tx.Scan(s.ctx, s.x, s.y+"/z", 0)
			return s.orAborted(fmt.Sprint(len(rows)), err)
		}
		first, second := s.begin(1), s.begin(2)
		before := scan(first)
		require.Equal(t, before, scan(second))
		s.put(first, s.x+"/new")
		s.put(second, s.y+"/new")
		require.NoError(t, first.Commit(s.ctx))
		if scan(second) != "aborted" {
			s.requireSerializationFailure(second.Commit(s.ctx))
		}

		first, second = s.begin(1), s.begin(2)
		scan(first)
		scan(second)
		require.NoError(t, first.Delete(s.x))
		require.NoError(t, second.Delete(s.y))
		require.NoError(t, first.Commit(s.ctx))
		s.requireSerializationFailure(second.Commit(s.ctx))
	})
}

// No transaction reads writes of uncommitted or aborted transactions.
func TestDirtyRead(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		writer := s.begin(1)
		_, _, err := writer.GetForUpdate(s.ctx, s.x)
		require.NoError(t, err)
		s.put(writer, s.x)
		s.put(writer, s.y)
		for _, end := range []func(){func() {}, func() { writer.Rollback(s.ctx) }} {
			end()
			reader := s.begin(2)
			require.Equal(t, "0", s.get(reader, s.x))
			require.Equal(t, "0", s.get(reader, s.y))
			require.NoError(t, reader.Commit(s.ctx))
		}
	})
}

// A strict transaction that begins after another one has returned reads its writes, even if the
// clock of its node is behind by the bound: the reader considers its uncertainty interval, and the
// writer announces its timestamp to all nodes. While all nodes answer, the announcement does that for other levels too.
func TestStaleRead(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		writer, reader txn.Level
	}{
		{txn.Strict, txn.Strict},
		{txn.Serializable, txn.Strict},
		{txn.Snapshot, txn.Strict},
		{txn.Strict, txn.Serializable},
		{txn.Strict, txn.Snapshot},
		{txn.Serializable, txn.Serializable},
	} {
		for _, scan := range []bool{false, true} {
			virtualtime.Run(t, fmt.Sprintf("writer=%v/reader=%v/scan=%t", c.writer, c.reader, scan), func(t *testing.T) {
				var clocks clocks
				clocks.set(1, skewBound*7/10) // no node is so far from most others that it is fenced
				w := clocks.boot(t, 3, 1)
				w.awaitLeader(2, "00")
				ctx := contextWithin(t, 30*time.Second)
				found := func(key string) bool {
					require.NoError(t, w.client(1, txn.ClientOptions{}).Run(ctx, txn.TxOptions{Set: true, Level: c.writer}, func(tx *txn.Tx) error { return tx.Put(key, nil) }))
					tx, err := w.client(3, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{Set: true, Level: c.reader})
					require.NoError(t, err)
					defer tx.Rollback(ctx)
					if scan {
						rows, err := tx.Scan(ctx, key, key+"\x00", 0)
						require.NoError(t, err)
						return len(rows) > 0
					}
					_, there, err := tx.Get(ctx, key)
					require.NoError(t, err)
					return there
				}
				for i := range 8 { // also when the lease is not new any more
					require.True(t, found(fmt.Sprintf("%08d", i)), "read %d", i)
					time.Sleep(skewBound / 2)
				}
			})
		}
	}
}
