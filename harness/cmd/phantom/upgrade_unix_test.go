//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
)

// releasedVar names the program of the release that is upgraded from, which .ci/released builds
// from the history.
const releasedVar = "PHANTOM_RELEASED"

// mixedTables has rows of every type that the first format has, indexes and deleted rows.
const mixedTables = `
	create table item (id int primary key, small int2, big int8, price numeric(12,2), weight float8, name text, code varchar(8), tag char(4), raw bytea,
		made date, seen timestamp, sold timestamptz, lasts interval, good bool);
	insert into item select i, i % 100, i * 10000000000, i * 1.25, i / 7.0, 'item ' || i, 'c' || i % 50, 't' || i % 9, ('x' || i % 10)::bytea, date '2020-01-01' + i % 700,
		timestamp '2021-02-03 04:05:06' + i * interval '1 minute', timestamptz '2022-01-01 00:00:00Z' + i * interval '1 hour', i * interval '1 day', i % 3 = 0
		from generate_series(1, 1500) i;
	create index on item (code);
	create unique index on item (name);
	create table sale (item int, at int, n int, primary key (item, at));
	insert into sale select i, j, (i + j) % 17 from generate_series(1, 1500) i, generate_series(1, 4) j;
	delete from item where id % 11 = 0;
	update item set price = price + 1 where id % 13 = 0;
	analyze`

// mixedQueries are answered by all nodes together: conditions, joins, sums, windows, sets and functions
// run where the rows are.
var mixedQueries = []string{
	"select count(*), sum(small), sum(big), sum(price), avg(price), min(made), max(seen), max(sold), sum(lasts) from item",
	"select * from item where id in (1, 500, 1499) order by id",
	"select * from item where name = 'item 77'",
	"select code, count(*), sum(price) from item where good group by code order by code limit 20",
	"select i.tag, count(*), sum(s.n * i.price) from item i join sale s on s.item = i.id group by i.tag order by i.tag",
	"select i.id, s.n from item i left join sale s on s.item = i.id and s.n > 15 where i.id < 50 order by 1, 2",
	"select count(*) from item where id not in (select item from sale where n = 3)",
	"select count(*) from item i where exists (select 1 from sale s where s.item = i.id and s.n = i.small % 17)",
	"select id, rank() over (partition by tag order by price desc, id) r from item order by r, id limit 30",
	"select upper(name), length(name), substring(name, 1, 3), abs(small - 50), round(price, 1), extract(year from made), date_trunc('month', seen) from item order by id desc limit 10",
	"select sum(length(lower(name) || coalesce(code, ''))) from item where name like 'item 1%' and made between '2020-02-01' and '2021-01-01'",
	"select distinct tag, good from item order by 1, 2",
	"select code from item where id < 40 union select tag from item where id > 1400 order by 1",
	"select case when small < 50 then 'low' else 'high' end, count(*), count(distinct code) from item group by 1 order by 1",
	"select id from item order by price desc, id limit 7 offset 3",
}

// answers returns the results of the queries at a node.
func (f *testCluster) answers(i int) (all []string) {
	f.t.Helper()
	for _, q := range mixedQueries {
		var b strings.Builder
		for _, row := range f.query(i, q) {
			fmt.Fprintf(&b, "%q\n", row)
		}
		all = append(all, b.String())
	}
	return all
}

// requireSameAnswers requires that every node returns the same results as before, and can analyze tables whose rows are on other
// nodes.
func (f *testCluster) requireSameAnswers(want []string, when string) {
	f.t.Helper()
	for i := range f.nodes {
		f.query(i+1, "analyze")
		for k, got := range f.answers(i + 1) {
			require.Equal(f.t, want[k], got, "%s, node %d: %s", when, i+1, mixedQueries[k])
		}
	}
}

// restartWith stops a node gracefully, and restarts it with another binary.
func (f *testCluster) restartWith(i int, program string) {
	f.t.Helper()
	f.stopGracefully(i)
	f.nodes[i-1].program = program
	f.start(i)
	f.execWithFailover("select count(*) from item") // all shards are served again
}

// execEach runs statements one by one, since changes of the schema have transactions of their own.
func (f *testCluster) execEach(i int, text string) {
	f.t.Helper()
	for sql := range strings.SplitSeq(text, ";") {
		if strings.TrimSpace(sql) != "" {
			f.query(i, sql)
		}
	}
}

// A database of the latest release is upgraded node by node while clients write and read. Nodes can be downgraded until the format
// is raised.
func TestUpgrade(t *testing.T) {
	released := os.Getenv(releasedVar)
	if released == "" {
		t.Skipf("%s names no program of the release; .ci/released builds one", releasedVar)
	}
	f := launch(t, 0)
	f.program = released
	for range 3 {
		f.add()
	}
	f.execEach(1, mixedTables)
	f.query(1, "create table ledger (id int primary key)")
	require.NoError(t, f.awaitReplicated(t.Context()))
	want := f.answers(1)
	l := &ledger{f: f, said: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	for i := range 2 {
		rng := rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
		work.Go(func() { l.write(ctx, rng) })
	}
	f.requireSameAnswers(want, "before")
	f.restartWith(3, "")
	f.requireSameAnswers(want, "one node is new")
	u, err := requestUpgrade(t.Context(), http.MethodPost, f.nodes[2].web())
	require.Nil(t, u)
	require.ErrorContains(t, err, "does not support format 2 (only 1 to 1): upgrade it")

	f.restartWith(3, released)
	f.requireSameAnswers(want, "and has gone back")
	f.restartWith(3, "")
	f.restartWith(2, "")
	f.requireSameAnswers(want, "two nodes are new")
	f.restartWith(1, "")
	f.requireSameAnswers(want, "all nodes are new")
	f.restartWith(2, released)
	f.requireSameAnswers(want, "one has gone back")
	f.restartWith(2, "")
	f.execEach(1, "create table late (id int primary key, v text); insert into late select i, i::text from generate_series(1, 100) i; drop table late")

	var last *cluster.Upgrade
	require.Eventually(t, func() bool {
		last, err = requestUpgrade(t.Context(), http.MethodPost, f.nodes[0].web())
		return err == nil && last.Done()
	}, time.Minute, 100*time.Millisecond, "%v", err)
	f.requireSameAnswers(want, "the format is raised")
	f.stopGracefully(2)
	f.nodes[1].program = released
	require.False(t, f.try(2), "a program of the first format runs in a database of the second")
	require.Contains(t, f.nodes[1].log.String(), "a newer version has run here")
	f.nodes[1].program = ""
	f.start(2)
	f.requireSameAnswers(want, "after")
	stop()
	work.Wait()
	l.check(1)
	require.Greater(t, len(l.acked), 100)
	t.Logf("%d rows were acknowledged, %d refused, %d unknown: %v", len(l.acked), len(l.refused), l.unknown, l.said)
}
