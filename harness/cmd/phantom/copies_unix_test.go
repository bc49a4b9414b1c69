//go:build unix

package main

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A copy of PhantomDB keeps the policies, and admits no role that its source refuses: also as a twin, after a restart and after a restore.
func TestCopiesOfPhantomDBAreClosed(t *testing.T) {
	slowtest.Mark(t)
	ctx := t.Context()
	at, _ := serving(t)
	address := "postgres://phantom@" + at["sql"]
	answerOf(t, at["sql"]+"/phantom", "create user guest; create role staff; create user app in role staff")
	answerOf(t, at["sql"]+"/phantom", "create database shop")
	answerOf(t, at["sql"]+"/phantom", "revoke connect on database shop from public")
	answerOf(t, at["sql"]+"/shop", `create table cards as select generate_series(1, 9) id; grant select on cards to public;
		alter table cards enable row level security; create policy own on cards to staff using (id < 3)`)
	source, err := dbcopy.Inspect(ctx, address+"/shop", "test")
	require.NoError(t, err)
	check := func(c dbcopy.Copy, refusals map[string]string) {
		t.Helper()
		require.NoError(t, sqladdress.With(ctx, c.Config(), func(conn *pgconn.PgConn) error {
			require.NoError(t, conn.Exec(ctx, "set role app").Close())
			count, err := sqlrows.Text(ctx, conn, "select count(*) from cards")
			require.Equal(t, "2", count)
			return err
		}))
		for user, code := range refusals {
			config := c.Config()
			config.User, config.Password = user, ""
			require.ErrorContains(t, dbcopy.Execute(ctx, config), code, user)
		}
	}
	open := func(o dbcopy.Options) dbcopy.Copy {
		o.Note, o.Node = t.Logf, testbed.NodeSettings{"--memory": "256MiB"}
		c, err := dbcopy.Open(ctx, source, o)
		require.NoError(t, err)
		return c
	}

	scratch, needPasswords := open(dbcopy.Options{}), map[string]string{"phantom": "28P01", "app": "28P01", "anybody": "28P01"}
	defer func() { require.NoError(t, scratch.Close(ctx)) }()
	check(scratch, needPasswords)
	twin, err := scratch.Twin(ctx)
	require.NoError(t, err)
	defer func() { require.NoError(t, twin.Close(ctx)) }()
	require.NotEqual(t, scratch.Config().Password, twin.Config().Password)
	require.NoError(t, twin.Configure(ctx, map[string]string{"GOGC": "200"}, true))
	check(twin, needPasswords)

	disposable := open(dbcopy.Options{IsDisposable: true})
	defer func() { require.NoError(t, disposable.Close(ctx)) }()
	check(disposable, map[string]string{"guest": "42501"})
	require.NoError(t, disposable.Save(ctx))
	require.NoError(t, disposable.Restore(ctx))
	check(disposable, map[string]string{"guest": "42501"})
}
