package pgwire_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

func TestCopy(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c, ctx := s.connect(t, ""), t.Context()
	_, err := c.Exec(ctx, "create table t (a int primary key, b text, c numeric(6,2), d date default '2026-01-02', e char(3))")
	require.NoError(t, err)
	const odd = "tab\t, \"quote\", \\back, 'ä'\r\nline"
	n, err := c.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"a", "b", "c", "e"}, pgx.CopyFromRows([][]any{{1, odd, "1.25", "x"}, {2, nil, nil, ""}, {3, "", -10, "xyz"}}))
	require.NoError(t, err)
	require.EqualValues(t, 3, n)
	for _, x := range []struct{ options, want string }{
		{"", "1\ttab\\t, \"quote\", \\\\back, 'ä'\\r\\nline\t1.25\t2026-01-02\tx  \n2\t\\N\t\\N\t2026-01-02\t   \n3\t\t-10.00\t2026-01-02\txyz\n"},
		{"csv header", "a,b,c,d,e\n1,\"tab\t, \"\"quote\"\", \\back, 'ä'\r\nline\",1.25,2026-01-02,x  \n2,,,2026-01-02,   \n3,\"\",-10.00,2026-01-02,xyz\n"},
		{"(format csv, delimiter ';', quote '''', null '-', force_quote (a))", "'1';'tab\t, \"quote\", \\back, ''ä''\r\nline';1.25;2026-01-02;x  \n'2';-;-;2026-01-02;   \n'3';;-10.00;2026-01-02;xyz\n"},
		{"(format csv, header, force_quote (a))", "a,b,c,d,e\n\"1\",\"tab\t, \"\"quote\"\", \\back, 'ä'\r\nline\",1.25,2026-01-02,x  \n\"2\",,,2026-01-02,   \n\"3\",\"\",-10.00,2026-01-02,xyz\n"},
		{"binary", ""},
	} {
		var out bytes.Buffer
		tag, err := c.PgConn().CopyTo(ctx, &out, "copy (select * from t order by a) to stdout "+x.options)
		require.NoError(t, err, x.options)
		require.Equal(t, "COPY 3", tag.String())
		if x.want != "" {
			require.Equal(t, x.want, out.String())
		}
		// The output of COPY TO is valid input for COPY FROM, also in messages that end anywhere.
		_, err = c.Exec(ctx, "create table u (a int primary key, b text, c numeric(6,2), d date, e char(3))")
		require.NoError(t, err)
		options := strings.Replace(x.options, ", force_quote (a)", "", 1)
		tag, err = c.PgConn().CopyFrom(ctx, &slow{out.Bytes()}, "copy u from stdin "+options)
		require.NoError(t, err, x.options)
		require.Equal(t, "COPY 3", tag.String())
		var same int
		require.NoError(t, c.QueryRow(ctx, "select count(*) from t join u on t.a = u.a and t.d = u.d and t.e = u.e where coalesce(t.b, '-') = coalesce(u.b, '-') and coalesce(t.c, 0) = coalesce(u.c, 0)").Scan(&same))
		require.Equal(t, 3, same, x.options)
		_, err = c.Exec(ctx, "drop table u")
		require.NoError(t, err)
	}
	_, err = c.PgConn().CopyTo(ctx, new(bytes.Buffer), "copy (delete from t) to stdout")
	require.ErrorContains(t, err, "must have a RETURNING clause")
	for _, x := range []struct{ data, options, code string }{
		{"4\n", "", "22P04"},
		{"4\tx\t1\t2026-01-01\tx\ty\n", "", "22P04"},
		{"x\tx\t1\t2026-01-01\tx\n", "", "22P02"},
		{"4\tx\t1\t2026-01-01\tlong\n", "", "22001"},
		{"4\tx\t1\t2026-01-01\tx\n1\tx\t1\t2026-01-01\tx\n", "", "23505"},
		{"4,\"x", "csv", "22P04"},
		{"nothing of it", "binary", "22P04"},
		{"", "(format xml)", "22023"},
	} {
		_, err := c.PgConn().CopyFrom(ctx, strings.NewReader(x.data), "copy t from stdin "+x.options)
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e, x.data)
		require.Equal(t, x.code, e.Code, e.Message)
	}
	_, err = c.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"a", "d"}, pgx.CopyFromFunc(func() ([]any, error) { return nil, errDone }))
	require.ErrorContains(t, err, "no more")
	tx, err := c.Begin(ctx)
	require.NoError(t, err)
	_, err = tx.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"a", "d"}, pgx.CopyFromRows([][]any{{4, time.Unix(0, 0)}}))
	require.NoError(t, err)
	_, err = c.PgConn().Exec(ctx, "set transaction isolation level repeatable read").ReadAll()
	require.ErrorContains(t, err, "25001") // or the rows would be gone
	require.NoError(t, tx.Rollback(ctx))
	require.NoError(t, c.QueryRow(ctx, "select count(*) from t").Scan(&n))
	require.EqualValues(t, 3, n)

	// FREEZE changes nothing of that.
	for _, x := range []struct {
		before, end string
		want        int64
	}{
		{"truncate t", "rollback", 3}, {"truncate t", "commit", 2}, {"delete from t", "commit", 2},
		{"commit; delete from t; commit; begin; insert into t (a) values (1)", "rollback", 0}, {"truncate t", "rollback", 0},
	} {
		_, err = c.PgConn().Exec(ctx, "begin; "+x.before).ReadAll()
		require.NoError(t, err)
		_, err = c.PgConn().CopyFrom(ctx, strings.NewReader("7\n8\n"), "copy t (a) from stdin with (freeze on)")
		require.NoError(t, err)
		_, err = c.PgConn().Exec(ctx, x.end).ReadAll()
		require.NoError(t, err)
		require.NoError(t, c.QueryRow(ctx, "select count(*) from t").Scan(&n))
		require.Equal(t, x.want, n, x)
	}
}

