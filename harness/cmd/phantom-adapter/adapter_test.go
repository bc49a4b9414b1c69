package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// startAdapter runs the adapter with a server of its own until the test ends, and returns its address. The test is skipped if the
// server is not installed, or fails if PHANTOM_SERVERS is set.
func startAdapter(t *testing.T, name string) string {
	data := t.TempDir()
	t.Setenv("PHANTOM_DIR", data)
	t.Setenv("PHANTOM_CACHE_BYTES", fmt.Sprint(64<<20))
	in, closeIn := io.Pipe()
	printed, out := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := run(context.WithoutCancel(t.Context()), name, in, out)
		out.CloseWithError(err)
		done <- err
	}()
	address, err := bufio.NewReader(printed).ReadString('\n')
	if errors.Is(err, errNotInstalled) && os.Getenv("PHANTOM_SERVERS") == "" {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() {
		closeIn.Close()
		require.NoError(t, <-done)
		left, err := os.ReadDir(data)
		require.NoError(t, err)
		require.Empty(t, left, "the server's files are removed")
	})
	return strings.TrimSpace(address)
}

// A testClient returns the last result of a query as text, or its SQLSTATE.
type testClient struct {
	*pgconn.PgConn
	t *testing.T
}

func connect(t *testing.T, address string) testClient {
	conn, err := pgconn.Connect(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close(context.WithoutCancel(t.Context())) })
	return testClient{conn, t}
}

func (c testClient) ask(query string) string {
	results, err := c.Exec(c.t.Context(), query).ReadAll()
	if e := new(pgconn.PgError); errors.As(err, &e) {
		return e.Code
	}
	if !assert.NoError(c.t, err, query) || len(results) == 0 {
		return ""
	}
	var rows []string
	for _, values := range results[len(results)-1].Rows {
		var texts []string
		for _, v := range values {
			if v == nil {
				v = []byte("NULL")
			}
			texts = append(texts, string(v))
		}
		rows = append(rows, strings.Join(texts, ","))
	}
	return strings.Join(rows, " ")
}

// expect runs queries, each followed by its result.
func (c testClient) expect(pairs ...string) {
	c.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		require.Equal(c.t, pairs[i+1], c.ask(pairs[i]), pairs[i])
	}
}

// All systems answer the statements of YCSB as PostgreSQL does.
func TestSystems(t *testing.T) {
	for name := range systems {
		t.Run(name, func(t *testing.T) {
			address := startAdapter(t, name)
			c := connect(t, address+" default_transaction_isolation=serializable")
			require.Contains(t, strings.ToLower(c.ask("select version()")), name+" ")
			c.expect("show fsync", "on", "show copies", "1", "show default_transaction_isolation", "serializable", "show work_mem", undefinedObject)
			c.expect("create table t (k text primary key, a text, b text); create table t2 (k text primary key); insert into t2 values ('k1')", "")
			testCopy(t, c)
			c.expect(
				"select * from t where k = 'k0007'", "k0007,7,NULL",
				"select * from t where k = 'missing'", "",
				"update t set b = 'it''s; \\' where k = 'k0007'; select b, a from t where k = 'k0007'", `it's; \,7`,
				"update t set b = 'x' where k = 'missing'; select * from t where k = 'missing'", "",
				"insert into t values ('k0007', 'x', 'y')", uniqueViolation,
				"insert into t values ('k0007', 'x', 'y') on conflict (k) do nothing; select a from t where k = 'k0007'", "7",
				"insert into t (a, k) values ('', 'k0007x') on conflict (k) do nothing", "",
				"select k, a from t where k >= 'k0007' order by k limit 3", "k0007,7 k0007x, k0008,8",
				"select k from t where k >= 'k1199' order by k limit 5", "k1199",
				"select k from t limit 0", "",
				"delete from t where k = 'k0007x'; select count(*) as n from t", "1200",
			)
			testConcurrentUpdates(t, address)
			const comment = "select obj_description('t'::regclass, 'pg_class')"
			c.expect(comment, "", "comment on table t is 'it''s'; "+comment, "it's", "select obj_description('u'::regclass, 'pg_class')", undefinedTable)
			c.expect("drop table t; drop table if exists t; create table t (k text primary key); select count(*) from t", "0", "select * from t2 limit 5", "k1")
			if name == "mariadb" {
				c.expect("show shared_buffers", "64MB")
				testTransactions(t, address)
			} else {
				testKeyValueLimits(c)
			}
		})
	}
}

// testCopy fills table t. After an interrupted COPY it must look empty, or a workload would run on a part of its rows.
func testCopy(t *testing.T, c testClient) {
	var rows strings.Builder
	for i := range 1200 {
		fmt.Fprintf(&rows, "k%04d\t%d\t\\N\n", i, i)
	}
	for _, ending := range []io.Reader{iotest.ErrReader(errors.New("interrupted")), strings.NewReader("too\tfew\n"), strings.NewReader("k\ta\\tb\tc\n")} {
		_, err := c.CopyFrom(t.Context(), io.MultiReader(strings.NewReader(rows.String()), ending), "copy t from stdin")
		require.Error(t, err)
		c.expect("select * from t limit 1", "")
	}
	_, err := c.CopyFrom(t.Context(), strings.NewReader(rows.String()), "copy t from stdin")
	require.NoError(t, err)
}

// testConcurrentUpdates has two clients update different columns of a row. Neither may undo the other's write.
func testConcurrentUpdates(t *testing.T, address string) {
	var clients sync.WaitGroup
	for _, column := range []string{"a", "b"} {
		c := connect(t, address)
		clients.Go(func() {
			for i := range 50 {
				query := fmt.Sprintf("update t set %[1]s = '%d' where k = 'k0001'; select %[1]s from t where k = 'k0001'", column, i)
				assert.Equal(t, fmt.Sprint(i), c.ask(query))
			}
		})
	}
	clients.Wait()
}

