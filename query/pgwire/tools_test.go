package pgwire_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// No command of psql that lists or describes objects fails.
func TestPsqlListsAllKinds(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	script := `create table t (a serial primary key); create view v as select a from t;
		create function f(varchar) returns int language sql as 'select 1';
		comment on database shop is 'what is sold';
		\sf f(varchar(10))
		\sv v
		\d+ t
		\dd
		\ddp
		\drds
		\dX
		\z
	`
	const kinds = "d da dA dAc dAf dAo dAp db dc dconfig dC dD dE des det deu dew df dF dFd dFp dFt dg di dl dL dm dn do dO dP dPi dPn dRp dRs ds dt dT du dv dx dy l"
	for command := range strings.FieldsSeq(kinds) {
		script += `\` + command + "\n\\" + command + "+\n"
	}
	out, errs, err := s.program(t, script, "psql", "-XqA")
	require.NoError(t, err, errs)
	require.Empty(t, errs)
	for _, part := range []string{"FUNCTION public.f(character varying)", "|what is sold\n", "asciiword|english_stem", "language plpgsql"} {
		require.Contains(t, out, part)
	}
}

// A session sees the addresses, the encryption and the limit of its connection.
func TestConnectionIsDescribed(t *testing.T) {
	t.Parallel()
	server, client := certificate(t)
	s := serve(t, boot(t), pgwire.Options{TLS: server, MaxConnections: 7})
	config, err := pgx.ParseConfig(s.address(""))
	require.NoError(t, err)
	describe := func() (text string) {
		t.Helper()
		c, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		defer func() { require.NoError(t, c.Close(t.Context())) }()
		require.NoError(t, c.QueryRow(t.Context(), `select concat_ws(' ', inet_server_addr(), inet_client_addr(), current_setting('max_connections'), ssl, version, encrypted)
			from pg_stat_ssl join pg_stat_gssapi using (pid) where pid = pg_backend_pid()`).Scan(&text))
		return text
	}
	config.TLSConfig = nil
	require.Equal(t, "127.0.0.1 127.0.0.1 7 f f", describe())
	config.TLSConfig = client
	require.Equal(t, "127.0.0.1 127.0.0.1 7 t TLSv1.3 f", describe())
}

// pg_blocking_pids names the holder of the advisory lock for which a session waits.
func TestBlockingSessions(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	ctx, holder, waiter := t.Context(), s.connect(t, ""), s.connect(t, "")
	blockers := func(c *pgx.Conn) (list []uint32) {
		t.Helper()
		require.NoError(t, holder.QueryRow(ctx, "select pg_blocking_pids($1)", c.PgConn().PID()).Scan(&list))
		return list
	}
	_, err := holder.Exec(ctx, "select pg_advisory_lock(1)")
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() {
		_, err := waiter.Exec(ctx, "select pg_advisory_lock_shared(1)")
		done <- err
	}()
	require.Eventually(t, func() bool { return len(blockers(waiter)) > 0 }, 10*time.Second, 5*time.Millisecond)
	require.Equal(t, []uint32{holder.PgConn().PID()}, blockers(waiter))
	require.Empty(t, blockers(holder))
	_, err = holder.Exec(ctx, "select pg_advisory_unlock(1)")
	require.NoError(t, err)
	require.NoError(t, <-done)
}
