//go:build unix

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// releasedVar names the programs of the releases that are upgraded from, one on each line, as .ci/compat/released prints them.
const releasedVar = "PHANTOM_RELEASED"

// mixedTables has rows of every type that format 1 has, indexes and deleted rows.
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
	"select * from item where name = 'item 78'",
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

// format2Tables has types, indexes and other objects that need format 2, as a single transaction.
const format2Tables = `
	create type grade as enum ('low', 'fair', 'high');
	create table doc (id int primary key references item, uid uuid, grade grade, body jsonb, tags text[], exact numeric, twice int generated always as (id * 2) stored);
	insert into doc select id, md5(name)::uuid, (array['low', 'fair', 'high'])[id % 3 + 1]::grade, jsonb_build_object('n', id % 7), array[code::text, 'all'],
		id * 1234567890123456789012345678901234567890.5 from item where id < 300;
	create index on doc using gin (tags);
	create index on doc ((body->>'n')) where grade = 'high';
	create view graded as select grade, count(*) n, sum(price) total from doc join item using (id) group by grade;
	create table visit (id serial primary key, doc int references doc, n int check (n > 0), stamped int);
	create function stamp() returns trigger language plpgsql as $$ begin new.stamped = new.n + 1; return new; end $$;
	create trigger stamp before insert on visit for each row execute function stamp()`

// format2Queries send the types and functions of format 2 between nodes.
var format2Queries = []string{
	"select * from graded order by grade",
	"select * from doc where tags @> '{c7}' order by id",
	"select id from doc where body->>'n' = '3' and grade = 'high' order by id",
	"select body->'n', count(distinct uid), sum(exact), sum(twice), max(cardinality(tags)) from doc where uid > '80000000-0000-0000-0000-000000000000' group by 1 order by 1",
}

// An upgradeRun is a cluster that a release has created, with the answers of that release.
type upgradeRun struct {
	*testCluster
	released string // the release's program
	format   uint64 // the cluster's
	queries  []string
	want     []string
}

// releasedPrograms returns the programs in releasedVar, or skips the test.
func releasedPrograms(t *testing.T) []string {
	t.Helper()
	programs := strings.TrimSpace(os.Getenv(releasedVar))
	if programs == "" {
		t.Skipf("%s names no program of a release; .ci/compat/released builds them", releasedVar)
	}
	return strings.Split(programs, "\n")
}

// releasedFormat returns the latest storage format that a program supports.
func releasedFormat(t *testing.T, program string) uint64 {
	t.Helper()
	out, _ := exec.CommandContext(t.Context(), program, "version").Output() // 0.1.0 has no such command
	match := regexp.MustCompile(`storage formats: \d+ to (\d+)`).FindSubmatch(out)
	if match == nil {
		return meta.FirstFormat
	}
	format, err := strconv.ParseUint(string(match[1]), 10, 64)
	require.NoError(t, err)
	return format
}

// launchReleased starts nodes of a release, and fills them with all that its format can store.
func launchReleased(t *testing.T, program string, nodes int) *upgradeRun {
	t.Helper()
	u := &upgradeRun{testCluster: launch(t, 0), released: program, format: releasedFormat(t, program)}
	u.Program = program
	for range nodes {
		u.Add()
	}
	u.execEach(1, mixedTables)
	u.addQueries(mixedQueries)
	if u.format >= 2 {
		u.addFormat2Tables()
	}
	u.query(1, "create table ledger (id int primary key)")
	require.NoError(t, u.AwaitReplicated(t.Context()))
	return u
}

// addQueries records the answers of node 1, which all nodes must give from now on.
func (u *upgradeRun) addQueries(queries []string) {
	u.t.Helper()
	for _, q := range queries {
		rows := u.query(1, q)
		require.NotEmpty(u.t, rows, q)
		u.queries, u.want = append(u.queries, q), append(u.want, fmt.Sprintf("%q", rows))
	}
}

func (u *upgradeRun) addFormat2Tables() {
	u.t.Helper()
	u.query(1, format2Tables)
	u.addQueries(format2Queries)
}

