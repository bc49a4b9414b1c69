package pgwire_test

import (
	"bytes"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// Drivers send and receive uuids as text or in binary, alone, in arrays and by COPY.
func TestUUIDs(t *testing.T) {
	t.Parallel()
	s, ctx := serve(t, boot(t), pgwire.Options{}), t.Context()
	const text = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
	var id pgtype.UUID
	require.NoError(t, id.Scan(text))
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			c := s.connect(t, "&default_query_exec_mode="+mode)
			_, err := c.Exec(ctx, "create table things (id uuid primary key, n int)")
			require.NoError(t, err)
			_, err = c.Exec(ctx, "insert into things values ($1, 1), ($2, 2)", id, "{B0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11}")
			require.NoError(t, err)
			var n int
			require.NoError(t, c.QueryRow(ctx, "select n from things where id = $1", text).Scan(&n))
			require.Equal(t, 1, n)
			var got pgtype.UUID
			var written string
			require.NoError(t, c.QueryRow(ctx, "select id, id::text from things where id = $1", id).Scan(&got, &written))
			require.Equal(t, id, got)
			require.Equal(t, text, written)
			if mode != "exec" && mode != "simple_protocol" { // without the type, pgx cannot encode the array
				require.NoError(t, c.QueryRow(ctx, "select count(*) from things where id = any ($1)", []pgtype.UUID{id, id}).Scan(&n))
				require.Equal(t, 1, n)
				var list []pgtype.UUID
				require.NoError(t, c.QueryRow(ctx, "select array_agg(id order by n) from things where n = $1", 1).Scan(&list))
				require.Equal(t, []pgtype.UUID{id}, list)
			}
			_, err = c.Exec(ctx, "drop table things")
			require.NoError(t, err)
		})
	}
	c := s.connect(t, "")
	_, err := c.Exec(ctx, "create table t (id uuid primary key)")
	require.NoError(t, err)
	_, err = c.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"id"}, pgx.CopyFromRows([][]any{{id}}))
	require.NoError(t, err)
	for _, options := range []string{"", "csv", "binary"} {
		var out bytes.Buffer
		_, err = c.PgConn().CopyTo(ctx, &out, "copy t to stdout "+options)
		require.NoError(t, err)
		if options != "binary" {
			require.Equal(t, text+"\n", out.String())
		}
		_, err = c.Exec(ctx, "truncate t")
		require.NoError(t, err)
		_, err = c.PgConn().CopyFrom(ctx, &out, "copy t from stdin "+options)
		require.NoError(t, err)
		var got pgtype.UUID
		require.NoError(t, c.QueryRow(ctx, "select id from t").Scan(&got))
		require.Equal(t, id, got, options)
	}
	_, err = c.Exec(ctx, "create table made (id uuid default gen_random_uuid(), n int)")
	require.NoError(t, err)
	_, err = c.CopyFrom(ctx, pgx.Identifier{"made"}, []string{"n"}, pgx.CopyFromRows([][]any{{1}, {2}, {3}}))
	require.NoError(t, err)
	var n int
	require.NoError(t, c.QueryRow(ctx, "select count(distinct id) from made").Scan(&n))
	require.Equal(t, 3, n, "the default of each row")
	r := c.PgConn().ExecParams(ctx, "select $1::uuid", [][]byte{[]byte("short")}, []uint32{2950}, []int16{1}, nil).Read()
	require.ErrorContains(t, r.Err, "incorrect binary data format")
}
