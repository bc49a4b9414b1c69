package binder

import (
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// conditionFields parses the WHEN clause of a trigger. It returns the tree, and the nodes in it that name the given column of
// OLD or NEW. Both are nil without that clause.
func conditionFields(g *catalog.Trigger, column string) (tree *pgquery.Node, fields []*pgquery.String, err error) {
	if g.Condition == "" {
		return nil, nil, nil
	}
	if tree, err = parseExpr(g.Condition); err != nil {
		return nil, nil, err
	}
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.ColumnRef); ok && len(r.Fields) == 2 && r.Fields[1].GetString_().GetSval() == column {
			fields = append(fields, r.Fields[1].GetString_())
		}
		return true
	})
	return tree, fields, nil
}

// renameInTriggers replaces the name of a column in the WHEN clauses of a table's triggers. UPDATE OF stores positions.
func renameInTriggers(t *catalog.Table, from, to string) error {
	for i := range t.Triggers {
		tree, fields, err := conditionFields(&t.Triggers[i], from)
		for _, f := range fields {
			f.Sval = to
		}
		if len(fields) > 0 {
			t.Triggers[i].Condition, err = deparse(tree)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// triggersUsing returns the names of the triggers that have a column in UPDATE OF or in WHEN.
func triggersUsing(t *catalog.Table, column int) (names []string, err error) {
	for i := range t.Triggers {
		g := &t.Triggers[i]
		_, fields, err := conditionFields(g, t.Columns[column].Name)
		if err != nil {
			return nil, err
		}
		if len(fields) > 0 || slices.Contains(g.Columns, column) {
			names = append(names, g.Name)
		}
	}
	return names, nil
}

// dropTriggersUsing drops the triggers that use a column which is about to be dropped. It refuses without CASCADE.
func dropTriggersUsing(t *catalog.Table, column int, cascade bool) error {
	names, err := triggersUsing(t, column)
	if len(names) > 0 && !cascade {
		what := fmt.Sprintf("column %s of table %s", t.Columns[column].Name, t.Name)
		return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", what).
			With(fmt.Sprintf("trigger %s on table %s depends on %s", names[0], t.Name, what), "Use DROP ... CASCADE to drop the dependent objects too.")
	}
	t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return slices.Contains(names, g.Name) })
	return err
}

// refuseRetypeForTriggers returns an error if a trigger uses a column whose type is about to change.
func refuseRetypeForTriggers(t *catalog.Table, column int) error {
	names, err := triggersUsing(t, column)
	if len(names) > 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used in a trigger definition").
			With(fmt.Sprintf("trigger %s on table %s depends on column %q", names[0], t.Name, t.Columns[column].Name), "")
	}
	return err
}
