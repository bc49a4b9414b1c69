package pgwire_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A parameter of 32 bits is the float that these say, as text and in binary.
func TestFloat4Parameters(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	for format, data := range [][]byte{[]byte("0.1"), binary.BigEndian.AppendUint32(nil, math.Float32bits(0.1))} {
		r := c.PgConn().ExecParams(ctx, "select $1 * 1::float8, $1 = 0.1::float8", [][]byte{data}, []uint32{700}, []int16{int16(format)}, nil).Read()
		require.NoError(t, r.Err)
		require.Equal(t, "0.10000000149011612", string(r.Rows[0][0]))
		require.Equal(t, "f", string(r.Rows[0][1]))
	}
	for _, text := range []string{"1e39", "1e-50", "x"} {
		require.Error(t, c.PgConn().ExecParams(ctx, "select $1 * 1::float8", [][]byte{[]byte(text)}, []uint32{700}, nil, nil).Read().Err, text)
	}
}

// Floats are written with as many digits as the client has set.
func TestExtraFloatDigits(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	for _, x := range []struct{ set, want string }{
		{"set extra_float_digits = 0", "3.3 1e+20 0.333333333333333 NaN 100000"}, {"set extra_float_digits = -12", "3.3 1e+20 0.333 NaN 1e+05"},
		{"reset extra_float_digits", "3.3000000000000003 1e+20 0.3333333333333333 NaN 100000"}, {"set extra_float_digits = 3", "3.3000000000000003 1e+20 0.3333333333333333 NaN 100000"},
	} {
		results, err := c.PgConn().Exec(ctx, x.set+"; select 1.1::float8 * 3, 1e20::float8, 1::float8 / 3, 'nan'::float8, 1e5::float8").ReadAll()
		require.NoError(t, err)
		text := ""
		for i, v := range results[1].Rows[0] {
			if i > 0 {
				text += " "
			}
			text += string(v)
		}
		require.Equal(t, x.want, text, x.set)
		var copied bytes.Buffer
		_, err = c.PgConn().CopyTo(ctx, &copied, "copy (select 1.1::float8 * 3) to stdout")
		require.NoError(t, err)
		first, _, _ := strings.Cut(x.want, " ")
		require.Equal(t, first+"\n", copied.String(), x.set)
	}
}

// Intervals are written in the style that the client has set, in results and by COPY.
func TestIntervalStyle(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	for style, want := range map[string]string{"postgres": "1 mon 02:00:00", "iso_8601": "P1MT2H", "sql_standard": "+0-1 +0 +2:00:00", "postgres_verbose": "@ 1 mon 2 hours"} {
		results, err := c.PgConn().Exec(ctx, "set intervalstyle = "+style+"; select interval '1 mon 2 hours'").ReadAll()
		require.NoError(t, err)
		require.Equal(t, want, string(results[1].Rows[0][0]))
		var copied bytes.Buffer
		_, err = c.PgConn().CopyTo(ctx, &copied, "copy (select interval '1 mon 2 hours') to stdout")
		require.NoError(t, err)
		require.Equal(t, want+"\n", copied.String())
	}
}

// Closing a statement closes its own portals, and no others.
func TestClosedStatement(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "")
	f := c.PgConn().Frontend()
	for _, m := range []pgproto3.FrontendMessage{
		&pgproto3.Parse{Name: "a", Query: "select 1"}, &pgproto3.Parse{Name: "b", Query: "select 2"},
		&pgproto3.Bind{DestinationPortal: "of a", PreparedStatement: "a"}, &pgproto3.Bind{DestinationPortal: "of b", PreparedStatement: "b"},
		&pgproto3.Close{ObjectType: 'S', Name: "a"}, &pgproto3.Execute{Portal: "of b"}, &pgproto3.Execute{Portal: "of a"}, &pgproto3.Sync{},
	} {
		f.Send(m)
	}
	require.NoError(t, f.Flush())
	var rows, codes []string
	for {
		m, err := f.Receive()
		require.NoError(t, err)
		switch m := m.(type) {
		case *pgproto3.DataRow:
			rows = append(rows, string(m.Values[0]))
		case *pgproto3.ErrorResponse:
			codes = append(codes, m.Code)
		case *pgproto3.ReadyForQuery:
			require.Equal(t, []string{"2"}, rows)
			require.Equal(t, []string{"34000"}, codes)
			return
		}
	}
}