// Errors in the rows of a COPY name the place, as PostgreSQL does: the line counts those inside of quotes and the header.
func TestCopyErrorNamesLine(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c, ctx := s.connect(t, ""), t.Context()
	_, err := c.Exec(ctx, "create table t (a int primary key check (a > 0), b text unique)")
	require.NoError(t, err)
	for _, x := range []struct{ options, data, where string }{
		{"", "1\tx\nx\ty\n", `COPY t, line 2, column a: "x"`},
		{"", "1\tx\n2\n", `COPY t, line 2: "2"`},
		{"csv header", "a,b\n1,\"x\ny\"\n2,x,3\n", `COPY t, line 4: "2,x,3"`},
		{"csv", "1,x\n2,\"y\n3,z\n", `COPY t, line 4: "2,"y` + "\n3,z\n\""},
		{"csv", "1,x\n" + strings.Repeat("9", 200) + ",x\n", `COPY t, line 2, column a: "` + strings.Repeat("9", 100) + `..."`},
		{"(format csv, header match)", "a,c\n1,x\n", `COPY t, line 1: "a,c"`},
		{"csv header", "a,b\r1,\"x\ry\"\r2,x,3\r", `COPY t, line 4: "2,x,3"`},
		{"csv", "1,x\r2,y\n", `COPY t, line 2: "2,y"`},
		{"csv header", "\xff\xfea", `COPY t, line 1: "a"`}, // what psql sends of a file in UTF-16
		{"csv header", "a,b\n1,\"x\ny\"\n2,y\n1,z\n1,w\n", "COPY t, line 5"},
		{"", "1\tx\n2\tx\n", "COPY t, line 2"},
		{"", "1\tx\n0\ty\n3\tz\n", "COPY t, line 2"},
		{"", numbered(1, 4_100) + "\\N\ty\n", "COPY t, line 4101"},
	} {
		_, err := c.PgConn().CopyFrom(ctx, strings.NewReader(x.data), "copy t from stdin "+x.options)
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e, x.data)
		require.Equal(t, x.where, e.Where, e.Message)
	}
}

// Files as spreadsheets save them have the rows of the plain file, also if they arrive byte by byte.
func TestCopyOfSavedFiles(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	_, err := c.Exec(ctx, "create table t (a int, b text)")
	require.NoError(t, err)
	for data, options := range map[string]string{
		"a,b\r1,x\r2,y\r": "csv header", "1,x\r2,y": "csv", "1\tx\r2\ty\r": "", "1,x\r\n2,y\r\n": "csv",
		"\uFEFF1,x\n2,y\n": "csv", "\uFEFFa\tb\n1\tx\n2\ty\n": "(header match)",
	} {
		for _, from := range []io.Reader{strings.NewReader(data), iotest.OneByteReader(strings.NewReader(data))} {
			_, err := c.PgConn().CopyFrom(ctx, from, "copy t from stdin "+options)
			require.NoError(t, err, "%q", data)
			var got string
			require.NoError(t, c.QueryRow(ctx, "with d as (delete from t returning *) select string_agg(a || b, ' ' order by a) from d").Scan(&got))
			require.Equal(t, "1x 2y", got, "%q", data)
		}
	}
}

