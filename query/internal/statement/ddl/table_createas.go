package ddl

import (
	"cmp"
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
)

// CreateTableAsOf returns the CREATE TABLE AS statement in n, or the equivalent of a SELECT INTO. It returns nil for
// other statements.
func CreateTableAsOf(n *pgquery.Node) *pgquery.CreateTableAsStmt {
	if into := syntax.FirstSelect(n).GetIntoClause(); into != nil {
		query := &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: withoutInto(n.GetSelectStmt())}}
		return &pgquery.CreateTableAsStmt{Query: query, Into: into, Objtype: pgquery.ObjectType_OBJECT_TABLE, IsSelectInto: true}
	}
	return n.GetCreateTableAsStmt()
}

// withoutInto returns a shallow copy of a query, which may be nil, without its INTO.
func withoutInto(s *pgquery.SelectStmt) *pgquery.SelectStmt {
	if s == nil {
		return nil
	}
	return &pgquery.SelectStmt{
		DistinctClause: s.DistinctClause, TargetList: s.TargetList, FromClause: s.FromClause, WhereClause: s.WhereClause, GroupClause: s.GroupClause,
		GroupDistinct: s.GroupDistinct, HavingClause: s.HavingClause, WindowClause: s.WindowClause, ValuesLists: s.ValuesLists, SortClause: s.SortClause,
		LimitOffset: s.LimitOffset, LimitCount: s.LimitCount, LimitOption: s.LimitOption, LockingClause: s.LockingClause, WithClause: s.WithClause,
		Op: s.Op, All: s.All, Larg: withoutInto(s.Larg), Rarg: s.Rarg,
	}
}

// createTableAs creates a table or a materialized view, and fills it with the rows of a query, in the open transaction. It returns the
// number of rows.
func (ch *Change) createTableAs(ctx context.Context, schema *catalog.Schema, s *pgquery.CreateTableAsStmt, load bulk.Inserter) (rows int, err error) {
	if ch.notices = nil; s.IfNotExists && schema.IsNameTaken(binder.NewRelationName(schema, s.Into.Rel)) {
		ch.noticeSkipped("relation %q already exists", s.Into.Rel.Relname)
		return 0, nil
	}
	t, fill, err := binder.BindCreateAsContext(ctx, schema.WithLocale(ch.locale()), ch.sql, s, ch.Host.ParameterTypes())
	if err == nil {
		err = cmp.Or(ch.requireColumnFormat(t.Columns), ch.permitCheckCalls(ch.Host.LatestSchema(), t))
	}
	if err != nil {
		return 0, err
	}
	view := t.View
	t.View = nil
	if t, err = ch.createSharded(ch.Host.Tx(), schema, t); err != nil {
		return 0, err
	}
	if err := ch.createShards(ctx, t, nil); err != nil {
		return 0, err
	}
	if err := ch.lockForFill(ctx, t.QualifiedName(), view); err != nil {
		return 0, err
	}
	switch {
	case fill != nil && view != nil: // a query that works now then also works in REFRESH
		err = ch.runRestricted(t.Access.OwnerID(), func() (err error) {
			rows, err = ch.Host.Insert(ctx, fill, load)
			return err
		})
	case fill != nil:
		rows, err = ch.Host.Insert(ctx, fill, load)
	}
	if err == nil && view != nil {
		err = ch.setView(ctx, t.QualifiedName(), view)
	}
	return rows, err
}

// runCreateTableAs runs CREATE TABLE AS in the open transaction block, or in one of its own.
func (ch *Change) runCreateTableAs(ctx context.Context) (rows int, err error) {
	s := CreateTableAsOf(ch.node)
	err = ch.fillInTransaction(ctx, !s.Into.SkipData, func(schema *catalog.Schema, load bulk.Inserter) (err error) {
		rows, err = ch.createTableAs(ctx, schema, s, load)
		return err
	})
	return rows, err
}
