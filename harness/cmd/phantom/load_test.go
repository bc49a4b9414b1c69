package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"unicode/utf16"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/listhistory"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

// scriptFile writes a script as an editor on Windows saves it.
func scriptFile(t *testing.T, name, text string) string {
	t.Helper()
	var file []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		file = append(file, byte(u), byte(u>>8))
	}
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, file, 0o600))
	return path
}

// ampleClients is more than a second at 50 per second has transactions. No transaction then waits for a client, so a busy machine
// cannot make the server seem overloaded.
const ampleClients = "-c=80"

func TestLoad(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	_, errs, status := sqlWith(t, "create table orders (id bigint generated always as identity, n int); create table stock (id int primary key, n int); insert into stock select i, 0 from generate_series(1, 3) i", at["sql"])
	require.Zero(t, status, errs)
	order := scriptFile(t, "order.sql", `\set n random(1, 3)
begin;
insert into orders (n) values (:n);
update stock set n = n - 1 where id = :n;
end;
`)
	read := scriptFile(t, "Read-2.sql", "select n from stock where id = 1;\n")
	out, page, folder := filepath.Join(t.TempDir(), "out.txt"), filepath.Join(t.TempDir(), "page.html"), filepath.Join(t.TempDir(), "artifacts")
	stdout, errs, status := phantom(t, clitest.NoGo, "load", order+"@1", read+"@4", at["sql"], "--rate=50", ampleClients, "--for=1s", "--warmup=0s", "-M=prepared", "--lag=1", "--out="+out, "--page="+page, "--watch", "--artifacts="+folder,
		"--level=order p99 < 1h", "--level=errors < 1%", "--check=order = select count(*) from orders", "--check=-order = select sum(n) from stock",
		"--check=constant = select count(*) from stock", "--check=empty = select * from stock where n > 0")
	require.Equal(t, cli.StatusMissing, status, stdout+errs) // too few for the p99
	require.Equal(t, 4, strings.Count(stdout, "holds: "), stdout)

	text, err := os.ReadFile(out)
	require.NoError(t, err)
	require.Contains(t, string(text), "server: PhantomDB\n")
	var lines []string
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "Benchmark") && !strings.Contains(line, benchtext.BatchSuffix) {
			fields := strings.Split(strings.TrimSpace(line), "\t")
			lines = append(lines, fields[0])
			for _, f := range fields[2:] {
				_, unit, _ := strings.Cut(f, " ")
				require.True(t, measure.Known(unit), unit)
			}
		}
	}
	name := "BenchmarkLoad/script=order@1+read2@4/clients=80/rate=50"
	require.Equal(t, []string{name, name + "/kind=order", name + "/kind=read2"}, lines)

	require.True(t, strings.HasSuffix(string(text), "\nPASS\n"), "readers take it for whole")

	require.Contains(t, errs, "the run is at http://127.0.0.1:")
	shown, err := livepage.ReadEarlier(page)
	require.NoError(t, err)
	require.Equal(t, []string{"order", "read2"}, shown.About.Kinds)
	require.Equal(t, "open", shown.About.Status.State)
	require.Contains(t, shown.About.Status.Sentence, "not judged: ")
	require.True(t, shown.About.Over)
	tree, err := artifact.Load(folder)
	require.NoError(t, err)
	require.Len(t, tree.Folders, 1)
	series, ok, err := tree.Folders[0].Series()
	require.NoError(t, err)
	require.True(t, ok)
	ops, _ := series.Column("ops-order")
	require.NotZero(t, ops.Values[0])

	// A lost write is detected while the load runs.
	stdout, errs, status = phantom(t, clitest.NoGo, "load", scriptFile(t, "loses.sql", `insert into orders (n) values (1);
delete from orders where id in (select max(id) from orders);
`), at["sql"], "--rate=100", "--for=1s", "--warmup=0s", "--lag=1", "--check=loses = select count(*) from orders")
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Contains(t, stdout, "wrong: loses = select count(*) from orders: it had grown by")
	findLostAppend(t, at["sql"])
}

