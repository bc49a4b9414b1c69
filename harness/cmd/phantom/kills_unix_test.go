//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

// A ledger has the outcomes of the clients' inserts. Each row is inserted once.
type ledger struct {
	f  *testCluster
	mu sync.Mutex
	// Guarded by mu: the last row that was tried, what became of them, and what was said.
	last           int
	acked, refused []int
	unknown        int
	said           map[string]int
}

// write inserts one row after the other at any node until ctx ends.
func (l *ledger) write(ctx context.Context, rng *rand.Rand) {
	var conn *faultSession
	for ctx.Err() == nil {
		short, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		if conn == nil || conn.IsClosed() {
			conn, _ = l.f.dial(short, 1+rng.IntN(len(l.f.Nodes))) // it checks the error
		}
		if conn == nil {
			time.Sleep(time.Millisecond)
		} else {
			l.insert(short, conn)
		}
		cancel()
	}
	if conn != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
	}
}

func (l *ledger) insert(ctx context.Context, conn *faultSession) {
	l.mu.Lock()
	l.last++
	row := l.last
	l.mu.Unlock()
	_, err := conn.exec(ctx, fmt.Sprintf("insert into ledger values (%d)", row), true)
	var told *pgconn.PgError
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err == nil:
		l.acked = append(l.acked, row)
	case errors.As(err, &told):
		l.said[told.Code+" "+told.Message]++
		if told.Code == "40001" {
			l.refused = append(l.refused, row)
		} else {
			l.unknown++
		}
	default:
		l.said["the connection ended"]++
		l.unknown++
	}
}

// soon polls for an acknowledged write, for 100 ms from the first response, and reports whether it was found. Only strict
// transactions are guaranteed to see writes that are a few milliseconds old.
func soon(look func() bool) bool {
	for first := (time.Time{}); !look(); {
		if first.IsZero() {
			first = time.Now()
		} else if time.Since(first) > 100*time.Millisecond {
			return false
		}
	}
	return true
}

// check looks for the rows from one on: all that were acknowledged, and none that was refused.
func (l *ledger) check(from int) {
	t := l.f.t
	t.Helper()
	l.mu.Lock()
	acked, refused := slices.Clone(l.acked), slices.Clone(l.refused)
	l.mu.Unlock()
	acked = slices.DeleteFunc(acked, func(id int) bool { return id < from })
	there, lost := map[int]bool{}, []int(nil)
	kept := soon(func() bool {
		for _, row := range l.f.execWithFailover(fmt.Sprintf("select id from ledger where id >= %d", from)) {
			id, err := strconv.Atoi(string(row[0]))
			require.NoError(t, err)
			there[id] = true
		}
		lost = slices.DeleteFunc(slices.Clone(acked), func(id int) bool { return there[id] })
		return len(lost) == 0
	})
	require.True(t, kept, "rows %d were acknowledged, and are lost", lost)
	for _, id := range refused {
		require.False(t, there[id], "row %d was refused, and is there", id)
	}
}

// outage kills all nodes at once, and starts them again.
func (f *testCluster) outage() {
	f.t.Helper()
	for i, m := range f.Nodes {
		f.faults.stop(i + 1)
		_ = m.Process.Signal(agent.Kill)
	}
	for i, m := range f.Nodes {
		_ = m.Reap() // that it was killed
		f.begin(i + 1)
	}
	for i := range f.Nodes {
		if !f.AwaitServing(i + 1) {
			f.Start(i + 1)
		}
	}
}

// execWithFailover tries a statement at one node after the other until it succeeds, and returns its rows.
func (f *testCluster) execWithFailover(statement string) [][][]byte {
	f.t.Helper()
	var last error
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		for i := range f.Nodes {
			ctx, cancel := context.WithTimeout(f.t.Context(), 5*time.Second)
			c, err := f.dial(ctx, i+1)
			if err == nil {
				var all []*pgconn.Result
				all, err = c.exec(ctx, statement, !isSelect(statement))
				_ = c.Close(ctx)
				if err == nil {
					cancel()
					return all[len(all)-1].Rows
				}
			}
			last = err
			cancel()
		}
	}
	f.t.Fatalf("%s: %v", statement, last)
	return nil
}

// Nodes are killed repeatedly while clients write, one at a time or all at once as in a power failure. No acknowledged write is
// lost.
func TestProcessesAreKilled(t *testing.T) {
	if harness.CurrentMode() != harness.ModeStandard {
		t.Skip("TestProcessesUnderFaults kills some processes; this one kills a hundred with PHANTOM_MODE=standard")
	}
	const kills = 100
	rng := rand.New(rand.NewPCG(harness.Seed(), 2000))
	f := launchFaulty(t, 3)
	f.query(1, "create table ledger (id int primary key); create table probe (id int primary key, n int not null); insert into probe select i, 0 from generate_series(1, 64) i")
	l := &ledger{f: f, said: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	for i := range 4 {
		rng := rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
		work.Go(func() { l.write(ctx, rng) })
	}
	var one, all []time.Duration // until all shards answered
	for range kills {
		l.mu.Lock()
		from := l.last
		l.mu.Unlock()
		for enough := from + 20 + rng.IntN(500); ; time.Sleep(time.Millisecond) {
			l.mu.Lock()
			done := l.last >= enough
			l.mu.Unlock()
			if done {
				break
			}
		}
		began := time.Now()
		if victim := rng.IntN(5); victim < 3 {
			f.Kill(victim + 1)
			f.execWithFailover("update probe set n = n + 1")
			one = append(one, time.Since(began))
			f.Start(victim + 1)
		} else {
			f.outage()
			f.execWithFailover("update probe set n = n + 1")
			all = append(all, time.Since(began))
		}
		l.check(from)
	}
	stop()
	work.Wait()
	l.check(0)
	require.Equal(t, "1", string(f.execWithFailover("select count(distinct n) from probe")[0][0]), "a statement was carried out in part")
	for name, took := range map[string][]time.Duration{"one node": one, "all nodes": all} {
		slices.Sort(took)
		t.Logf("%s killed %d times; all shards answered after %v in the middle, %v at most", name, len(took), took[len(took)/2], took[len(took)-1])
	}
	t.Logf("%d rows acknowledged, %d refused, %d unknown", len(l.acked), len(l.refused), l.unknown)
	for _, what := range slices.Sorted(maps.Keys(l.said)) {
		t.Logf("%6d times: %s", l.said[what], what)
	}
}
