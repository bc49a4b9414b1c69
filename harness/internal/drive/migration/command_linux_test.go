package migration

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// The tool finds the source in a file, and its driver ignores PGOPTIONS and PGGEQO, as Prisma's and JDBC do.
func TestAddressInAFileDoesNotReachTheSource(t *testing.T) {
	slowtest.Mark(t)
	ctx := t.Context()
	source, err := sqladdress.Parse(postgres.Need(t).Address())
	require.NoError(t, err)
	conn, err := sqladdress.Connect(ctx, source)
	require.NoError(t, err)
	defer conn.Close(ctx)
	require.NoError(t, conn.Exec(ctx, "create database copied").Close())
	copied := source.Copy()
	copied.Database = "copied"
	// The server has only a Unix socket. A proxy gives it a TCP port, as a pooler would.
	pooler, err := new(Command).startProxy(ctx, source, func(_ context.Context, _ *pgconn.PgConn, _ Step, run func() error) error { return run() })
	require.NoError(t, err)
	defer pooler.stop()
	url := pooler.address.expand("{url}")
	tree{"socket": fmt.Sprintf("host=%s user=postgres", source.Host), "tcp": url, ".env": "DIRECT_URL=postgres://alias/shop"}.enter(t)

	const psql = "env -u PGOPTIONS -u PGGEQO psql -Xc 'create table t ()' "
	apply := func(line string, allowed ...string) (isChanged bool, err error) {
		c := &Command{Line: line, Variables: []string{"URL"}, Withheld: []*pgconn.Config{source}, Allowed: allowed, Show: func(string) {}}
		require.NoError(t, c.Check())
		err = c.Apply(ctx, copied, intrude)
		_, missing := sqlrows.Query(ctx, conn, "drop table t")
		return missing == nil, err
	}
	for line, want := range map[string]string{
		psql + `"$(cat tcp)"`:                              "refused a connection to " + net.JoinHostPort(proxyHost, pooler.address.port) + ": if that is your database",
		psql + `"$(cat socket)"`:                           ".s.PGSQL.5432, which may be your database",
		psql + `"$(cat socket)"; psql $URL -Xc 'select 1'`: ".s.PGSQL.5432, which may be your database",
		psql + `"${DIRECT_URL:-$(cut -d = -f 2- ./.env)}"`: "add --migrate-env DIRECT_URL",
	} {
		isChanged, err := apply(line)
		require.False(t, isChanged, line)
		require.ErrorContains(t, err, want, line)
	}
	isChanged, err := apply(psql + `"$(cat tcp)"; psql $URL -Xc 'select 1'`)
	require.NoError(t, err, "a tool may do without another service")
	require.False(t, isChanged)
	isChanged, err = apply(psql+`"$(cat tcp)" && psql $URL -Xc 'select 1'`, pooler.address.port)
	require.NoError(t, err)
	require.True(t, isChanged, "the user has allowed the port")

	require.NoError(t, os.WriteFile(".env", []byte("DIRECT_URL="+url), 0o600))
	isChanged, err = apply(". ./.env; " + psql + `"$DIRECT_URL"; psql $URL -Xc 'select 1'`)
	require.ErrorContains(t, err, "may be your database (DIRECT_URL has that port)")
	require.False(t, isChanged)
}

// Another account that has read the password in the list of processes does not reach the copy.
func TestProxyAdmitsOnlyItsOwnAccount(t *testing.T) {
	slowtest.Mark(t)
	if os.Geteuid() != 0 {
		t.Skip("only root can act as another account")
	}
	copied, err := sqladdress.Parse(postgres.Need(t).Address())
	require.NoError(t, err)
	const psql = "setpriv --reuid=65534 psql -Xc 'select 1' "
	for _, c := range []struct {
		line                     string
		isUnconfined, isAdmitted bool
	}{{psql + "{url}", false, false}, {psql + "{url}", true, false}, {psql + "$URL", false, false}, {psql + "$URL", true, true}} {
		err := (&Command{Line: c.line, Variables: []string{"URL"}, IsUnconfined: c.isUnconfined, Show: func(line string) { t.Log(line) }}).Apply(t.Context(), copied, intrude)
		if c.isAdmitted {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, "another account has the password", "%+v", c)
		}
	}
}