// findLostAppend makes the history checker of a load with faults detect a lost write.
func findLostAppend(t *testing.T, address string) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(1, 1))
	conn, err := pgconn.Connect(ctx, "postgres://test@"+address+"/?sslmode=disable")
	require.NoError(t, err)
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	lists, err := listhistory.Create(ctx, conn, "lists")
	require.NoError(t, err)
	for range 20 {
		require.NoError(t, lists.Edit(ctx, conn, 0, random))
	}
	n, err := lists.Check(ctx, conn, isolation.StrictSerializable)
	require.NoError(t, err)
	require.Equal(t, 20, n)
	_, err = conn.Exec(ctx, "update lists set list = ''").ReadAll()
	require.NoError(t, err)
	_, err = lists.Check(ctx, conn, isolation.ReadCommitted)
	require.ErrorContains(t, err, "lost write")
}

const shopWorkload = `Orders of a shop.

[define]
\set customers 50 * :scale

[setup]
create table shop_customer (id int primary key, name text not null, orders int not null);

[rows shop_customer :customers]
\letters name 5 20
:i | :name | 0

[finish]
create index shop_customer_name on shop_customer (name);

[start]
select count(*) as found from shop_customer \gset

[script order]
\set id random(1, :found)
update shop_customer set orders = orders + 1 where id = :id;

[script read]
\letters name 1 1
select count(*) from shop_customer where name >= :name;

[mix]
order 1
read 1

[mix orders]
order 1

[levels]
errors < 50%

[checks]
order = select sum(orders) from shop_customer
constant = select count(*) from shop_customer
`

// A workload makes its tables, uses them again, and removes them.
func TestLoadOfAWorkload(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at, _ := serving(t)
	file := scriptFile(t, "shop.load", shopWorkload)
	flags := []string{"--rate=50", ampleClients, "--for=1s", "--warmup=0s", "--lag=1", "-s=2", "-M=extended"}
	for _, mix := range []string{"", "/orders"} {
		stdout, errs, status := phantom(t, clitest.NoGo, append([]string{"load", file + mix, at["sql"]}, flags...)...)
		require.Zero(t, status, stdout+errs)
		require.Equal(t, 2, strings.Count(stdout, "holds: "), stdout)
	}
	out, errs, _ := sqlWith(t, "select count(*) from shop_customer where orders > 0", at["sql"])
	require.Contains(t, out, "(1 row)", errs)
	_, errs, status := phantom(t, clitest.NoGo, "load", file, at["sql"], "-s=3", "--for=1s")
	require.Equal(t, cli.StatusMissing, status)
	require.Contains(t, errs, "the tables of shop are there with -s 2 --random-seed 1")
	_, errs, status = phantom(t, clitest.NoGo, "load", file, at["sql"], "--drop")
	require.Zero(t, status, errs)
	_, errs, _ = sqlWith(t, "select 1 from shop_customer", at["sql"])
	require.Contains(t, errs, "does not exist")
}

// The log was written by PostgreSQL 15, for two pgbench clients and some manual statements. The replay must reach the same final
// state.
func TestLoadReplaysALog(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	_, errs, status := sqlWith(t, "create table account (id int primary key, balance int); insert into account select i, 100 from generate_series(1, 3) i;"+
		"create table transfer (at int generated always as identity, sender int, receiver int, amount int, remark text)", at["sql"])
	require.Zero(t, status, errs)
	stdout, errs, status := phantom(t, clitest.NoGo, "load", filepath.Join("testdata", "postgresql.json"), "postgres://"+at["sql"]+"/?default_transaction_isolation=read%20committed",
		"--speed=20", "--lag=1", "--level=commit errors < 1%", "--check=constant = select 1", "--metrics="+at["http"])
	require.Equal(t, cli.StatusMissing, status, stdout+errs) // for the COPY
	for _, want := range []string{
		"4s of small: 27 statements in 6 sessions", "2 failed again", "1 COPY FROM STDIN, whose data is not in the log", "1 sessions that began before the log", "holds: constant",
	} {
		require.Contains(t, stdout, want)
	}
	require.NotContains(t, stdout, "failed:")
	require.Regexp(t, at["http"]+`: [0-9.e+]+ MB of memory, [0-9]+ goroutines, [0-9.]+ [kM]B of data at the end`, stdout)
	out, errs, _ := sqlWith(t, "select string_agg(balance::text, ' ' order by id) from account union all select sum(sender * receiver * amount) || ' ' || count(*) || max(remark) from transfer", at["sql"])
	require.Contains(t, out, "95 100 105", errs)
	require.Contains(t, out, "133 5it's {\"odd\"}", "that of the copy is missing")
}

