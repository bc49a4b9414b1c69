package parse_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A statement that is nested too deeply is an error, and does not crash the process.
func TestDepth(t *testing.T) {
	many := func(part string, n int) string { return strings.Repeat(part, n) }
	for name, sql := range map[string]string{
		"operators":           "select 1" + many("+1", 100_000),
		"casts":               "select 1" + many("::int", 100_000),
		"joins":               "select * from t" + many(" join t on a and b", 30_000),
		"unions":              "select 1, 2" + many(" union select 1, 2", 30_000),
		"nested rows":         "select " + many("(", 100) + "1" + many(many("+1", 1000)+")", 100),
		"lists in lists":      "select " + many("f(1, ", 100) + "1" + many(", 2)"+many("+1", 1000), 100),
		"parentheses":         "select " + many("(", 300_000),
		"signs":               "select " + many("- ", 300_000) + "1",
		"queries":             "select " + many("(select ", 5000) + "1" + many(")", 5000),
		"cases":               "select " + many("case when a and b then ", 20_000) + "1",
		"behind comments":     "select 1" + many("/* , */+1", 50_000),
		"between":             "select 1" + many(" between 1 and 2 is true", 50_000),
		"keywords as columns": "select t.or" + many(" + t.or", 50_000),
		"keywords as labels":  "select 1" + many(" case"+many(" union select 1", 5000)+" end union select 1", 10),
		"nested comments":     "select 1 " + many("/*", 30_000) + many("*/", 30_000),
	} {
		_, err := parse.Parse(sql)
		require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(err), "%s: %v", name, err)
	}
	for name, sql := range map[string]string{
		"values":     "insert into t values (1 + 1, 'x')" + many(", (1 + 1, 'x')", 4000),
		"conditions": "select 1 from t where a = 1" + many(" or a = 1 and b is null", 3000),
		"columns":    "select a" + many(", a + 1 as b", 4000),
		"statements": many("select 1 + 1;", 4000),
		"cases":      "select 1" + many(", case when a then b else c end", 3000),
		"unions":     "select 1" + many(" union all select 1", 1000),
		"ranges":     "select 1 where true" + many(" and t.a between 1 and 2", 4000),
		"comments":   "select 1" + many(" /"+many("*", 80)+"/ -- "+many("-", 80)+"\n", 4000),
	} {
		_, err := parse.Parse(sql)
		require.NoError(t, err, name)
	}
	_, err := parse.Parse("select '" + many("x", parse.MaxBytes) + "'")
	require.Equal(t, sqlstate.ProgramLimit, sqlstate.Of(err))
}
