package binder

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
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
func BindCurrentOf(ctx context.Context, schema *catalog.Schema, sql string, n *pgquery.Node, key CursorKey, params []value.Type, returned ...SubqueryResult) (c *Change, err error) {
	defer interrupt.Catch(&err)
	b := &binder{resolver: resolver{schema: schema, sql: sql}, ctx: ctx, params: slices.Clone(params), returned: returned, cursorKey: key}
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
	var missing error
	isCurrent := &plan.Expr{Op: plan.Or, Type: plan.Boolean}
	for _, stored := range changed.storedKeys(changed.table) {
		key, err := b.cursorKey(n.CursorName, stored.table)
		if sqlstate.Of(err) == sqlstate.InvalidCursorState { // the cursor may read only other members of a family
			missing = err
			continue
		} else if err != nil {
			return nil, err
		}
		var equal []*plan.Expr
		for i, part := range stored.parts {
			equal = append(equal, &plan.Expr{Op: plan.Compare, Test: plan.Equal, Type: plan.Boolean, Args: []*plan.Expr{part, {Op: plan.Constant, Type: part.Type, Value: key[i]}}})
		}
		isCurrent.Args = append(isCurrent.Args, plan.Conjunction(equal))
	}
	if isCurrent.Args == nil { // without an error, the family has no members yet
		return &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)}, missing
	}
	return plan.SimplifyExpr(isCurrent), nil
}
