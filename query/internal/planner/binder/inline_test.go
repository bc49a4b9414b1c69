package binder_test

import (
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/parse"
)

func TestSoleExpressionHasNoClause(t *testing.T) {
	sole := func(sql string) *pgquery.Node {
		list, err := parse.Parse(sql)
		require.NoError(t, err)
		return binder.SoleExpression(list[0].Stmt)
	}
	require.NotNil(t, sole("select 1 + 1"))
	for _, sql := range []string{
		"select", "select 1, 2", "values (1)", "select 1 union select 2", "delete from t", "select distinct 1", "select 1 into t",
		"select 1 from t", "select 1 where false", "select 1 group by ()", "select 1 having false", "select 1 window w as ()",
		"select 1 order by 1", "select 1 offset 1", "select 1 limit 0", "select 1 for update", "with w as (select) select 1",
	} {
		require.Nil(t, sole(sql), sql)
	}
}
