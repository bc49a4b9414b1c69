package workload_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// interruptible fails at the place that the variable stop names: in [setup], in the rows of the second table, or in [finish].
const interruptible = `
[setup]
create table NAME_a (id int primary key, n int);
\set x 1 / (:stop - 1)
create table NAME_b (id int primary key, n int);
[rows NAME_a 3]
:i | 0
[rows NAME_b 3]
\set x 1 / (:stop - :i * 10)
:i | 0
[finish]
create index NAME_an on NAME_a (n);
\set x 1 / (:stop - 2)
create index NAME_bn on NAME_b (n);
[script s]
select 1;
`

func newFiller(t *testing.T, conn *pgconn.PgConn, name string, stop int) *workload.Filler {
	w, err := workload.Parse(name+workload.Ending, strings.ReplaceAll(interruptible, "NAME", name))
	require.NoError(t, err)
	client := pgbench.NewClients(1, pgbench.Options{Variables: map[string]string{"stop": fmt.Sprint(stop)}})[0]
	client.Connect(conn)
	return &workload.Filler{Workload: w, Conn: conn, Client: client, Scale: 1}
}

func TestFillRepeatsAnAbortedCopy(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	ctx, conn := t.Context(), connect(t)
	require.Error(t, newFiller(t, conn, "shop", 20).Fill(ctx), "it leaves the second table empty")
	query(t, conn, `create sequence tries;
		create function abort() returns trigger language plpgsql as $$ begin if nextval('tries') <= 5 then raise serialization_failure; end if; return null; end $$;
		create trigger abort after insert on shop_b execute function abort()`)
	require.ErrorContains(t, newFiller(t, conn, "shop", 0).Fill(ctx), "40001", "three tries")
	require.NoError(t, newFiller(t, conn, "shop", 0).Fill(ctx), "the sixth try")
	require.Len(t, query(t, conn, "select from shop_b"), 3)
}

func TestFillResumesAndDropLeavesNothing(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	ctx, conn := t.Context(), connect(t)
	const tables = "select tablename from pg_tables where schemaname = 'public'"
	for _, stop := range []int{1, 1, 20, 2, 2} {
		require.ErrorContains(t, newFiller(t, conn, "shop", stop).Fill(ctx), "division by zero", stop)
	}
	shop, other := newFiller(t, conn, "shop", 0), newFiller(t, conn, "other", 1)
	require.NoError(t, shop.Fill(ctx))
	require.Len(t, query(t, conn, "select id from shop_a union all select id from shop_b"), 6)
	require.Len(t, query(t, conn, "select from pg_indexes where indexname in ('shop_an', 'shop_bn')"), 2)

	require.Error(t, other.Fill(ctx))
	require.NoError(t, shop.Drop(ctx))
	require.Len(t, query(t, conn, tables), 2, "the other workload and its bookkeeping")
	require.NoError(t, other.Drop(ctx))
	require.Empty(t, query(t, conn, tables))

	// The user's table is not filled, changed or dropped, whatever the bookkeeping says.
	requireSpared := func(f *workload.Filler) {
		t.Helper()
		query(t, conn, "drop table if exists shop_b; create table shop_b (id int, n int); insert into shop_b values (7)")
		require.ErrorIs(t, f.Fill(ctx), sqlmark.ErrForeign)
		require.ErrorContains(t, f.Drop(ctx), "table shop_b already exists")
		require.Len(t, query(t, conn, tables), 1)
		require.Len(t, query(t, conn, "select from shop_b"), 1)
		query(t, conn, "drop table shop_b")
	}
	requireSpared(shop)
	require.NoError(t, shop.Fill(ctx))
	query(t, conn, "drop table shop_b")
	require.ErrorContains(t, shop.Fill(ctx), "shop_b of shop is missing")
	migrated := *shop
	migrated.WasChecked = true
	require.NoError(t, migrated.Fill(ctx))
	requireSpared(shop)
	require.Error(t, newFiller(t, conn, "shop", 1).Fill(ctx))
	requireSpared(shop)
	parse := func(text string) *workload.Filler {
		f := newFiller(t, conn, "shop", 0)
		w, err := workload.Parse("shop.load", text+"\n[rows shop_b 1]\n:i | 0\n[script s]\nselect 1;")
		require.NoError(t, err)
		f.Workload = w
		return f
	}
	replacing := parse("[setup]\ndrop table if exists shop_b;\ncreate table if not exists shop_b (id int, n int);\n[finish]\ncomment on table shop_b is 'mine';")
	requireSpared(replacing)
	for range 2 { // also after the user has dropped the tables by hand
		require.NoError(t, replacing.Fill(ctx))
		require.Len(t, query(t, conn, "select from shop_b where obj_description(tableoid, 'pg_class') = e'mine\\nmade by phantom load shop'"), 1)
		query(t, conn, "drop table shop_b")
	}
	require.NoError(t, replacing.Drop(ctx))
	query(t, conn, "create table shop_b (id int, n int)")
	require.NoError(t, parse("").Fill(ctx))
	require.ErrorIs(t, parse("").Drop(ctx), sqlmark.ErrForeign, "a table that the workload has only filled")
}