// Options decide what is a null in a CSV file, and whether its header must fit.
func TestCopyNulls(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c, ctx := s.connect(t, ""), t.Context()
	_, err := c.Exec(ctx, "create table t (a int, b text, c text)")
	require.NoError(t, err)
	_, err = c.PgConn().CopyFrom(ctx, strings.NewReader("a,c,b\n1,\"\",\n"), "copy t (a, c, b) from stdin with (format csv, header match, force_null (c), force_not_null (b))")
	require.NoError(t, err)
	require.Equal(t, 1, count(t, c, "select count(*) from t where a = 1 and b = '' and c is null"))
	_, err = c.PgConn().CopyFrom(ctx, strings.NewReader("1,,\n"), "copy t (a) from stdin with (format csv, force_null (c))")
	require.Equal(t, "42P10", code(err))
}

// COPY WITH (FREEZE) finds a duplicate key in another batch, and leaves no rows then.
func TestManyFrozenRows(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c, ctx := s.connect(t, ""), t.Context()
	const rows = 30_000
	var lines strings.Builder
	for i := range rows {
		fmt.Fprintf(&lines, "%d\t%d\n", i*7919%30011, i)
	}
	for _, again := range []bool{true, false} {
		_, err := c.Exec(ctx, "drop table if exists many")
		require.NoError(t, err)
		_, err = c.Exec(ctx, "create table many (a int primary key, b int)")
		require.NoError(t, err)
		data := lines.String()
		if again {
			data += "0\t-1\n"
		}
		_, err = c.PgConn().CopyFrom(ctx, strings.NewReader(data), "copy many from stdin with (freeze on)")
		var n, sum int
		require.NoError(t, c.QueryRow(ctx, "select count(*), coalesce(sum(b), 0) from many").Scan(&n, &sum))
		if again {
			var e *pgconn.PgError
			require.ErrorAs(t, err, &e)
			require.Equal(t, "23505", e.Code)
			require.Zero(t, n)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, []int{rows, rows * (rows - 1) / 2}, []int{n, sum})
	}
}

var errDone = errorText("no more")

type errorText string

func (e errorText) Error() string { return string(e) }

// slow is a reader that returns a byte or two at a time.
type slow struct{ rest []byte }

func (s *slow) Read(b []byte) (int, error) {
	if len(s.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b[:min(2, len(b))], s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// COPY FROM leaves out the rows that WHERE rejects. COPY TO takes neither a view nor a generated column.
func TestCopyConditionAndSources(t *testing.T) {
	t.Parallel()
	c, ctx := serve(t, boot(t), pgwire.Options{}).connect(t, ""), t.Context()
	_, err := c.Exec(ctx, "create table t (a int, b text default 'd', g int generated always as (a * 2) stored); create view v as select 1")
	require.NoError(t, err)
	tag, err := c.PgConn().CopyFrom(ctx, strings.NewReader("1\n2\n\\N\n"), "copy t (a) from stdin where a > 1 and b = 'd' and current_user is not null")
	require.NoError(t, err)
	require.Equal(t, "COPY 1", tag.String())
	var out bytes.Buffer
	_, err = c.PgConn().CopyTo(ctx, &out, "copy t to stdout")
	require.NoError(t, err)
	require.Equal(t, "2\td\n", out.String())
	for sql, code := range map[string]string{
		"copy v to stdout": "42809", "copy t (g) to stdout": "42P10", "copy t (a, a) to stdout": "42701", "copy t from stdin where g > 0": "42P10",
		"copy t from stdin where a in (select 1)": "0A000", "copy t from stdin where a = $1": "42P02", "select 1; commit; vacuum": "25001",
	} {
		_, err = c.PgConn().Exec(ctx, sql).ReadAll()
		require.ErrorContains(t, err, code, sql)
	}
}
