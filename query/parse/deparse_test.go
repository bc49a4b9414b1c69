package parse_test

import (
	"regexp"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/phantomdb/phantomdb/query/parse"
)

// Each form of expression keeps its tree as an operand of each other one, and in each clause. @ is an operand.
func TestStatementKeepsTheTree(t *testing.T) {
	forms := []string{
		"not @", "@ and @", "@ or @", "- @", "@ ^ @", "@ = @", "@ is null", "@ is true", "@ is not distinct from @", "@ in (@)", "@ = any (@)",
		"@ between @ and @", "@ like @", "@ ilike @ escape @", "@ similar to @ escape @", "@ in (select @)", "@ not in (select)", "@ < all (select)",
		"@ at time zone @", `@ collate "C"`, "@::int", "@[@:@]", "@.f", "@ is normalized", "(@, @) overlaps (@, @)", "position(@ in @)",
		"substring(@ similar @ escape @)", "trim(@ from @)", "case @ when @ then @ end", "coalesce(@)", "exists (select)", "-1", "'t'", "current_date",
		`f("A b" => @) over "W"`, "f() over (rows between @ preceding and @ following)", "(select order by @ offset @ fetch first @ rows with ties)",
		`(select group by @, "cube"(@))`, "(with recursive r as (select) cycle a set b to int '1' default int '0' using c select)",
	}
	locations := regexp.MustCompile(`(,\s*)?"location":\s*-?\d+`)
	tree := func(sql string) (*pgquery.Node, string) {
		list, err := parse.Parse(sql)
		require.NoError(t, err, sql)
		text, err := protojson.Marshal(list[0].Stmt)
		require.NoError(t, err)
		return list[0].Stmt, locations.ReplaceAllString(string(text), "")
	}
	for _, outer := range forms {
		for _, inner := range forms {
			sql := "select " + strings.ReplaceAll(outer, "@", "("+strings.ReplaceAll(inner, "@", "(x)")+")")
			n, want := tree(sql)
			text, err := parse.Statement(n)
			require.NoError(t, err, sql)
			_, got := tree(text)
			require.Equal(t, want, got, "%s\nis written as %s", sql, text)
		}
	}
}

// SQL cannot say DISTINCT without a select list, and the deparser drops it.
func TestStatementRefusesToChangeTheMeaning(t *testing.T) {
	query := &pgquery.SelectStmt{DistinctClause: []*pgquery.Node{{}}}
	_, err := parse.Statement(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}})
	require.ErrorContains(t, err, "another meaning")
}
