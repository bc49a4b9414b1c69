package pgwire_test

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

type messages = []pgproto3.FrontendMessage

// A rawClient sends messages of the protocol as they are.
type rawClient struct {
	*pgproto3.Frontend
	t *testing.T
}

func (s *server) connectRaw(t *testing.T) rawClient {
	t.Helper()
	n, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(s.port))
	require.NoError(t, err)
	t.Cleanup(func() { _ = n.Close() })
	require.NoError(t, n.SetDeadline(time.Now().Add(2*time.Minute)))
	c := rawClient{pgproto3.NewFrontend(n, n), t}
	c.exchange(messages{&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "ann", "database": "shop"}}})
	return c
}

// exchange sends messages, and describes the responses up to ReadyForQuery that are not mere acknowledgements.
func (c rawClient) exchange(lists ...messages) string {
	c.t.Helper()
	for _, m := range slices.Concat(lists...) {
		c.Send(m)
	}
	require.NoError(c.t, c.Flush())
	var got []string
	for {
		m, err := c.Receive()
		require.NoError(c.t, err, got)
		switch m := m.(type) {
		case *pgproto3.ReadyForQuery:
			return strings.Join(append(got, string(m.TxStatus)), ", ")
		case *pgproto3.CommandComplete:
			got = append(got, string(m.CommandTag))
		case *pgproto3.ErrorResponse:
			got = append(got, m.Code)
		case *pgproto3.NoticeResponse:
			got = append(got, m.Severity)
		case *pgproto3.ParameterStatus:
			got = append(got, m.Name+"="+m.Value)
		case *pgproto3.CopyData:
			got = append(got, string(m.Data))
		case *pgproto3.DataRow:
			got = append(got, string(m.Values[0]))
		}
	}
}

func simple(sql string) messages { return messages{&pgproto3.Query{String: sql}} }

// extended returns the messages that run a statement with a limit of one row.
func extended(sql string) messages {
	return messages{&pgproto3.Parse{Query: sql}, &pgproto3.Bind{}, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{MaxRows: 1}}
}

func copyData(data string) messages {
	return messages{&pgproto3.CopyData{Data: []byte(data)}, &pgproto3.CopyDone{}}
}

var syncMessage = messages{&pgproto3.Sync{}}

const (
	binaryHeader  = "PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	binaryRow     = "\x00\x01\x00\x00\x00\x01x"
	binaryTrailer = "\xff\xff"
)

// A Sync during a COPY from the client is ignored. The one after it commits, or ends the skipping after an error.
func TestCopyInExtendedProtocol(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connectRaw(t)
	c.exchange(simple("create table t (a int primary key)"))
	in := extended("copy t from stdin")
	for _, x := range []struct {
		sent []messages
		want string
	}{
		{[]messages{in, syncMessage, copyData("1\n2\n")}, "COPY 2, I"},
		{[]messages{in, syncMessage, {&pgproto3.CopyData{Data: []byte("x\n")}}, copyData("3\n"), extended("select 1")}, "22P02, I"},
		{[]messages{in, syncMessage, {&pgproto3.CopyData{Data: []byte("3\n")}, &pgproto3.CopyFail{}}}, "57014, I"},
		{[]messages{in, copyData("3\n"), extended("select 1/0")}, "COPY 1, 22012, I"},
		{[]messages{in, copyData("3\n1\n")}, "23505, I"},
		{[]messages{extended("copy missing from stdin")}, "42P01, I"},
		{[]messages{extended("copy (select $1) to stdout")}, "42P02, I"},
		{[]messages{extended("copy (delete from t returning a) to stdout (format csv, force_quote (b))")}, "42P10, I"},
		{[]messages{extended("copy (select a from t order by a) to stdout")}, "1\n, 2\n, COPY 2, I"},
		{[]messages{extended("copy (select a from t order by a desc) to stdout")}, "2\n, 1\n, COPY 2, I"},
		{[]messages{extended("explain analyze select 1 / (a - 2) from t order by a")}, "22012, I"},
		{[]messages{extended("copy (select 1) to stdout"), {&pgproto3.Execute{}}}, "1\n, COPY 1, 55000, I"},
		{[]messages{extended("copy (select 'x') to stdout binary")}, binaryHeader + binaryRow + ", " + binaryTrailer + ", COPY 1, I"},
		{[]messages{extended("copy (select 'x' where false) to stdout binary")}, binaryHeader + binaryTrailer + ", COPY 0, I"},
		{[]messages{extended("begin"), in, copyData("3\n")}, "BEGIN, COPY 1, T"},
		{[]messages{extended("rollback"), extended("select count(*) from t")}, "ROLLBACK, 2, SELECT 1, I"},
	} {
		require.Equal(t, x.want, c.exchange(append(x.sent, syncMessage)...))
	}
}