func testKeyValueLimits(c testClient) {
	c.expect(
		"create table n (k int primary key, v int)", "",
		"create table n (k int primary key)", duplicateTable,
		"select * from missing limit 1", undefinedTable,
		"drop table missing", undefinedTable,
		"select w from n where k = 1", undefinedColumn,
		"insert into n (v) values (1)", notNullViolation,
	)
	for _, query := range []string{
		"begin", "select 1", "select * from n", "select * from n where v = 1", "select * from n where k >= 1 order by k limit 1", "update n set v = v + 1 where k = 1",
		"update n set k = 2 where k = 1", "update n set v = null where k = 1", "update n set v = 1", "delete from n where k = 1 or k = 2",
		"select * from n where k = null", "select * from n limit -1", "create table keyless (v int)", `create table "n/1" (k int primary key)`,
	} {
		c.expect(query, featureNotSupported)
	}
}

func testTransactions(t *testing.T, address string) {
	a := connect(t, address+" default_transaction_isolation='repeatable read'")
	b := connect(t, address+" default_transaction_isolation='read committed'")
	b.expect("show default_transaction_isolation", "read committed", "create table n (k int primary key, v int, at timestamptz)", "")
	_, err := b.CopyFrom(t.Context(), strings.NewReader("1\t10\t2026-01-01 00:00:00+00\n"), "copy n from stdin")
	require.NoError(t, err)
	b.expect("begin; update n set v = v + 1 where k = 1 returning v - 1 as old", "10", "end", "")

	// A failed transaction does not commit its earlier writes.
	b.expect("begin; update n set v = 0; insert into n values (1, 1, null)", uniqueViolation, "select 1", inFailedTransaction)
	require.Equal(t, byte('E'), b.TxStatus())
	b.expect("commit; select v from n", "11")

	// Repeatable read forbids lost updates, or says that it does not.
	if a.ask("show default_transaction_isolation") == "repeatable read" {
		a.expect("begin; select v from n", "11")
		require.Equal(t, byte('T'), a.TxStatus())
		b.expect("update n set v = 12", "")
		a.expect("update n set v = 13", serializationFailure, "rollback", "")
	}

	// A client whose connection to the server breaks loses its own, and so cannot take a commit for failed.
	b.expect("kill "+a.ask("select connection_id()"), "")
	a.expect("commit", connectionFailure)
	require.True(t, a.IsClosed())
}

func TestTranslate(t *testing.T) {
	for query, want := range map[string]string{
		"create table t (text text, at timestamptz) -- text":           "create table t (text varbinary(1000), at datetime(6))",
		"select count(*), 'on conflict;' /* ; */ from t":               "select count(*), 'on conflict;' from t",
		"insert into t values (1) on conflict (k) do nothing":          "insert into t values (1) on duplicate key update k = k",
		"insert into t values (1) on conflict (k) do update set v=1":   "expected ON CONFLICT (key) DO NOTHING",
		"update t set v = (select 1 where true) where k=1 returning v": "update t set v = (select 1 where true) where k=1; select v from t where k=1 for update",
		"update t set a = 1, v = 2 where v = 1 returning v":            "changes v, which its WHERE clause uses",
		"update t set v = 1 returning v":                               "needs a transaction and a WHERE clause",
	} {
		statements, err := splitStatements(query + ";")
		require.NoError(t, err)
		require.Len(t, statements, 1)
		if texts, err := translate(statements[0], true); err != nil {
			assert.ErrorContains(t, err, want)
		} else {
			assert.Equal(t, want, strings.Join(texts, "; "))
		}
	}
	statements, _ := splitStatements("update t set v = 1 where k = 1 returning v")
	_, err := translate(statements[0], false)
	require.ErrorContains(t, err, "needs a transaction")
	for _, query := range []string{"select 'a''", "select /* a"} {
		_, err := splitStatements(query)
		require.ErrorContains(t, err, "unterminated")
	}
}

func TestGuaranteesOfMariaDB(t *testing.T) {
	variables := map[string]string{"version": "10.11.1-MariaDB", "innodb_flush_log_at_trx_commit": "2", "innodb_buffer_pool_size": "134217728", "wsrep_on": "ON"}
	require.Equal(t, serverInfo{version: "MariaDB 10.11.1", fsync: "off", cache: "128MB"}, mariaDBInfo(variables))

	for _, c := range []struct{ flush, logBin, syncBinlog, want string }{
		{"1", "OFF", "0", "on"}, {"1", "ON", "1", "on"}, {"1", "ON", "0", "off"}, {"1", "ON", "100", "off"}, {"3", "ON", "0", "on"},
	} {
		variables = map[string]string{"innodb_flush_log_at_trx_commit": c.flush, "log_bin": c.logBin, "sync_binlog": c.syncBinlog}
		require.Equal(t, c.want, mariaDBInfo(variables).fsync, variables)
	}
}

func TestForeignValueIsNoRecord(t *testing.T) {
	_, err := decodeRecord([]byte("hello"))
	require.Error(t, err)
}

func TestBadArguments(t *testing.T) {
	t.Setenv("PATH", "")
	for server, want := range map[string]string{
		"oracle": "expected one of etcd, mariadb, redis", "mariadb://me:secret@127.0.0.1": "expected an address such as",
		"redis://me:secret@127.0.0.1:port": "expected an address such as", "etcd": "Debian: etcd-server",
	} {
		err := run(t.Context(), server, strings.NewReader(""), io.Discard)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "secret")
	}
}
