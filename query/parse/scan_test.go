//go:build cgo

package parse_test

import (
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/parse"
)

var samples = []string{
	"select 1",
	"SELECT a.b, 'it''s', 1.5e-3, .5, 10000000000, 99999999999999999999, $12 FROM t -- behind\nWHERE x = $1;",
	"select /* a /* nested */ comment */ E'a\\'b\\n\\x41\\101\\u00e9', $$do'llar$$, $t$a$$b$t$, B'01', X'ff', U&'d\\0061t', N'x'",
	"select 'a'\n  'b', 'c' -- between\n 'd', \"Quoted\"\"Name\", a<-5, a < - 5, 5-3, 1_000, 0x1F, 0b11, 0o17, 007",
	"select a[1:2], x::int, 'a'::text, (1,2), a||b, a<>1, a!=1, a->>'k', f(x=>1), 1.e5, 1..2, t.\"c\"",
	"insert into t values (1, 'x'), (2, null)", "select $1::int, $$$$, ''", "select äöü, 'äöü' from \"Ä\"", "select 1 ; ; ", "", "  ;", "select 12abc",
	"select '", "select $a$ x", "select \"", "select /* x", "select e'\\", "select 'a' 'b'", "select 1.5.2", "select 0x", "select 1e", "select $", "select $1a", "select $x",
}

// grammatical are the constants that the grammar's own scanner finds.
func grammatical(t testing.TB, sql string) (list [][2]int, ok bool) {
	result, err := pgquery.Scan(sql)
	if err != nil {
		return nil, false
	}
	for _, token := range result.Tokens {
		switch token.Token {
		case pgquery.Token_ICONST, pgquery.Token_FCONST, pgquery.Token_SCONST, pgquery.Token_BCONST, pgquery.Token_XCONST:
			list = append(list, [2]int{int(token.Start), int(token.End)})
		}
	}
	return list, true
}

// check compares a Scanner with the grammar's own, and returns how many constants both find; -1 if one of
// them does not understand the statement.
func check(t testing.TB, sql string) int {
	var s parse.Scanner
	if s.Scan(sql) != nil {
		return -1
	}
	want, ok := grammatical(t, sql)
	if !ok || strings.ContainsAny(sql, "\x00") {
		return -1
	}
	got := make([][2]int, 0, len(s.Constants))
	for _, c := range s.Constants {
		got = append(got, [2]int{c.Start, c.End})
	}
	if len(want) == 0 {
		want = [][2]int{}
	}
	require.Equal(t, want, got, "%q is %q", sql, s.Text())
	return len(got)
}

func TestScanFindsConstants(t *testing.T) {
	understood, constants := 0, 0
	for _, sql := range samples {
		if !strings.Contains(strings.ToLower(sql), "u&") {
			if n := check(t, sql); n >= 0 {
				understood, constants = understood+1, constants+n
			}
		}
	}
	require.GreaterOrEqual(t, understood, 12)
	require.GreaterOrEqual(t, constants, 25)

	const sql = "select 7, 'it''s', 1.5e-3, .5, 10000000000, 99999999999999999999, E'a\\'b', $$do'llar$$, b'01', $1, \"x'1\" -- 8"
	var s parse.Scanner
	require.NoError(t, s.Scan(sql))
	var texts []string
	classes := ""
	for _, c := range s.Constants {
		texts, classes = append(texts, sql[c.Start:c.End]), classes+string(rune(c.Class))
	}
	require.Equal(t, []string{"7", "'it''s'", "1.5e-3", ".5", "10000000000", "99999999999999999999", "E'a\\'b'", "$$do'llar$$", "b'01'"}, texts)
	require.Equal(t, "isddldssb", classes)
}

func TestScanText(t *testing.T) {
	text := func(sql string) string {
		var s parse.Scanner
		require.NoError(t, s.Scan(sql))
		return string(s.Text())
	}
	require.Equal(t, text("select a from t where b = 1 and c = 'x'"), text("SELECT  a /* all */ FROM t\nWHERE b=22 AND c='it''s'; "))
	for _, pair := range [][2]string{
		{"select a<-1", "select a< -1"}, {"select 1", "select 1.0"}, {"select 1", "select 10000000000"}, {"select 1", "select '1'"}, {`select a`, `select "A"`},
		{"select $1", "select $2"}, {"select 'a' 'b'", "select 'a', 'b'"}, {"select a b", "select ab"}, {`select "a b"`, `select "a" "b"`},
	} {
		require.NotEqual(t, text(pair[0]), text(pair[1]), "%q", pair)
	}
	var s parse.Scanner
	require.NoError(t, s.Scan("select $1, $3 where a = 5"))
	require.Equal(t, 3, s.Params)
	require.Zero(t, testing.AllocsPerRun(100, func() { _ = s.Scan("select $1, $3 where a = 5") }))
	require.ErrorContains(t, s.Scan(strings.Repeat("x", parse.MaxBytes+1)), "too long")
}

// Constants have the values that the grammar gives them.
func TestConstantValues(t *testing.T) {
	sql := "select 1, 'it''s', E'a\\nb\\x41\\u00e9', $$do'llar$$, 1.50, 10000000000, 'a'\n 'b', $t$x$t$, 007, 0x1F, 1_000, E'\\101'"
	var s parse.Scanner
	require.NoError(t, s.Scan(sql))
	list, err := parse.Parse(sql)
	require.NoError(t, err)
	targets := list[0].Stmt.GetSelectStmt().TargetList
	require.Len(t, s.Constants, len(targets))
	for i, n := range targets {
		v, err := s.Constants[i].Value(sql)
		require.NoError(t, err)
		c := n.GetResTarget().Val.GetAConst()
		want := ""
		switch x := c.Val.(type) {
		case *pgquery.A_Const_Ival:
			want = strings.TrimPrefix(v.String(), "-")
			require.EqualValues(t, x.Ival.GetIval(), v.Int())
		case *pgquery.A_Const_Fval:
			want = x.Fval.Fval
		case *pgquery.A_Const_Sval:
			want = x.Sval.Sval
		}
		require.Equal(t, want, v.String(), "%d", i)
		require.EqualValues(t, s.Constants[i].Start, c.Location)
	}
}

func TestParseErrors(t *testing.T) {
	for sql, want := range map[string]string{
		"select ä from where": "syntax error at or near \"where\" (SQLSTATE 42601, at character 15)",
		"select 'a":           "unterminated quoted string",
		"select \xff":         "invalid byte sequence",
		"select \x00":         "zero byte",
	} {
		_, err := parse.Parse(sql)
		require.ErrorContains(t, err, want)
	}
}

// FuzzScan compares the Scanner with the grammar's own on arbitrary input.
func FuzzScan(f *testing.F) {
	for _, sql := range samples {
		f.Add(sql)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		if len(sql) > 1000 || strings.Contains(strings.ToLower(sql), "u&") {
			return
		}
		check(t, sql)
		var s parse.Scanner
		if s.Scan(sql) == nil {
			for _, c := range s.Constants {
				_, _ = c.Value(sql)
			}
		}
	})
}