// The log is PostgreSQL 15's, of transactions that errors in parsing, binding and execution have rolled back, of pipelines, and of
// parameters whose types the client declared. Row 100 made two of its statements fail.
func TestReplayCommitsWhatTheLogCommitted(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	_, errs, status := sqlWith(t, "create table note (id int primary key, body text)", at["sql"])
	require.Zero(t, status, errs)
	stdout, errs, status := phantom(t, clitest.NoGo, "load", filepath.Join("testdata", "rollbacks.csv"), at["sql"], "--lag=1", "-n")
	require.NotEqual(t, cli.StatusBadInput, status, stdout+errs) // a slow machine falls behind the log
	require.Contains(t, stdout, "5 failed again")
	require.Contains(t, stdout, "2 succeeded now")
	require.NotContains(t, stdout, "SQLSTATE")
	out, errs, _ := sqlWith(t, "select string_agg(id || ' ' || left(body, 8), '; ' order by id) || '.' from note", at["sql"])
	require.Contains(t, out, `3 kept; 7 a; 8 b; 10 first; 11 say "hi"; 12 named; 14 named.`, errs)
}

// Two servers get the same transactions in turns.
func TestVersus(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at, _ := serving(t)
	page := filepath.Join(t.TempDir(), "page.html")
	script := scriptFile(t, "one.sql", "select 1;\n")
	stdout, errs, status := phantom(t, clitest.NoGo, "versus", script, "old="+at["sql"], at["sql"], "--rate=50", "--rounds=1", "--for=1s", "--warmup=0s", "--lag=1", ampleClients, "--page="+page)
	require.Zero(t, status, stdout+errs)
	require.Regexp(t, `fsync +on +on\n`, stdout)
	require.Regexp(t, `reached through +TCP +TCP\n`, stdout)
	require.Regexp(t, `p50 at 50 +[0-9.]+ [mu]s +[0-9.]+ [mu]s\n`, stdout)
	require.Regexp(t, `p99 at 50 +too few: [0-9]+ of 1000 `, stdout)
	require.Contains(t, stdout, "no ratio of "+at["sql"]+" to old: how many copies a commit waits for is not known")
	html, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(html), `"ns":[null]`)

	_, errs, status = phantom(t, clitest.NoGo, "versus", script, at["sql"], "--isolation=fast")
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "1 server: expected two servers or more")
	require.Contains(t, errs, `--isolation is "fast"`)
}

