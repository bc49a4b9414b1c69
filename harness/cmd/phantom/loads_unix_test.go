//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// loadRows is more than COPY writes in one transaction, so that the rows are a load.
const loadRows = 6_000

// padding makes the rows of a load wide enough for its blocks to be ingested as files, if the table has one bucket.
var padding = strings.Repeat("x", 200)

// A loader fills one table after the other by COPY, and gives some an index.
type loader struct {
	f *testCluster
	// outcomes has the client's outcome by table: true if committed, false if aborted, and nil if unknown.
	outcomes []*bool
	indexed  []bool // a unique index was made
}

// run loads tables until ctx ends.
func (l *loader) run(ctx context.Context, rng *rand.Rand) {
	var lines strings.Builder
	for i := range loadRows {
		fmt.Fprintf(&lines, "%d\t%d\t%s\n", i, i*7919%loadRows, padding)
	}
	for ctx.Err() == nil {
		short, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		if conn, err := l.f.dial(short, 1+rng.IntN(3)); err == nil {
			l.load(short, conn, lines.String(), rng.IntN(2) == 0)
			_ = conn.Close(short)
		}
		cancel()
		time.Sleep(50 * time.Millisecond)
	}
}

// load fills the next table, perhaps in a block.
func (l *loader) load(ctx context.Context, conn *faultSession, lines string, block bool) {
	table := fmt.Sprint("load", len(l.outcomes))
	create := "create table if not exists " + table + " (a int primary key, b int, c text)"
	if len(l.outcomes)%2 == 0 {
		create += " shard by hash (a) buckets 1"
	}
	if _, err := conn.exec(ctx, create, true); err != nil {
		return
	}
	if block {
		if _, err := conn.exec(ctx, "begin", false); err != nil {
			return
		}
	}
	_, err := conn.CopyFrom(ctx, strings.NewReader(lines), "copy "+table+" from stdin")
	err = conn.check(ctx, err, !block)
	ended := !block || err == nil // otherwise it is never committed
	if block && err == nil {
		_, err = conn.exec(ctx, "commit", true)
	}
	var known *pgconn.PgError
	var outcome *bool
	switch {
	case err == nil:
		outcome = new(true)
	case !ended:
		outcome = new(false)
	case errors.As(err, &known) && known.Code != "40003" && known.Code != "57P01":
		outcome = new(false)
	}
	indexed := false
	if err == nil {
		_, err = conn.exec(ctx, "create unique index on "+table+" (b)", true)
		indexed = err == nil
	}
	l.outcomes, l.indexed = append(l.outcomes, outcome), append(l.indexed, indexed)
}

// check verifies that each load was atomic.
func (l *loader) check() {
	t := l.f.t
	t.Helper()
	loaded := 0
	for i, outcome := range l.outcomes {
		table := fmt.Sprint("load", i)
		got := string(l.f.execWithFailover("select count(*) from " + table + " where c = '" + padding + "'")[0][0])
		switch {
		case outcome == nil:
			require.Contains(t, []string{"0", strconv.Itoa(loadRows)}, got, "rows of %s, whose load ended in an unknown way", table)
		case *outcome:
			loaded++
			require.Equal(t, strconv.Itoa(loadRows), got, "rows of %s, which were acknowledged", table)
		default:
			require.Equal(t, "0", got, "rows of %s, which were refused", table)
		}
		if l.indexed[i] {
			require.Equal(t, "1", string(l.f.execWithFailover("select count(*) from " + table + " where b = 1919")[0][0]), "%s by its index", table)
		}
	}
	t.Logf("%d of %d loads were acknowledged", loaded, len(l.outcomes))
}
