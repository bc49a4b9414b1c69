package pgwire_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A parameter has the type that the Parse message declares, and not the one that its place would give it.
func TestParametersKeepDeclaredTypes(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "")
	_, err := c.Exec(t.Context(), `create table parts (code char(4) primary key); insert into parts values ('ab');
		create domain digit as int check (value < 10); create type mood as enum ('sad', 'ok')`)
	require.NoError(t, err)
	for _, test := range []struct{ sql, typ, arg, want string }{
		{"select jsonb_build_object('ids', $1)", "int[]", "{1,2}", `{"ids": [1, 2]}`},
		{"select sum(n) from unnest($1) n", "smallint[]", "{1,2}", "3"},
		{"select count(*) from parts where code = $1", "varchar", "ab ", "1"},
		{"select count(*) from parts where code = $1", "bpchar", "ab ", "1"},
		{"select count(*) from parts where code = $1", "text", "ab ", "0"},
		{"select count(*) from parts where code <> all($1)", "bpchar[]", `{"ab "}`, "0"},
		{"select enum_last($1[1])", "mood[]", "{sad}", "ok"},
		{"select pg_typeof($1)", "digit", "1", "digit"},
		{"select count(*) from parts where false", "digit", "10", "23514"},
		{"select ($1).code", "parts", "(x)", "x   "},
		{"select $1 = now()", "timestamptz", "now", "t"},
		{"select $1 = localtime", "time", "now", "t"},
	} {
		var oid uint32
		require.NoError(t, c.QueryRow(t.Context(), "select '"+test.typ+"'::regtype::oid").Scan(&oid))
		r := c.PgConn().ExecParams(t.Context(), test.sql, [][]byte{[]byte(test.arg)}, []uint32{oid}, nil, nil).Read()
		if r.Err != nil {
			require.Equal(t, test.want, code(r.Err), "%v: %v", test, r.Err)
		} else {
			require.Equal(t, test.want, string(r.Rows[0][0]), test)
		}
	}
}

// COPY reads the names of OID types, and the time of its transaction for now.
func TestCopyResolvesNamesAndNow(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "")
	_, err := c.Exec(t.Context(), "create table seen (rel regclass, types regtype[], n oid, at timestamptz); begin")
	require.NoError(t, err)
	_, err = c.PgConn().CopyFrom(t.Context(), strings.NewReader("seen\t{int,text}\t-1\tnow\n\\N\t\\N\t\\N\tnow\n"), "copy seen from stdin")
	require.NoError(t, err)
	require.Equal(t, 2, count(t, c, "select count(*) from seen where at = now()"))
	var out strings.Builder
	_, err = c.PgConn().CopyTo(t.Context(), &out, "copy (select rel, types, n from seen where rel = 'seen'::regclass) to stdout")
	require.NoError(t, err)
	require.Equal(t, "seen\t{integer,text}\t4294967295\n", out.String())
}

// A driver can send a number for a parameter that is cast to an OID type, also if it declares the type that the server described.
func TestOIDParameters(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "")
	for name, want := range map[string]string{"oid": "23", "xid": "23", "cid": "23", "regtype": "integer"} {
		sql := "select $1::" + name + "::text"
		var got string
		require.NoError(t, c.QueryRow(t.Context(), sql, uint32(23)).Scan(&got), name)
		require.Equal(t, want, got, name)
		described, err := c.Prepare(t.Context(), "", sql)
		require.NoError(t, err, name)
		for format, data := range [][]byte{[]byte("23"), {0, 0, 0, 23}} {
			r := c.PgConn().ExecParams(t.Context(), sql, [][]byte{data}, described.ParamOIDs, []int16{int16(format)}, nil).Read()
			require.NoError(t, r.Err, name)
			require.Equal(t, want, string(r.Rows[0][0]), name)
		}
	}
}