// Many rows for an empty table are loaded in bulk, which must wait for the Sync too.
func TestBulkLoadInExtendedProtocol(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connectRaw(t)
	c.exchange(simple("create table t (a int primary key, b text)"))
	var rows strings.Builder
	for i := range 300 {
		fmt.Fprintf(&rows, "%d\t%s\n", i, strings.Repeat("x", 4000))
	}
	load := slices.Concat(extended("copy t from stdin"), syncMessage, copyData(rows.String()))
	require.Equal(t, "COPY 300, 22012, I", c.exchange(load, extended("select 1/0"), syncMessage))
	require.Equal(t, "0, SELECT 1, I", c.exchange(simple("select count(*) from t")))
	require.Equal(t, "COPY 300, I", c.exchange(load, syncMessage))
	require.Equal(t, "300, SELECT 1, I", c.exchange(simple("select count(*) from t")))
}

// No data of a COPY is dropped or changed without an error or a warning.
func TestCopyLosesNothingSilently(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connectRaw(t)
	c.exchange(simple("create table t (a text); create table nothing ()"))
	const file, refused = binaryHeader + binaryRow + binaryTrailer, "22P04, I"
	for _, x := range []struct{ format, data, want, rows string }{
		{"binary", file, "COPY 1, I", "x"},
		{"binary", file + file, refused, ""},
		{"binary", file + "\x00", refused, ""},
		{"binary", "", refused, ""},
		{"binary", file[:12] + "\x01" + file[13:], refused, ""}, // rows with OIDs
		{"text", "a\nb\r\n", refused, ""},
		{"csv", "a\nb\rc\n", refused, ""},
		{"csv", "a\r\nb\n", refused, ""},
		{"csv", "a\r\n\"b\r\"\r\nc", "COPY 3, I", "a b\r c"},
		{"text", "a\\\r\n", "COPY 1, I", "a\r"},
		{"text", "a\\.b\n", refused, ""},
		{"text", "a\n\\.\n\n", "COPY 1, I", "a"},
		{"text", "a\\.\nb\n", "WARNING, COPY 1, I", "a"},
		{"csv", "a\n\\.\nb\n", "WARNING, COPY 1, I", "a"},
	} {
		var bytewise messages
		for i := range len(x.data) {
			bytewise = append(bytewise, &pgproto3.CopyData{Data: []byte{x.data[i]}})
		}
		for _, data := range []messages{copyData(x.data), append(bytewise, &pgproto3.CopyDone{})} {
			require.Equal(t, x.want, c.exchange(simple("copy t from stdin (format "+x.format+")"), data), "%q", x.data)
			require.Equal(t, x.rows+", SELECT 1, I", c.exchange(simple("with d as (delete from t returning a) select string_agg(a, ' ' order by a) from d")), "%q", x.data)
		}
	}
	require.Equal(t, "COPY 2, I", c.exchange(simple("copy nothing from stdin"), copyData("\n\n")))
}

// A binary array names the type of its elements, and COPY must not store those of another type in a column.
func TestCopyChecksElementsOfArrays(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connectRaw(t)
	c.exchange(simple("create table t (a int[])"))
	for element, want := range map[string]string{"\x00\x17": "COPY 1, I", "\x02\xbc": "42804, I"} { // integer and real
		array := "\x00\x00\x00\x01" + "\x00\x00\x00\x00" + "\x00\x00" + element + "\x00\x00\x00\x01\x00\x00\x00\x01" + "\x00\x00\x00\x04\x00\x00\x00\x07"
		file := binaryHeader + "\x00\x01\x00\x00\x00\x1c" + array + binaryTrailer
		require.Equal(t, want, c.exchange(simple("copy t from stdin (format binary)"), copyData(file)))
	}
	require.Equal(t, "{7}, SELECT 1, I", c.exchange(simple("select a from t")))
}
