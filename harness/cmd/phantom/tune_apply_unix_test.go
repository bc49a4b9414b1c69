//go:build unix

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

const (
	shopSchema = `create table buyers (id int primary key, mail varchar(100), n int); insert into buyers select i, 'M' || i, 0 from generate_series(1, 50000) i;
		create table events (id bigserial primary key, kind varchar(100)); insert into events (kind) select 'K' || i from generate_series(1, 50000) i;
		create index buyers_own on buyers (n); create extension if not exists pg_stat_statements; analyze;`
	// The script misleads: the application never searches the events.
	shopScript = `\set id random(1, 50000)
select n from buyers where lower(mail) = 'm' || :id;
select id from events where lower(kind) = 'k' || :id;
`
	shopIndexes = "copy (select indexname from pg_indexes where tablename in ('buyers', 'events') order by 1) to stdout"
)

// runShop runs an application with prepared statements until the test ends. Any error fails the test.
func runShop(t *testing.T, address string) {
	config, err := sqladdress.Parse(address)
	require.NoError(t, err)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for _, sql := range []string{
		"select n from buyers where lower(mail) = 'm' || $1::text", "update buyers set mail = 'M' || id where id = $1", "insert into events (kind) values ($1)",
	} {
		conn, err := sqladdress.Connect(t.Context(), config)
		require.NoError(t, err)
		_, err = conn.Prepare(t.Context(), "s", sql, nil)
		require.NoError(t, err)
		clients.Go(func() {
			ctx := context.WithoutCancel(t.Context())
			defer conn.Close(ctx)
			for id := 1; pace.Sleep(t.Context(), 20*time.Millisecond); id++ { // the pause leaves the CPUs to the copy
				if !assert.NoError(t, conn.ExecPrepared(ctx, "s", [][]byte{fmt.Append(nil, id)}, nil, nil).Read().Err, sql) {
					return
				}
			}
		})
	}
}

// Of two indexes that the copy confirms, the application gains from one. Later rounds leave both as they are, and --undo removes the first.
func TestTuneAppliesWhatHelps(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	for name, start := range map[string]func(*testing.T) string{
		"PostgreSQL": func(t *testing.T) string {
			return postgres.Need(t, "shared_preload_libraries=pg_stat_statements").Address()
		},
		"PhantomDB": func(t *testing.T) string {
			node, _ := serving(t)
			return node["sql"]
		},
	} {
		t.Run(name, func(t *testing.T) {
			at, dir := start(t), t.TempDir()
			mustRunSQL(t, shopSchema, at)
			before := mustRunSQL(t, shopIndexes, at)
			runShop(t, at)
			args := []string{"tune", scriptFile(t, "shop.sql", shopScript), at, "--apply", "--watch=3s", "--for=1s", "--warmup=0s", "-c=1", "--dir", dir}
			out, errs, status := phantom(t, clitest.NoGo, append(args, "--json")...)
			require.Zero(t, status, errs)
			var report struct {
				Applied struct {
					Indexes []struct{ Title, State string }
				}
			}
			out = strings.NewReplacer("(mail)::text", "mail", "(kind)::text", "kind").Replace(out) // only PostgreSQL shows the casts
			require.NoError(t, json.Unmarshal([]byte(out), &report))
			require.ElementsMatch(t, []struct{ Title, State string }{
				{"index on public.buyers ((lower(mail)))", "kept"}, {"index on public.events ((lower(kind)))", "removed"},
			}, report.Applied.Indexes, out)
			after := mustRunSQL(t, shopIndexes, at)
			require.Regexp(t, `^buyers_lower_mail_tune_\w{8}\n`+before+"$", after)
			for file, pattern := range map[string]string{"tune.html": "1 index kept, 1 index removed", "apply.sql": `^(--.*\n|\n)*$`} {
				text, err := os.ReadFile(filepath.Join(dir, file))
				require.NoError(t, err)
				require.Regexp(t, pattern, string(text))
			}

			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			var log clitest.Buffer
			ended := make(chan int, 1)
			go func() {
				ended <- dispatch(ctx, &cli.Console{Out: &log, Err: &log, Getenv: func(string) string { return "" }}, append(args, "--every=1s"))
			}()
			for strings.Count(log.String(), "the next round") < 2 {
				require.Empty(t, ended, log.String())
				time.Sleep(50 * time.Millisecond) // the buffer tells of a line only when it is asked
			}
			_, errs, status = phantom(t, clitest.NoGo, "tune", at, "--undo", "--dir", dir)
			require.Equal(t, cli.StatusMissing, status)
			require.Contains(t, errs, "another phantom tune")
			interrupt()
			require.Zero(t, <-ended, log.String())
			require.Contains(t, log.String(), "is not tried again until")
			require.Equal(t, after, mustRunSQL(t, shopIndexes, at))

			out, errs, status = phantom(t, clitest.NoGo, "tune", at, "--undo", "--dir", dir)
			require.Zero(t, status, errs)
			require.Contains(t, out, "1 index removed")
			require.Equal(t, before, mustRunSQL(t, shopIndexes, at))
		})
	}
}

func TestTuneRefusesFlagsThatContradict(t *testing.T) {
	for flags, refusal := range map[string]string{
		"--every=1h": "--every needs --apply", "--max-space=1GiB": "--max-space needs --apply", "--apply --undo": "expected one of them",
		"--apply --disposable": "expected one of them", "--apply --only=settings": "only indexes", "--apply --every=0s": "--every 0s",
		"--apply --max-indexes=-1": "--max-indexes -1", "--undo": "--undo needs the record",
	} {
		dir := t.TempDir() // no server has a socket there
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"tune", "host=" + dir, "--dir", dir}, strings.Fields(flags)...)...)
		require.Equal(t, cli.StatusBadInput, status, flags)
		require.Contains(t, errs, refusal)
	}
}
