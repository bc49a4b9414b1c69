package loadrun

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/listhistory"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
)

// A client never repeats work that may be committed, and checks allow for the writes of a script that has failed after a commit.
func TestCommittedWorkIsNotRetried(t *testing.T) {
	const acknowledged, failed, possible = "acknowledged", "failed", "possible"
	for _, x := range []struct{ script, code, received, outcome string }{
		{`select fail;`, "", "select fail; select fail", acknowledged},
		{`/* tag */ select count(*) from fail;`, "", "/* tag */ select count(*) from fail; /* tag */ select count(*) from fail", acknowledged},
		{`select a; begin; fail; commit;`, "", "select a; begin; fail; select a; begin; fail; commit", acknowledged},
		{`insert; select fail;`, "", "insert; select fail", possible},
		{`begin \; fail \; commit;`, "", "begin; fail", possible},
		{`begin; /* fail */ commit;`, "", "begin; /* fail */ commit", possible},
		{`select fail(1);`, "", "select fail(1)", possible},
		{`select * from "fail" (1);`, "", `select * from "fail" (1)`, possible},
		{`select a into fail;`, "", "select a into fail", possible},

		{`begin \; a; fail; commit;`, "40001", "begin; a; fail; ROLLBACK; begin; a; fail; commit", acknowledged},
		{`begin \; fail \; commit;`, "40001", "begin; fail; ROLLBACK; begin; fail; commit", acknowledged},
		{`begin; a; commit; begin; fail; commit;`, "40001", "begin; a; commit; begin; fail; ROLLBACK; begin; fail; commit", acknowledged},
		{"\\repeat n 2\ninsert :n;\nfail :n;\n\\endrepeat", "40001", "insert 1; fail 1; fail 1; insert 2; fail 2", acknowledged},
		{`begin \; a \; commit \; fail;`, "40001", "begin; a; commit; fail", possible},
		{`insert; fail;`, "57P03", "insert; fail", possible},
		{`insert; fail;`, "23505", "insert; fail", possible},
		{`insert \gset`, "", "insert", possible},
		{`begin; insert; fail; commit;`, "23505", "begin; insert; fail; ROLLBACK", failed},
	} {
		script, err := pgbench.Parse("s", x.script)
		require.NoError(t, err)
		server := &pgmock.FailOnceServer{Code: x.code}
		p := Config{Source: source.Source{Scripts: []*pgbench.Script{script}}, Clients: 1, ClientRules: ClientRules{MaxTries: 3, Timeout: time.Minute}}
		require.NoError(t, p.Nodes.Add(server.Listen(t)))
		clients := New(p, dbserver.Info{}).pool
		require.NoError(t, clients.connect(t.Context(), nil))
		err = clients.runAndCount(t.Context(), 0, 0)
		clients.close()

		outcome := possible
		if n := &clients.counts[0]; n.acknowledged.Load() == 1 {
			outcome = acknowledged
		} else if n.failed.Load() == 1 {
			outcome = failed
		}
		assert.Equal(t, x.outcome, outcome, "%s: %v", x.script, err)
		assert.Equal(t, x.received, server.Statements(), x.script)
	}
}

// A cancelWriter cancels a context when it is written to.
type cancelWriter context.CancelFunc

func (cancel cancelWriter) Write(b []byte) (int, error) {
	cancel()
	return len(b), nil
}

// A timeout between two statements must end the transaction. Otherwise the next COMMIT on the connection commits writes that were
// counted as failed, and checks blame the server.
func TestTimeoutBetweenStatementsEndsTransaction(t *testing.T) {
	history := func(statements ...string) func(*pgconn.PgConn) error {
		return func(conn *pgconn.PgConn) error {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, err := listhistory.Do(ctx, conn, statements, func(int, string) { cancel() })
			return err
		}
	}
	script, err := pgbench.Parse("s", "begin;\na;\n\\set n debug(1)\nb;\ncommit;")
	require.NoError(t, err)
	for name, run := range map[string]func(*pgconn.PgConn) error{
		"history, before a statement": history("a", "select row", "b"),
		"history, before the commit":  history("a", "select row"),
		"script": func(conn *pgconn.PgConn) error {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			c := pgbench.NewClients(1, pgbench.Options{Protocol: pgbench.Simple, Debug: cancelWriter(cancel)})[0]
			c.Connect(conn)
			return c.Run(ctx, script)
		},
	} {
		conn, err := pgconn.Connect(t.Context(), new(pgmock.FailOnceServer).Listen(t))
		require.NoError(t, err)
		assert.ErrorIs(t, run(conn), context.Canceled, name)
		assert.True(t, conn.IsClosed() || conn.TxStatus() == 'I', "%s: the transaction is still open", name)
		_ = conn.Close(t.Context())
	}
}
