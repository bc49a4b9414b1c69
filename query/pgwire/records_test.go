package pgwire_test

import (
	"bytes"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A driver finds composite types and the row types of tables in the catalog, and sends and receives their values in both formats.
func TestRecords(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	_, err := c.Exec(ctx, `create type mood as enum ('sad', 'ok'); create type item as (n int, code char(2), m mood);
		create table t (id int primary key, one item, many item[])`)
	require.NoError(t, err)
	_, err = c.Exec(ctx, "insert into t values (1, $1, array[row($2, $3, $4)]::item[])", "(1,a,ok)", 2, "b", "sad")
	require.NoError(t, err)
	types, err := c.LoadTypes(ctx, []string{"mood", "item", "_item", "t"})
	require.NoError(t, err)
	c.TypeMap().RegisterTypes(types)
	type item struct {
		N       int32
		Code, M string
	}
	_, err = c.Exec(ctx, "insert into t values (2, $1, $2)", item{1, "a", "ok"}, []item{{2, "b", "sad"}})
	require.NoError(t, err)
	_, err = c.Exec(ctx, "insert into t values (3, $1)", item{1, "long", "ok"})
	require.ErrorContains(t, err, "value too long")

	for _, format := range []string{"", "binary"} {
		var out bytes.Buffer
		_, err = c.PgConn().CopyTo(ctx, &out, "copy t to stdout "+format)
		require.NoError(t, err)
		_, err = c.Exec(ctx, "delete from t")
		require.NoError(t, err)
		_, err = c.PgConn().CopyFrom(ctx, &out, "copy t from stdin "+format)
		require.NoError(t, err)
		var whole struct {
			ID   int32
			One  item
			Many []item
		}
		var anonymous any
		row := c.QueryRow(ctx, "select t, row(count(*) over (), null) from t where one = $1::item order by id", pgx.QueryResultFormats{pgx.BinaryFormatCode}, item{1, "a", "ok"})
		require.NoError(t, row.Scan(&whole, &anonymous))
		require.Equal(t, []any{item{1, "a ", "ok"}, []item{{2, "b ", "sad"}}, []any{int64(2), nil}}, []any{whole.One, whole.Many, anonymous})
	}

	const three, integer = "\x00\x00\x00\x03", "\x00\x00\x00\x17"
	for data, want := range map[string]string{
		"\x00":                                   "incorrect binary data format",
		"\x00\x00\x00\x02":                       "wrong number of columns",
		three + integer + "\x00\x00\x00\x04\x01": "incorrect binary data format",
		three + "\x00\x00\x00\x19\x00\x00\x00\x01a": "instead of expected",
	} {
		_, err = c.PgConn().ExecParams(ctx, "select $1::item", [][]byte{[]byte(data)}, nil, []int16{pgx.BinaryFormatCode}, nil).Close()
		require.ErrorContains(t, err, want)
	}

	_, err = c.Exec(ctx, "select row($1), $1::int", 1)
	require.ErrorContains(t, err, "could not determine data type of parameter $1")

	var text string
	_, err = c.Exec(ctx, "set timezone = 'Asia/Tokyo'; set intervalstyle = 'iso_8601'")
	require.NoError(t, err)
	require.NoError(t, c.QueryRow(ctx, "select row('2020-01-01 00:00Z'::timestamptz, interval '1 day')", pgx.QueryResultFormats{pgx.TextFormatCode}).Scan(&text))
	require.Equal(t, `("2020-01-01 09:00:00+09",P1D)`, text)
}

// What PostgreSQL can do with records and PhantomDB cannot is refused as such.
func TestRecordsRefused(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	_, err := c.Exec(ctx, `create type mood as enum ('sad'); create domain positive as int check (value > 0);
		create type item as (m mood); create type counted as (n positive); create table t (one item)`)
	require.NoError(t, err)
	for _, sql := range []string{
		"create table u (r t)", "create table u as select t from t", "create type u as (r t)", "create table u (c counted)",
		"create table u (s text default (null::t)::text)", "create index on t (one)", "select '{(0)}'::counted[]",
		"alter type item add attribute n int", "alter type item rename attribute m to n", "alter type mood rename value 'sad' to 'blue'",
		"drop domain positive cascade", "select row(1) union select row('a'::text)", "select to_json(r) from (values (row(1)), (row(1, 2))) v(r)",
		"select json_build_array(variadic array[row(1)])", "create table u (n int check (u is not null))",
	} {
		_, err = c.Exec(ctx, sql)
		require.ErrorContains(t, err, "SQLSTATE 0A000", sql)
	}
}
