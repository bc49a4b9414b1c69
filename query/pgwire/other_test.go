package pgwire_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	_ "github.com/jackc/pgx/v5/stdlib" // as "pgx"
	_ "github.com/lib/pq"              // as "postgres"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// Both drivers of database/sql work, and accept the same values.
func TestDatabaseSQL(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	for _, name := range []string{"pgx", "postgres"} {
		db, err := sql.Open(name, s.address(""))
		require.NoError(t, err)
		defer db.Close()
		ctx := t.Context()
		_, err = db.ExecContext(ctx, "create table t (a int primary key, b text, c numeric, d timestamptz, e bool, f bytea, g float8)")
		require.NoError(t, err)
		tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable})
		require.NoError(t, err)
		put, err := tx.PrepareContext(ctx, "insert into t values ($1, $2, $3, $4, $5, $6, $7)")
		require.NoError(t, err)
		at := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
		for i := range 3 {
			r, err := put.ExecContext(ctx, i, "ä", "1.50", at, true, []byte{0, 0xff}, 0.1)
			require.NoError(t, err)
			n, err := r.RowsAffected()
			require.NoError(t, err)
			require.EqualValues(t, 1, n)
		}
		require.NoError(t, put.Close())
		require.NoError(t, tx.Commit())
		var (
			b, c string
			d    time.Time
			e    bool
			f    []byte
			g    float64
		)
		require.NoError(t, db.QueryRowContext(ctx, "select b, c, d, e, f, g from t where a = $1", 2).Scan(&b, &c, &d, &e, &f, &g))
		require.Equal(t, []any{"ä", "1.50", true, []byte{0, 0xff}, 0.1}, []any{b, c, e, f, g})
		require.True(t, d.Equal(at), d)
		_, err = db.ExecContext(ctx, "drop table t")
		require.NoError(t, err)
	}
	db, err := sql.Open("postgres", s.address(""))
	require.NoError(t, err)
	defer db.Close()
	_, err = db.Exec("create table t (a int, b text)")
	require.NoError(t, err)
	tx, err := db.Begin()
	require.NoError(t, err)
	load, err := tx.Prepare(`copy t (a, b) from stdin`)
	require.NoError(t, err)
	_, err = load.Exec(1, "x\ty")
	require.NoError(t, err)
	_, err = load.Exec()
	require.NoError(t, err)
	require.NoError(t, load.Close())
	require.NoError(t, tx.Commit())
	var text string
	require.NoError(t, db.QueryRow("select b from t").Scan(&text))
	require.Equal(t, "x\ty", text)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended, observer := make(chan error, 1), s.connect(t, "")
	go func() {
		_, err := db.ExecContext(ctx, "with n (i) as (values "+strings.Repeat("(1),", 60)+" (0)) select count(*) from n a, n b, n c, n d, n e, n f, n g, n h")
		ended <- err
	}()
	require.Eventually(t, func() bool {
		return count(t, observer, "select count(*) from pg_stat_activity where state = 'active' and query like 'with n%'") == 1
	}, time.Minute, time.Millisecond)
	cancel()
	require.ErrorContains(t, <-ended, "canceling statement")
	require.Positive(t, s.Stats().Canceled)
}

// A connection pool works with many concurrent users: each gets the results of its own statements.
func TestPool(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{MaxConnections: 8})
	pool, err := pgxpool.New(t.Context(), s.address("&pool_max_conns=8"))
	require.NoError(t, err)
	defer pool.Close()
	var work sync.WaitGroup
	errs := make([]error, 32)
	for i := range errs {
		work.Go(func() {
			for j := range 50 {
				var n, length int
				want := i*j%97 + 1
				err := pool.QueryRow(t.Context(), "select $1::int, length($2::text)", i*1000+j, strings.Repeat("x", want*100)).Scan(&n, &length)
				if err == nil && (n != i*1000+j || length != want*100) {
					err = errors.New("the answer is another one's")
				}
				errs[i] = errors.Join(errs[i], err)
			}
		})
	}
	work.Wait()
	require.NoError(t, errors.Join(errs...))
}

const nodeScript = `
const { Client } = require('pg');
(async () => {
  const c = new Client({ connectionString: process.argv[1] });
  await c.connect();
  await c.query('create table t (a int primary key, b text, c bigint, d timestamptz, e boolean)');
  await c.query('insert into t values ($1, $2, $3, $4, $5)', [1, 'ä', '9007199254740993', new Date(0), true]);
  const r = await c.query({ name: 'q', text: 'select * from t where a = $1', values: [1] });
  console.log(JSON.stringify(r.rows[0]), r.command, r.rowCount);
  await c.query('select nix').catch(e => console.log(e.code, e.position));
  await c.end();
})().catch(e => { console.error(e); process.exit(1); });
`

func TestNode(t *testing.T) {
	t.Parallel()
	run := func(args ...string) (string, error) {
		c := exec.CommandContext(t.Context(), "node", args...)
		if out, err := exec.CommandContext(t.Context(), "npm", "root", "-g").Output(); err == nil {
			c.Env = append(os.Environ(), "NODE_PATH="+os.Getenv("NODE_PATH")+string(os.PathListSeparator)+strings.TrimSpace(string(out)))
		}
		out, err := c.CombinedOutput()
		return string(out), err
	}
	if _, err := run("-e", "require('pg')"); err != nil {
		t.Skip("there is no node with the module pg: its driver is not tested")
	}
	s := serve(t, boot(t), pgwire.Options{})
	out, err := run("-e", nodeScript, s.address(""))
	require.NoError(t, err, out)
	require.Equal(t, `{"a":1,"b":"ä","c":"9007199254740993","d":"1970-01-01T00:00:00.000Z","e":true} SELECT 1`+"\n42703 8\n", out)
}
