//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// What a command could not parse, count or run is a gap. Each command passes with the whole input, and does not with a gap in it.
func TestGapIsNeverStatusZero(t *testing.T) {
	t.Parallel()
	node, _ := serving(t)
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		benchtest.Write(t, path, text)
		return path
	}
	tryGaps := func(name, whole string, gaps []string, commands ...[]string) {
		for i, gap := range append([]string{""}, gaps...) {
			input := file(name, whole+gap)
			for _, args := range commands {
				args = strings.Split(strings.ReplaceAll(strings.Join(args, "\n"), "INPUT", input), "\n")
				out, errs, status := phantom(t, clitest.NoGo, args...)
				require.Equal(t, i == 0, status == cli.StatusOK, "status %d of %s with %q\n%s%s", status, args, gap, out, errs)
			}
		}
	}

	results := benchtest.Head + strings.Repeat("BenchmarkPut/clients=1-2 5000 100 ns/op 9 ops/s 8 msgs/op\nBenchmarkPut/clients=2-2 5000 100 ns/op 9 ops/s 8 msgs/op\n"+
		strings.TrimSuffix(benchtest.Capacity, "PASS\n"), 10) + "PASS\n"
	const lost = "BenchmarkGet-2 5000 100 ns/op\n"
	tryGaps("a.txt", results, []string{"BenchmarkGet-2 5000 1o0 ns/op\n", "BenchmarkGet-2 5000 10", lost, "--- FAIL: BenchmarkGet\nFAIL\n", "\x00"},
		[]string{"compare", file("old.txt", results), "INPUT"},
		[]string{"check", "INPUT", "--baselines", file("a.baseline", "band put\nbench: a.b/c Put/clients=1\nunit: msgs/op\nvalue: 8\nallow: 0\nruns: 20\nleast: 1\nreason: a test\n")},
		[]string{"report", "INPUT", "--markdown=-"},
		[]string{"report", file("old.txt", results), "INPUT", "--markdown=-"},
		[]string{"scale", "INPUT"},
		[]string{"plan", "INPUT"},
		[]string{"trend", "add", "INPUT", "--commit=1234567", "--store", dir},
		[]string{"trend", "import", "INPUT", "--commit=1234567", "--store", dir})
	tryGaps("a.csv", "date,commit,benchmark,unit,value\n2026-01-02,aaaaaaa,Put,ns/op,900\n", []string{"2026-01-03,,Put,ns/op,900\n", "2026-01-03,bbbbbbb,Put,ns/op,9o0\n"},
		[]string{"trend", "import", "INPUT", "--store", dir})

	record := func(message string) string {
		return fmt.Sprintf(`{"timestamp":"2026-03-01 10:00:00.000 UTC","dbname":"phantom","session_id":"a.1","error_severity":"LOG","message":%q}`+"\n", message)
	}
	whole := record("statement: select 1")
	tryGaps("log.json", whole, []string{whole[:90], whole[90:], record("statement: copy t from stdin"), record("execute <unnamed>: select $1"), record("statement: select 1/0")},
		[]string{"load", "INPUT", node["sql"], "--lag=1", "--advice=false"})

	load := []string{file("good.sql", "select 1;") + "@4", "INPUT", node["sql"], "-c=2", "--for=1s", "--warmup=0s", "--lag=1"}
	tryGaps("a.sql", "select 1;", []string{"select 1/0;"}, append([]string{"load", "--rate=max", "--advice=false"}, load...))
}

// A record of pg_stat_statements lacks the only statement that reads a column, and a migration drops or changes that column.
func TestGapInARecordIsNeverStatusZero(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	node, _ := serving(t)
	server := postgres.Need(t, "shared_preload_libraries=pg_stat_statements").Address()
	mustRunSQL(t, "create extension pg_stat_statements; create role job", server)
	wide := func(bytes int) string {
		return "select coupon + 1 from orders where id = 1" + strings.Repeat(" and orders.total is not null", bytes/29) + ";"
	}
	const drop, retype = "alter table orders drop coupon", "alter table orders alter coupon type text"
	cases := []struct {
		at, sql, change, want string
	}{
		{node["sql"], wide(70<<10) + "select coupon from orders where id = 1;", retype, "the record lacks statements"},
		{node["sql"], wide(6 << 10), drop, `column "coupon" does not exist`},
		{node["sql"], "do 'begin perform coupon from orders; end';", drop, "pg_stat_statements has dropped"},
		{server, "create temporary table t as select coupon from orders; drop table t;", drop, "no script can repeat"},
		{server, "alter role job set pg_stat_statements.track = 'none';", drop, "pg_stat_statements has dropped"},
	}
	for _, c := range cases[:slowtest.Rounds(1, len(cases))] {
		mustRunSQL(t, `drop table if exists orders; create table orders (id int primary key, total int, coupon int);
			insert into orders select i, i, i from generate_series(1, 400) i; analyze orders; select pg_stat_statements_reset()`, c.at)
		mustRunSQL(t, strings.Repeat("select total from orders where id = 1;"+c.sql, 2), c.at)
		out, errs, status := phantom(t, clitest.NoGo, "versus", c.at, "--change", scriptFile(t, "m.sql", c.change), "--budget=1ms", "--for=100ms", "--fail-on=counters", "-c=1")
		require.Contains(t, []int{cli.StatusMiss, cli.StatusMissing}, status, out+errs)
		require.Contains(t, out, c.want)
	}
}