func TestLoadRefusesBadInput(t *testing.T) {
	script, log := scriptFile(t, "a.sql", "select 1;"), filepath.Join("testdata", "postgresql.json")
	for _, x := range []struct {
		args []string
		want string
	}{
		{[]string{"127.0.0.1:1"}, "no script: expected a file, a workload such as smallbank, or -b tpcb-like"},
		{[]string{"tpcc", "127.0.0.1:1"}, "there is no workload tpcc: the one derived from it is orderentry"},
		{[]string{"smalbank", "127.0.0.1:1"}, "did you mean smallbank?"},
		{[]string{"-h", "127.0.0.1", "-p", "1", "-f", script}, "-h takes no host: give the address as an argument"},
		{[]string{script, "127.0.0.1:1", "--rate=1,000"}, "expected a rate without a thousands separator"},
		{[]string{scriptFile(t, "copy.sql", "select 1;\ncopy c (i) from stdin;"), "127.0.0.1:1"}, "copy.sql:2: COPY FROM STDIN"},
		{[]string{scriptFile(t, "cr.sql", "-- a comment\rselect 1;\r\\set\r"), "127.0.0.1:1"}, `cr.sql:1: \set`},
		{[]string{scriptFile(t, "pg.log", "2026-03-01 10:00:00.000 UTC [1] LOG:  statement: select 1\n"), "127.0.0.1:1"}, "pg.log: a server's log"},
		{[]string{script}, "no address: expected that of a server"},
		{[]string{"missing.sql", "127.0.0.1:1"}, "missing.sql"},
		{[]string{script, "127.0.0.1:1", "--rate=fast"}, `--rate fast: "fast" is not a number`},
		{[]string{script, "127.0.0.1:1", "--rate=1..2..3"}, "--rate 1..2..3: expected 500, 500..3000"},
		{[]string{script, "127.0.0.1:1", "--level=p99"}, "expected a level such as 'p99 < 20ms'"},
		{[]string{script, "127.0.0.1:1", "--level=b p99 < 2ms"}, "there is no script b"},
		{[]string{script, "127.0.0.1:1", "--check=b = select 1"}, "there is no script b"},
		{[]string{script, "127.0.0.1:1", "--check=select 1"}, "expected a script and a query"},
		{[]string{script, "127.0.0.1:1", "--phase=a 1s 5", "--rate=5"}, "--rate and --phase: expected one of them"},
		{[]string{script, "127.0.0.1:1", "--phase=a 1h 5", "--phase=b 6m 5", "--for=10s"}, "--for 10s: phase b would take 909ms, expected 1s or more"},
		{[]string{script, "127.0.0.1:1", "--phase=a 1s 5", "--level=b: p99 < 5ms"}, "there is no phase b"},
		{[]string{"missing.json", "127.0.0.1:1"}, "missing.json"},
		{[]string{script, "127.0.0.1:1", "--speed=2"}, "--speed and --log-database apply to a log"},
		{[]string{log, "127.0.0.1:1", "--rate=5"}, "a log has its own load"},
		{[]string{log, "127.0.0.1:1", "--rate=max"}, "a log has its own load"},
		{[]string{script, "127.0.0.1:1", "--rate=max", "--level=p99 < 5ms"}, "--level does not apply to the closed loop"},
		{[]string{log, script, "127.0.0.1:1"}, "a log and a script or workload: expected one of them"},
		{[]string{log, "127.0.0.1:1", "--speed=0"}, "--speed 0: expected a factor above 0"},
		{[]string{log, "127.0.0.1:1", "--check=select = select 1"}, "only constant = and empty = can be checked for a log"},
		{[]string{script, "127.0.0.1:1", "-M=fast"}, "-M is fast, expected simple, extended or prepared"},
		{[]string{script, "127.0.0.1:1", "--baseline=" + script, "--watch"}, "expected the page of a run, as phantom load --page writes it"},
		{[]string{script, "127.0.0.1:1", "--watch=nowhere"}, "want an address such as 127.0.0.1:9464, or a port"},
		{[]string{script, "127.0.0.1:1", "--check-every=-1s"}, "--check-every is -1s, expected 0 or more"},
		{[]string{script, "127.0.0.1:1", "-c=0"}, "-c is 0, expected 1 to 10000"},
		{[]string{"-b=t@0", "127.0.0.1:1"}, "the weights of all scripts are 0"},
		{[]string{script, "127.0.0.1:1", "--rate=1", "--for=1m", "--faults=crash"}, "fault crash needs --nodes 3 or more instead of an address, or --fault-hook 'crash=COMMAND'"},
		{[]string{script, "127.0.0.1:1", "--rate=1", "--for=1m", "--faults=crsh"}, `unknown fault "crsh", did you mean "crash"?`},
		{[]string{script, "127.0.0.1:1", "--phase=a 1m 5 with flood"}, `unknown fault "flood": expected one of add-node analyze`},
		{[]string{script, "127.0.0.1:1", "--rate=1", "--for=1m", "--faults=index-build"}, "fault index-build needs a workload with tables"},
		{[]string{script, "127.0.0.1:1", "--rate=1", "--for=1m", "--fault-hook=crash=./a.sh", "--faults=crash,pause"}, "fault pause needs --nodes 3"},
		{[]string{script, "127.0.0.1:1", "--rate=1", "--fault-hook=crash=./a.sh"}, "--faults: 10s is too short for 1 fault: expected --for 15s or more"},
		{[]string{script, "127.0.0.1:1", "--for=1m", "--faults=analyze"}, "--faults needs --rate or --phase"},
		{[]string{"smallbank", "--nodes=3", "--rate=1", "--for=30s", "--faults=crash,pause,clock"}, "30s is too short for 3 faults: expected --for 39s or more"},
		{[]string{script, "127.0.0.1:1", "--phase=a 15s 5 with analyze", "--phase=b 16s 5 with analyze,analyze"}, "phase b: 16s is too short for 2 faults: expected 32s or more, as with --for 1m2s"},
		{[]string{script, "127.0.0.1:1", "--phase=a 10s 5 with analyze"}, "phase a: 10s is too short for 1 fault: expected 20s or more"},
		{[]string{script, "127.0.0.1:1", "--phase=a 10s 5 with"}, "expected faults after with, such as backup,analyze"},
		{[]string{script, "127.0.0.1:1", "--phase=a 1m 5 with analyze", "--faults=analyze"}, "--faults, and phases with faults of their own (analyze)"},
		{[]string{script, "127.0.0.1:1", "--heal-hook=crash=./a.sh"}, "--heal-hook crash: there is no --fault-hook of that name"},
		{[]string{"smallbank", "--nodes=3", "--rate=1", "--for=1m", "--faults=remove-node"}, "expected a remove-node after each add-node"},
		{[]string{scriptFile(t, "b.sql", "\\shell ls"), "127.0.0.1:1"}, `b.sql:1: \shell: a workload does not run programs`},
	} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"load"}, x.args...)...)
		assert.Equal(t, cli.StatusBadInput, status, x.args)
		assert.Contains(t, errs, x.want, x.args)
	}
}

