package pgwire_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// Clients read the types that only the catalog has, and send and read arrays.
func TestCatalogTypes(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	for _, mode := range []string{"cache_statement", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			c, ctx := s.connect(t, "&default_query_exec_mode="+mode), t.Context()
			_, err := c.Exec(ctx, "create table listed (a int primary key, b text)")
			require.NoError(t, err)
			_, err = c.Exec(ctx, "insert into listed values (1, 'x'), (2, 'y,\"'), (3, null)")
			require.NoError(t, err)
			var (
				oid         uint32
				name, table string
				kind        rune
				pages       float32
				key         []int16
			)
			row := c.QueryRow(ctx, "select c.oid, relname, relkind, reltuples, conkey, c.oid::regclass::text from pg_class c join pg_constraint on conrelid = c.oid where relname = $1", "listed")
			require.NoError(t, row.Scan(&oid, &name, &kind, &pages, &key, &table))
			require.Equal(t, []any{"listed", 'r', float32(-1), []int16{1}, "listed"}, []any{name, kind, pages, key, table})
			require.NotZero(t, oid)
			var n int
			require.NoError(t, c.QueryRow(ctx, "select count(*) from pg_attribute where attrelid = $1 and attnum > 0", oid).Scan(&n))
			require.Equal(t, 2, n)
			var numbers []int32
			var texts []*string
			require.NoError(t, c.QueryRow(ctx, "select array_agg(a order by a), array_agg(b order by a) from listed where a = any($1)", []int32{3, 2, 7}).Scan(&numbers, &texts))
			require.Equal(t, []int32{2, 3}, numbers)
			require.Equal(t, "y,\"", *texts[0])
			require.Nil(t, texts[1])
			require.NoError(t, c.QueryRow(ctx, "select count(*) from listed where b = any($1)", []string{"y,\"", "null"}).Scan(&n))
			require.Equal(t, 1, n)
			require.NoError(t, c.QueryRow(ctx, "select count(*) from listed where a <> all($1)", []int32{}).Scan(&n))
			require.Equal(t, 3, n)
			_, err = c.Exec(ctx, "drop table listed")
			require.NoError(t, err)
		})
	}
}

// An array that is truncated anywhere, or has trailing bytes, is refused.
func TestMalformedLists(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	whole := []byte{0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 23, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0, 7}
	ask := func(data []byte) error {
		_, err := c.PgConn().ExecParams(ctx, "select 7 = any($1)", [][]byte{data}, nil, []int16{1}, nil).Close()
		return err
	}
	require.NoError(t, ask(whole))
	for n := range whole {
		require.ErrorContains(t, ask(whole[:n:n]), "22P03", "%d bytes", n)
	}
	require.ErrorContains(t, ask(append(whole[:len(whole):len(whole)], 0)), "22P03")
	for _, at := range []int{3, 11, 12, 20} { // dimensions, type, number and length of elements
		bad := append([]byte(nil), whole...)
		bad[at] = 0x7f
		require.Error(t, ask(bad), "byte %d", at)
	}
	nested := append([]byte{0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 3, 0xef, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, byte(len(whole))}, whole...)
	require.ErrorContains(t, ask(nested), "22P03")
	many := append([]byte(nil), whole...)
	many[10], many[15] = 0x7f, 3 // an unknown type, which is only detected later
	require.ErrorContains(t, ask(many), "22P03")
}

// A client may declare a parameter as an array of each type that it may declare.
func TestDeclaredArrayParameters(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "")
	for _, p := range []struct {
		oid        uint32
		name, text string
	}{
		{199, "json", "{1}"}, {3807, "jsonb", "{1}"}, {1183, "time", "{01:02:03}"}, {1041, "inet", "{10.0.0.1}"}, {651, "cidr", "{10.0.0.0/8}"},
		{1561, "bit", "{1}"}, {1563, "varbit", "{10}"}, {1000, "bool", "{t}"}, {1001, "bytea", "{}"}, {1003, "name", "{a}"}, {1005, "int2", "{1}"},
		{1007, "int4", "{1}"}, {1009, "text", "{a}"}, {1014, "char", "{a}"}, {1015, "varchar", "{a}"}, {1016, "int8", "{1}"}, {1021, "float4", "{1}"},
		{1022, "float8", "{1}"}, {1028, "oid", "{1}"}, {1115, "timestamp", "{}"}, {1182, "date", "{}"}, {1185, "timestamptz", "{}"},
		{1187, "interval", "{}"}, {1231, "numeric", "{1}"}, {2951, "uuid", "{}"},
	} {
		r := c.PgConn().ExecParams(t.Context(), "select $1::"+p.name+"[]", [][]byte{[]byte(p.text)}, []uint32{p.oid}, nil, nil).Read()
		require.NoError(t, r.Err, p.name)
		require.Equal(t, p.text, string(r.Rows[0][0]), p.name)
	}
	const polygonArray = 1027
	require.ErrorContains(t, c.PgConn().ExecParams(t.Context(), "select $1", [][]byte{nil}, []uint32{polygonArray}, nil, nil).Read().Err, "42704")
}
