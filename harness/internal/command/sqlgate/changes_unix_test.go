//go:build unix

package sqlgate

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// A templateCopy is a database of the test's server, which is much cheaper than a scratch server.
type templateCopy struct {
	dbcopy.Copy
	admin *pgconn.Config
	twins int // that it has left
}

var databases atomic.Int64

func (c *templateCopy) Admin() *pgconn.Config { return c.admin.Copy() }

func (c *templateCopy) Config() *pgconn.Config {
	config := c.Admin()
	config.User = "app"
	return config
}

func (c *templateCopy) Owner(context.Context) (*pgconn.Config, error) { return c.Config(), nil }

func (c *templateCopy) Tracer(ctx context.Context, config *pgconn.Config, timeout time.Duration) (*trace.Tracer, error) {
	return trace.Open(ctx, config, timeout)
}

func (c *templateCopy) Twin(ctx context.Context) (dbcopy.Copy, error) {
	if c.twins == 0 {
		return nil, dbcopy.ErrNoClone
	}
	c.twins--
	twin, server := &templateCopy{admin: c.Admin(), twins: 1}, c.Admin()
	twin.admin.Database, server.Database = fmt.Sprint("d", databases.Add(1)), "postgres"
	return twin, dbcopy.Execute(ctx, server, fmt.Sprintf("create database %s owner app template %s", twin.admin.Database, c.admin.Database))
}

const (
	forumSchema = `create table users (id bigserial primary key, mail varchar(100) not null unique, name text);
		insert into users (mail, name) select 'mail' || i, 'name' || i from generate_series(1, 1000) i;
		create table posts (id bigserial primary key, author bigint not null references users, url text, score int not null default 0) with (fillfactor = 50);
		insert into posts (author, url) select 1 + i % 1000, md5(i::text) from generate_series(1, 2000) i;
		create index posts_author on posts (author); create index posts_url on posts (url);
		create table kinds (id int primary key, name text); insert into kinds values (1, 'a'), (2, 'b'); analyze`
	forumScript = `\set u random(1, 1000)
select id, score from posts where author = :u;
select name from users where id = :u;
update posts set score = score + 1 where id = :u;
`
)

// A gateCase is a section of testdata/changes.txt.
type gateCase struct {
	name  string
	parts map[string]string
}

func readCases(t *testing.T) (all []gateCase) {
	text, err := os.ReadFile("testdata/changes.txt")
	require.NoError(t, err)
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\r", "")) {
		switch word, rest, _ := strings.Cut(line, " "); word {
		case "#", "\n":
		case "case":
			all = append(all, gateCase{strings.TrimSpace(rest), map[string]string{}})
		default:
			all[len(all)-1].parts[word] += rest
		}
	}
	return all
}

// All verdicts that need no times.
func TestChanges(t *testing.T) {
	slowtest.Mark(t)
	// The cases share pg_stat_statements. Once it has dropped a statement, the gate takes no column for unused.
	address := postgres.Need(t, "shared_preload_libraries=pg_stat_statements", "pg_stat_statements.max=50000",
		"autovacuum=off", "wal_level=logical", "max_connections=200").Address()
	admin, err := sqladdress.ParseNode(address, "test")
	require.NoError(t, err)
	require.NoError(t, dbcopy.Execute(t.Context(), admin, "create role worker", "create role app login in role worker", "create database forum owner app"))
	admin.Database = "forum"
	require.NoError(t, dbcopy.Execute(t.Context(), admin, "create extension pg_stat_statements", "set role app", forumSchema))
	for i, c := range readCases(t) {
		if !slowtest.IsSampled(harness.Seed(), 3, i) {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			if !strings.Contains(c.parts["change"], "alter database") { // the other cases would take that for their own change
				t.Parallel()
			}
			original, err := (&templateCopy{admin: admin, twins: 1}).Twin(t.Context())
			require.NoError(t, err)
			r := c.judge(t, address, original)
			var out strings.Builder
			for _, j := range r.judgements() {
				fmt.Fprintf(&out, "%s %s: %s\n", j.word().String(), j.Place, strings.Join(j.Reasons, "; "))
			}
			out.WriteString(r.Sentence)
			t.Log(out.String())
			assert.Equal(t, c.parts["status"], fmt.Sprintln(r.Status))
			for want := range strings.Lines(c.parts["want"]) {
				assert.True(t, regexp.MustCompile("(?m)^"+strings.TrimSpace(want)).MatchString(out.String()), want)
			}
		})
	}
}

// judge takes the steps of the gate, without its runs. The source is also the first copy.
func (c gateCase) judge(t *testing.T, address string, original dbcopy.Copy) *report {
	ctx := t.Context()
	statements := func(part string) (all []string) {
		for _, p := range pgbench.Split(c.parts[part]) {
			all = append(all, p.Text)
		}
		return all
	}
	const flush = "select pg_stat_force_next_flush()"
	require.NoError(t, dbcopy.Execute(ctx, original.Config(), append(statements("setup"), flush)...))
	require.NoError(t, dbcopy.Execute(ctx, original.Admin(), "select pg_stat_reset(), pg_stat_statements_reset(0, oid, 0) from pg_database where datname = current_database()"))
	require.NoError(t, dbcopy.Execute(ctx, original.Config(), append(statements("traffic"), flush)...))

	flags := flag.NewFlagSet("", flag.ContinueOnError)
	o := &options{failOn: "counters", maxBlock: 5 * time.Second, redactor: redact.New(true)}
	o.Trials = sqlload.NewTrials(&cli.Console{Getenv: os.Getenv}, flags)
	_, err := o.Trials.Read(flags, []string{address})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "m.sql")
	require.NoError(t, os.WriteFile(file, []byte(c.parts["change"]), 0o600))
	o.migration, err = migration.Read([]string{file}, migration.Unstated)
	require.NoError(t, err)
	g := &gate{options: o, before: &side{trials: o.Trials, copied: original, config: original.Config()}, after: &side{trials: o.Trials}, report: &report{}}
	g.source, err = dbcopy.Inspect(ctx, address+" dbname="+original.Config().Database, "test")
	require.NoError(t, err)
	recorded, err := statmix.Read(ctx, g.source.Config, g.source.Database)
	require.NoError(t, err)
	if c.parts["counters"] != "off\n" {
		g.usage, err = readUsage(ctx, g.source)
		require.NoError(t, err)
	}
	require.NoError(t, g.changeTwin(ctx))
	if c.parts["workload"] == "recorded\n" {
		require.NoError(t, g.useRecorded(ctx, recorded))
	} else {
		require.NoError(t, o.Trials.UseWorkload("w.load", "[script w]\n"+cmp.Or(c.parts["script"], forumScript)))
	}
	require.NoError(t, g.traceSides(ctx))
	r := g.report
	r.Rows = g.judgeRows()
	r.Changes, r.Migration = g.judgeChanges(), g.judgeLocks(&loadedRun{}, g.findQueues())
	g.describeWorkload()
	r.conclude(o)
	return r
}
