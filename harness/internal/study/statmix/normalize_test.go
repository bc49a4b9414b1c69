package statmix

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestListsOfAnyLengthAreOneStatement(t *testing.T) {
	names := map[string]bool{}
	for _, texts := range [][]string{
		{"select a from t where b in ($1) limit $2", "select a from t where b in ($1, $2) limit $3", "select a from t where b in ($1 /*, ... */) limit $2"},
		{"select array[$1]", "select ARRAY[$1,$2]", "select array[$1, $2::date, $3] /* a */"},
		{"insert into t values ($1, $2) returning a", "insert into t values ($1, $2::date), ($3, $4) returning a", "insert into t values ($1, $2), ($3, $4), ($5, $6) returning a"},
		{"select case when a = $1 then $2 else $3 end", "select case when a = $1 then $2 when a = $3 then $4 else $5 end"},
		{"call p(1, 'a')", "call p(22, 'b')"},
		{"call q('a', 1)", `call q(E'\')', 1.5)`, "call q($$it's -- $1$$, /* /* */ ' */ 1)"},
		{"insert into t values ($1) returning a"}, {"select f($1)"}, {"select f($1, $2)"}, {"select a, b from t order by 1"}, {"select a, b from t order by 2"},
	} {
		var statements []Statement
		for _, text := range texts {
			statements = append(statements, Statement{Query: text, Calls: 1})
		}
		families := groupByShape(statements)
		require.Len(t, families, 1, texts)
		require.Equal(t, texts[len(texts)/2], families[0].typical.Query)
		require.EqualValues(t, len(texts), families[0].Calls)
		name := nameOf(families[0], nil)
		require.Equal(t, name, nameOf(groupByShape(statements[:1])[0], nil))
		require.False(t, names[name], texts)
		names[name] = true
	}
}
