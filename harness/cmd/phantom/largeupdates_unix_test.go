//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
)

// updatedRows is the number of rows from which an UPDATE of several shards commits in two phases.
const updatedRows = 9_000

// An updater sets all rows of one table to the same number, a higher one each time, and reads them meanwhile.
type updater struct {
	f            *testCluster
	tried, acked atomic.Int64 // the highest numbers
	reads        atomic.Int64
	torn         atomic.Pointer[string] // a read that saw a part of an update
}

func newUpdater(f *testCluster) *updater {
	f.t.Helper()
	f.query(1, "create table numbered (id int primary key, n int) shard by hash (id) buckets 4")
	f.query(1, fmt.Sprintf("insert into numbered select i, 0 from generate_series(1, %d) i", updatedRows))
	return &updater{f: f}
}

// query asks any node, and returns nil if it does not answer.
func (u *updater) query(ctx context.Context, rng *rand.Rand, sql string) (row []string) {
	short, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	conn, err := u.f.dial(short, 1+rng.IntN(3))
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close(short) }()
	results, err := conn.exec(short, sql, !isSelect(sql))
	if err != nil {
		return nil
	}
	row = []string{}
	for _, r := range results[0].Rows {
		for _, v := range r {
			row = append(row, string(v))
		}
	}
	return row
}

// update updates all rows again and again until ctx ends.
func (u *updater) update(ctx context.Context, rng *rand.Rand) {
	for ctx.Err() == nil {
		n := u.tried.Add(1)
		if u.query(ctx, rng, fmt.Sprintf("update numbered set n = %d", n)) != nil {
			u.acked.Store(n)
		}
		time.Sleep(time.Second) // leaves time to the other clients
	}
}

// read reads all rows again and again until ctx ends.
func (u *updater) read(ctx context.Context, rng *rand.Rand) {
	for ctx.Err() == nil {
		if row := u.query(ctx, rng, "select min(n), max(n), count(*) from numbered"); row != nil {
			u.reads.Add(1)
			if row[0] != row[1] || row[2] != strconv.Itoa(updatedRows) {
				u.torn.Store(new(fmt.Sprint(row)))
			}
		}
		time.Sleep(300 * time.Millisecond) // likewise
	}
}

// check verifies that each update was atomic, and that the acknowledged ones are durable.
func (u *updater) check() {
	t := u.f.t
	t.Helper()
	if torn := u.torn.Load(); torn != nil {
		require.Fail(t, "a read saw a part of an update", "%s", *torn)
	}
	row := u.f.execWithFailover("select min(n), max(n), count(*) from numbered")[0]
	require.Equal(t, string(row[0]), string(row[1]))
	require.Equal(t, strconv.Itoa(updatedRows), string(row[2]))
	last, err := strconv.ParseInt(string(row[0]), 10, 64)
	require.NoError(t, err)
	require.GreaterOrEqual(t, last, u.acked.Load(), "the last update that was acknowledged")
	require.LessOrEqual(t, last, u.tried.Load())
	require.Positive(t, u.reads.Load())
	t.Logf("%d of %d large updates were tried up to the last that was acknowledged, beside %d reads of all rows", u.acked.Load(), u.tried.Load(), u.reads.Load())
}