// requireWorking requires that every node returns the same results as before, and can analyze tables whose rows are on other
// nodes. From format 2 on, each must also use the sequence, run the trigger and enforce the constraints.
func (u *upgradeRun) requireWorking(when string) {
	u.t.Helper()
	for i := 1; i <= len(u.Nodes); i++ {
		u.query(i, "analyze")
		for k, q := range u.queries {
			require.Equal(u.t, u.want[k], fmt.Sprintf("%q", u.query(i, q)), "%s, node %d: %s", when, i, q)
		}
		if u.format >= 2 {
			require.Equal(u.t, "42", string(u.query(i, "insert into visit (doc, n) values (1, 41) returning stamped")[0][0]), "%s, node %d", when, i)
			u.requireRefused(i, "insert into visit (doc, n) values (-1, 1)", "23503")
			u.requireRefused(i, "insert into visit (doc, n) values (1, 0)", "23514")
		}
	}
}

// requireRefused requires that a statement fails at a node with an error that contains want.
func (u *upgradeRun) requireRefused(i int, statement, want string) {
	u.t.Helper()
	c, err := u.connect(u.t.Context(), i)
	require.NoError(u.t, err)
	defer func() { _ = c.Close(u.t.Context()) }()
	_, err = c.Exec(u.t.Context(), statement).ReadAll()
	require.ErrorContains(u.t, err, want, "node %d: %s", i, statement)
}

// restartWith stops a node gracefully, and restarts it with another binary.
func (f *testCluster) restartWith(i int, program string) {
	f.t.Helper()
	f.stopGracefully(i)
	f.Nodes[i-1].Program = program
	f.Start(i)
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

// A database of the previous release is upgraded node by node while clients write and read. Nodes can be downgraded until the format
// is raised. A database of an older release migrates.
func TestUpgrade(t *testing.T) {
	slowtest.Mark(t)
	for _, program := range releasedPrograms(t) {
		t.Run(filepath.Base(program), func(t *testing.T) {
			t.Parallel()
			u := launchReleased(t, program, 3)
			if u.format < meta.MinFormat {
				u.migrate()
				return
			}
			l := &ledger{f: u.testCluster, said: map[string]int{}}
			ctx, stop := context.WithCancel(t.Context())
			var work sync.WaitGroup
			defer work.Wait()
			defer stop()
			for i := range 2 {
				rng := rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
				work.Go(func() { l.write(ctx, rng) })
			}
			u.replaceNodes()
			if u.format < meta.Format {
				u.raiseFormat()
			} else {
				u.downgradeAll()
			}
			stop()
			work.Wait()
			l.check(1)
			require.Greater(t, len(l.acked), 100)
			t.Logf("%d rows were acknowledged, %d refused, %d unknown: %v", len(l.acked), len(l.refused), l.unknown, l.said)
		})
	}
}

// migrate tries a rolling upgrade, which is refused. Then it stops all nodes, and migrates the cluster without node 3.
func (u *upgradeRun) migrate() {
	late, dir := u.Nodes[2], filepath.Join(u.Dir, "node3")
	u.stopGracefully(3)
	before := hashFiles(u.t, dir)
	require.NotEmpty(u.t, before)
	late.Program = ""
	require.False(u.t, u.try(3), "a rolling upgrade has begun")
	require.Contains(u.t, late.Log.String(), "still runs an older version: stop all nodes")
	require.Equal(u.t, before, hashFiles(u.t, dir))
	late.Program = u.released
	u.Start(3)
	u.requireWorking("the node has gone back")

	for i := range u.Nodes {
		u.stopGracefully(i + 1)
	}
	for i, n := range u.Nodes[:2] {
		n.Program = ""
		u.begin(i + 1)
	}
	require.True(u.t, u.AwaitServing(1) && u.AwaitServing(2))
	u.execEach(1, "create table late (id int primary key, v text); insert into late select i, repeat('v', 3000) from generate_series(1, 100) i")
	u.addQueries([]string{"select count(*), sum(length(v)) from late"})
	if u.try(3) { // 0.1.0 reports that it is ready before the cluster has answered
		u.awaitFailure(3)
	}
	require.Contains(u.t, late.Log.String(), fmt.Sprint("the cluster has format ", meta.Format))
	late.Program = ""
	u.Start(3)
	u.requireFinished()
}

// hashFiles returns the SHA-256 of each file in a directory.
func hashFiles(t testing.TB, dir string) map[string][sha256.Size]byte {
	t.Helper()
	files := map[string][sha256.Size]byte{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		files[path] = sha256.Sum256(b)
		return err
	}))
	return files
}

