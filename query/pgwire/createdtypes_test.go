package pgwire_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A driver finds enums in the catalog, and sends and receives them, bit strings and tsvectors in both formats. COPY computes generated
// columns and checks domains.
func TestCreatedTypes(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	_, err := c.Exec(ctx, `create type mood as enum ('sad', 'ok'); create domain positive as int default 7 check (value > 0);
		create table t (id positive, twice int generated always as (2 * id) stored, m mood, past mood[], b varbit, words tsvector)`)
	require.NoError(t, err)
	types, err := c.LoadTypes(ctx, []string{"mood", "_mood"})
	require.NoError(t, err)
	c.TypeMap().RegisterTypes(types)
	bits := pgtype.Bits{Bytes: []byte{0xa5, 0x80}, Len: 9, Valid: true}
	const insert = "insert into t (id, m, past, b, words) values ($1, $2, $3, $4, 'a:1,2B b')"
	_, err = c.Exec(ctx, insert, 1, "wild", nil, nil)
	require.ErrorContains(t, err, `invalid input value for enum mood: "wild"`)
	_, err = c.Exec(ctx, "alter type mood add value 'wild'")
	require.NoError(t, err)
	_, err = c.Exec(ctx, insert, 1, "wild", []string{"ok", "sad"}, bits)
	require.NoError(t, err)

	for _, format := range []string{"", "binary"} {
		var out bytes.Buffer
		_, err = c.PgConn().CopyTo(ctx, &out, "copy t to stdout "+format)
		require.NoError(t, err)
		_, err = c.Exec(ctx, "delete from t")
		require.NoError(t, err)
		_, err = c.PgConn().CopyFrom(ctx, &out, "copy t from stdin "+format)
		require.NoError(t, err)
		var twice int
		var m, words string
		var past []string
		var b pgtype.Bits
		row := c.QueryRow(ctx, "select twice, m, past, b, words::text from t where m > $1", pgx.QueryResultFormats{pgx.BinaryFormatCode}, "ok")
		require.NoError(t, row.Scan(&twice, &m, &past, &b, &words))
		require.Equal(t, []any{2, "wild", []string{"ok", "sad"}, bits, "'a':1,2B 'b'"}, []any{twice, m, past, b, words})
	}
	for _, bad := range [][3]string{{"id", "0", "domain positive"}, {"m", "angry", "enum mood"}, {"twice", "1", "generated column"}} {
		_, err = c.PgConn().CopyFrom(ctx, strings.NewReader(bad[1]+"\n"), "copy t ("+bad[0]+") from stdin")
		require.ErrorContains(t, err, bad[2])
	}
	_, err = c.PgConn().CopyFrom(ctx, strings.NewReader(strings.Repeat("sad\n", 5000)), "copy t (m) from stdin")
	require.NoError(t, err)
	var sum int
	require.NoError(t, c.QueryRow(ctx, "select sum(twice) from t where m = 'sad'").Scan(&sum))
	require.Equal(t, 5000*14, sum)
}
