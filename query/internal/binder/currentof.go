package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A CursorKey returns the primary key of the row of t on which a cursor is positioned. It has nulls if an outer join has found no row.
type CursorKey func(cursor string, t *catalog.Table) ([]value.Value, error)

// CurrentOf returns the cursor that an UPDATE or DELETE names in WHERE CURRENT OF, empty for other statements.
func CurrentOf(n *pgquery.Node) string {
	if u := n.GetUpdateStmt(); u != nil {
		return u.WhereClause.GetCurrentOfExpr().GetCursorName()
	}
	return n.GetDeleteStmt().GetWhereClause().GetCurrentOfExpr().GetCursorName()
}

// BindCurrentOf binds an UPDATE or DELETE with WHERE CURRENT OF. The plan has the key of the cursor's row as constants, so it is valid for
// one execution. If key is nil, the plan changes no row and only provides the types. The other parameters are those of Bind.
func BindCurrentOf(schema *catalog.Schema, sql string, n *pgquery.Node, key CursorKey, params []value.Type, returned ...SubqueryResult) (c *Change, err error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, params: slices.Clone(params), returned: returned, cursorKey: key}
	if key == nil {
		b.cursorKey = func(_ string, t *catalog.Table) ([]value.Value, error) { return make([]value.Value, len(t.Key)), nil }
	}
	if s := n.GetUpdateStmt(); s != nil {
		c, err = b.bindUpdate(s)
	} else {
		c, err = b.bindDelete(n.GetDeleteStmt())
	}
	if err == nil {
		c.Cursor = CurrentOf(n)
	}
	return c, err
}

// currentRowCondition binds WHERE CURRENT OF as a comparison of the primary key. changed is the table that the statement changes.
func (b *binder) currentRowCondition(changed *source, n *pgquery.CurrentOfExpr) (*plan.Expr, error) {
	switch {
	case b.through != nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "WHERE CURRENT OF on a view is not implemented")
	case b.cursorKey == nil:
		return nil, b.unsupported(n, "WHERE CURRENT OF in a WITH query")
	}
	key, err := b.cursorKey(n.CursorName, changed.table)
	if err != nil {
		return nil, err
	}
	var equal []*plan.Expr
	for i, position := range changed.table.Key {
		c := changed.columns[position]
		equal = append(equal, &plan.Expr{Op: plan.Compare, Test: plan.Equal, Type: plan.Boolean, Args: []*plan.Expr{plan.ColumnRef(c.id, c.typ), {Op: plan.Constant, Type: c.typ, Value: key[i]}}})
	}
	return plan.Conjunction(equal), nil
}