// replaceNodes upgrades all nodes, and downgrades two of them on the way.
func (u *upgradeRun) replaceNodes() {
	u.requireWorking("before")
	u.restartWith(3, "")
	u.requireWorking("one node is new")
	state, err := admin.RequestUpgrade(u.t.Context(), http.MethodGet, u.Nodes[2].HTTPAddress())
	require.NoError(u.t, err)
	require.Equal(u.t, u.format, state.Format)
	require.Equal(u.t, u.format == meta.Format, state.Done())
	if !state.Done() {
		_, err = admin.RequestUpgrade(u.t.Context(), http.MethodPost, u.Nodes[2].HTTPAddress())
		require.ErrorContains(u.t, err, fmt.Sprintf("does not support format %d (only 1 to %d): upgrade it", meta.Format, u.format))
	}
	u.restartWith(3, u.released)
	u.requireWorking("and has gone back")
	u.restartWith(3, "")
	u.restartWith(2, "")
	u.requireWorking("two nodes are new")
	u.restartWith(1, "")
	// The release must be able to read what only new nodes have written.
	u.execEach(1, "create table late (id int primary key, v text); insert into late select i, i::text from generate_series(1, 100) i; create index on late (v)")
	u.addQueries([]string{"select count(*), max(v) from late", "select id from late where v = '42'"})
	u.query(1, "create table plain (a text default upper('x'), at timestamptz default now() + interval '1 day')")
	u.execEach(1, "alter table plain add rowid int default 7; alter table plain add primary key (a)")
	u.requireWorking("all nodes are new")
	u.restartWith(2, u.released)
	require.Equal(u.t, "X7", string(u.query(2, "insert into plain default values returning a || rowid")[0][0]))
	u.requireWorking("one has gone back")
	u.restartWith(2, "")
	u.execEach(1, "create table gone (id int primary key); insert into gone values (1); drop table gone")
}

// raiseFormat finishes the upgrade, which enables the new features and locks the release out.
func (u *upgradeRun) raiseFormat() {
	u.requestRaise()
	u.requireFinished()
}

// requireFinished requires that the cluster has the new features, and that the release no longer starts.
func (u *upgradeRun) requireFinished() {
	if u.format < 2 {
		u.addFormat2Tables()
	}
	u.format = meta.Format
	u.requireNewSchemaChanges()
	u.requireWorking("the format is raised")
	u.stopGracefully(2)
	u.Nodes[1].Program = u.released
	require.False(u.t, u.try(2), "the release runs in a database of a later format")
	// The messages of 0.1.0 and of later releases.
	require.Regexp(u.t, "a newer version has run here|start the later version|incompatible format", u.Nodes[1].Log.String())
	u.Nodes[1].Program = ""
	u.Start(2)
	u.requireWorking("after")
}

// requestRaise does what phantom upgrade --raise does.
func (u *upgradeRun) requestRaise() {
	require.EventuallyWithT(u.t, func(t *assert.CollectT) { // a node that has just restarted may still be suspect
		state, err := admin.RequestUpgrade(u.t.Context(), http.MethodPost, u.Nodes[0].HTTPAddress())
		require.NoError(t, err)
		require.True(t, state.Done())
	}, time.Minute, 100*time.Millisecond)
}

// downgradeAll goes all the way back from an upgrade that has no format to raise. An attempt to raise it must not prevent that.
func (u *upgradeRun) downgradeAll() {
	state, err := admin.RequestUpgrade(u.t.Context(), http.MethodPost, u.Nodes[0].HTTPAddress())
	require.NoError(u.t, err)
	require.Equal(u.t, u.format, state.Format)
	for i := range u.Nodes {
		u.restartWith(i+1, u.released)
	}
	u.requireWorking("all have gone back")
}
