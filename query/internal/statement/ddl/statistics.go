package ddl

import (
	"cmp"
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// statisticsCommand returns the command of a statement about a catalog.StatisticsObject, empty for other statements.
func statisticsCommand(n *pgquery.Node) string {
	switch {
	case n.GetCreateStatsStmt() != nil:
		return "CREATE STATISTICS"
	case n.GetDropStmt().GetRemoveType() == pgquery.ObjectType_OBJECT_STATISTIC_EXT:
		return "DROP STATISTICS"
	case n.GetAlterOwnerStmt().GetObjectType() == pgquery.ObjectType_OBJECT_STATISTIC_EXT:
		return "ALTER STATISTICS"
	}
	return ""
}

// findStatistics returns the table of a statistics object and its position there, or nil.
func findStatistics(schema *catalog.Schema, namespace, name string) (*catalog.Table, int) {
	path := schema.SearchPath()
	if namespace != "" {
		path = []string{namespace}
	}
	for _, in := range path {
		for t := range schema.AllTables() {
			if i := slices.IndexFunc(t.ShownClauses().Statistics, func(o catalog.StatisticsObject) bool { return o.Name == name }); i >= 0 && t.SchemaName() == in {
				return t, i
			}
		}
	}
	return nil, 0
}

// changeStatisticsIn runs a statement of statisticsCommand, for the owner of the table.
func (ch *Change) changeStatisticsIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	ch.notices = nil
	a, err := ch.Host.Authority(ctx)
	if err != nil {
		return err
	}
	drop, alter := ch.node.GetDropStmt(), ch.node.GetAlterOwnerStmt()
	names := drop.GetObjects()
	if alter != nil {
		names = []*pgquery.Node{alter.Object}
	} else if drop == nil {
		return ch.createStatistics(tx, schema, a)
	}
	for j := 0; err == nil && j < len(names); j++ {
		namespace, name := parse.QualifiedName(names[j].GetList().GetItems())
		switch t, i := findStatistics(schema, namespace, name); {
		case t == nil && drop.GetMissingOk():
			ch.noticeSkipped("statistics object %q does not exist", name)
		case t == nil:
			err = sqlstate.New(sqlstate.UndefinedObject, "statistics object %q does not exist", name)
		case a.RequireOwner(acl.TableObject(t)) != nil:
			err = acl.Denied("must be owner of statistics object %s", name)
		case alter != nil:
			if owner, err := ch.newOwner(ctx, alter.Newowner); err != nil || owner != t.Access.OwnerID() {
				return cmp.Or[error](err, sqlstate.New(sqlstate.FeatureNotSupported, "statistics with another owner than their table are not supported"))
			}
		default:
			t = t.Copy()
			c := t.EditClauses()
			c.Statistics = slices.Delete(c.Statistics, i, i+1)
			schema, err = schema.AlterSparingWriters(tx, t)
		}
	}
	return err
}

func (ch *Change) createStatistics(tx *txn.Tx, schema *catalog.Schema, a *acl.Authority) error {
	s := ch.node.GetCreateStatsStmt()
	if len(s.Relations) != 1 || s.Relations[0].GetRangeVar() == nil || s.Defnames == nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "CREATE STATISTICS needs a name and a single relation")
	}
	t, err := binder.Table(schema, ch.sql, s.Relations[0].GetRangeVar())
	if err != nil {
		return err
	}
	o, err := bindStatistics(t, s)
	if err = cmp.Or(a.RequireOwner(acl.TableObject(t)), err); err != nil {
		return err
	}
	if other, _ := findStatistics(schema, t.SchemaName(), o.Name); other != nil && s.IfNotExists {
		ch.noticeSkipped("statistics object %q already exists", o.Name)
		return nil
	} else if other != nil {
		return sqlstate.New(sqlstate.DuplicateObject, "statistics object %q already exists", o.Name)
	}
	t = t.Copy()
	c := t.EditClauses()
	c.Statistics = append(c.Statistics, o)
	_, err = schema.AlterSparingWriters(tx, t)
	return err
}

func bindStatistics(t *catalog.Table, s *pgquery.CreateStatsStmt) (o catalog.StatisticsObject, err error) {
	namespace, name := parse.QualifiedName(s.Defnames)
	o.Name = name
	if namespace != "" && namespace != t.SchemaName() {
		return o, sqlstate.New(sqlstate.FeatureNotSupported, "statistics in another schema than their table are not supported")
	}
	for _, n := range s.Exprs {
		name := n.GetStatsElem().Name
		switch i := t.Column(name); {
		case name == "":
			return o, sqlstate.New(sqlstate.FeatureNotSupported, "statistics of an expression are not supported")
		case i < 0 || t.Columns[i].Hidden:
			return o, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", name)
		case slices.Contains(o.Columns, i):
			return o, sqlstate.New(sqlstate.DuplicateColumn, "duplicate column name in statistics definition")
		default:
			o.Columns = append(o.Columns, i)
		}
	}
	slices.Sort(o.Columns)
	if len(o.Columns) < 2 || len(o.Columns) > 8 {
		return o, sqlstate.New(sqlstate.InvalidObjectDefinition, "extended statistics require 2 to 8 columns")
	}
	all := []string{"ndistinct", "dependencies", "mcv"}
	for _, kind := range all {
		if slices.ContainsFunc(s.StatTypes, func(n *pgquery.Node) bool { return n.GetString_().GetSval() == kind }) {
			o.Kinds = append(o.Kinds, kind)
		}
	}
	if len(o.Kinds) < len(s.StatTypes) {
		return o, sqlstate.New(sqlstate.SyntaxError, "unrecognized or repeated statistics kind")
	} else if len(o.Kinds) == len(all) {
		o.Kinds = nil
	}
	return o, nil
}