// A breaking server ends the connection in place of the answer to some statements. All others succeed.
type breakingServer struct {
	net.Listener
	breaks  string // the begin of these statements
	times   atomic.Int64
	answers sync.WaitGroup
}

func listenBreaking(t *testing.T, breaks string, times int64) *breakingServer {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &breakingServer{Listener: l, breaks: breaks}
	s.times.Store(times)
	s.answers.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.answers.Go(func() { s.answer(c) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		s.answers.Wait()
	})
	return s
}

func (s *breakingServer) answer(c net.Conn) {
	defer c.Close()
	b := pgproto3.NewBackend(c, c)
	if _, err := b.ReceiveStartupMessage(); err != nil {
		return
	}
	b.Send(&pgproto3.AuthenticationOk{})
	status := byte('I')
	for {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: status})
		if b.Flush() != nil {
			return
		}
		m, err := b.Receive()
		q, ok := m.(*pgproto3.Query)
		if err != nil || !ok || strings.HasPrefix(q.String, s.breaks) && s.times.Add(-1) >= 0 {
			return
		}
		switch {
		case strings.HasPrefix(q.String, "begin"):
			status = 'T'
		case strings.HasPrefix(q.String, "end"):
			status = 'I'
		}
		b.Send(&pgproto3.CommandComplete{CommandTag: []byte("OK")})
	}
}

// A transaction whose connection breaks is retried at another node, unless it may have been committed.
func TestLoadOutlivesNodes(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	script := scriptFile(t, "a.sql", "begin;\nupdate t set n = n + 1;\nend;\n")
	for breaks, unknown := range map[string]int{"update": 0, "end": 3} {
		s := listenBreaking(t, breaks, 3)
		address := fmt.Sprintf("postgres://u@%s/d?sslmode=disable", s.Addr())
		stdout, errs, status := phantom(t, clitest.NoGo, "load", script, address, address, "--rate=50", "--for=1s", "--warmup=0s", "--lag=1", ampleClients, "--level=errors < 50%")
		require.Zero(t, status, stdout+errs)
		if unknown == 0 {
			require.NotContains(t, stdout, "failed:")
		} else {
			require.Contains(t, stdout, fmt.Sprintf("failed: %d x the connection broke, and the outcome is not known", unknown))
		}
	}
}

// Money is conserved while a cluster of three nodes suffers every kind of fault. It takes five minutes:
//
//	PHANTOM_MODE=standard go test -run=LoadWithFaults -v ./harness/cmd/phantom
func TestLoadWithFaults(t *testing.T) {
	if harness.CurrentMode() != harness.ModeStandard {
		t.Skip("only in the standard mode")
	}
	t.Setenv(commandVar, commandPlain) // of the nodes
	out, errs, _ := phantom(t, clitest.NoGo, "load", "smallbank", "--nodes=3", "--rate=30", "--for=290s", "--lag=1",
		"--faults=crash,pause,partition,restart,one-way,large-packets,slow-link,slow-disk,clock,full-disk,index-build,backup,rolling-restart,add-node,remove-node")
	t.Log(out, errs)
	require.Contains(t, out, "holds: money is conserved")
	require.Contains(t, out, "transactions on lists, concurrent with the load, were serializable")
	require.NotContains(t, out, "wrong:")
}
