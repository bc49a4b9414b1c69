package ddl

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/txn"
)

// Binding a view finds what it depends on. That is slow, so only the views are bound whose text could refer to the relation.

// viewsOf returns the views that read a table, or if column is not negative that column of it. It leaves out the views whose qualified
// names are in dropped.
func viewsOf(schema *catalog.Schema, t *catalog.Table, column int, dropped map[string]bool) []*catalog.Table {
	name := t.QualifiedName()
	return slices.DeleteFunc(viewsMentioning(schema, name, dropped), func(v *catalog.Table) bool { return !readsRelation(schema, v, name, column) })
}

// dependentViews is viewsOf for a table or a sequence, by its qualified name. Without a column it includes the views that name it in a string.
func dependentViews(schema *catalog.Schema, relation string, column int, dropped map[string]bool) []*catalog.Table {
	return slices.DeleteFunc(viewsMentioning(schema, relation, dropped), func(v *catalog.Table) bool {
		return v.QualifiedName() == relation || !readsRelation(schema, v, relation, column) && (column >= 0 || !v.NamesRelation(relation))
	})
}

func readsRelation(schema *catalog.Schema, v *catalog.Table, relation string, column int) bool {
	return slices.ContainsFunc(binder.ViewReads(schema, v), func(n plan.RequiredPrivilege) bool {
		_, reads := n.Columns[column]
		return n.Table != nil && n.Table.QualifiedName() == relation && (column < 0 || reads) || n.Sequence != nil && n.Sequence.QualifiedName() == relation
	})
}

// viewsMentioning returns the views whose text has the name of a relation, or of a function that can return its rows, in the order of their OIDs.
func viewsMentioning(schema *catalog.Schema, relation string, dropped map[string]bool) (list []*catalog.Table) {
	_, bare := catalog.SplitName(relation)
	names := []string{bare}
	if t := schema.Table(relation); t != nil && len(schema.Functions) > 0 {
		row := system.RowType(t).OID
		for _, f := range schema.Functions {
			if f.Result.OID == row || slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic) {
				names = append(names, f.Name)
			}
		}
	}
	for _, name := range names {
		for v := range schema.TablesWith(schemaindex.OfWord(storedsql.WordOf(name))) {
			if v.View != nil && storedsql.Mentions(v.View.Query, name) && !dropped[v.QualifiedName()] {
				list = append(list, v)
			}
		}
	}
	slices.SortFunc(list, func(a, b *catalog.Table) int { return cmp.Compare(system.TableOID(a), system.TableOID(b)) })
	return slices.Compact(list)
}

// describeRelation returns a table or a view as messages about dependent objects name it.
func describeRelation(schema *catalog.Schema, t *catalog.Table) string {
	return t.Kind() + " " + system.QuotedName(schema, t.SchemaName(), t.Name)
}

// dropDependentViews drops the policies and the dependentViews of a relation or a column, before that is dropped. description names it in errors. Without
// CASCADE it fails if there are any.
func (ch *Change) dropDependentViews(tx *txn.Tx, schema *catalog.Schema, relation string, column int, description string, r *dropSet) (_ *catalog.Schema, err error) {
	if policies := policiesReading(schema, relation, column); policies != nil {
		if schema, err = dropDependents(schema, ch.dependentsInSQL(tx, schema, policies, r), description, r); err != nil {
			return nil, err
		}
	}
	views := dependentViews(schema, relation, column, r.names)
	if len(views) > 0 && !r.cascade {
		return nil, errDependentViews(schema, views, description, r)
	}
	for _, v := range views {
		if v = schema.Table(v.QualifiedName()); v == nil { // dropped with another view
			continue
		}
		r.cascaded, r.names[v.QualifiedName()] = append(r.cascaded, describeRelation(schema, v)), true // views can depend on each other
		if schema, err = ch.dropRelation(tx, schema, v, r); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// errDependentViews returns the error of a DROP without CASCADE, with the views that depend on the object, and those that depend on them.
func errDependentViews(schema *catalog.Schema, views []*catalog.Table, description string, r *dropSet) error {
	var lines []string
	named := map[*catalog.Table]bool{}
	var add func(list []*catalog.Table, description string)
	add = func(list []*catalog.Table, description string) {
		list = slices.DeleteFunc(list, func(v *catalog.Table) bool { return named[v] })
		for _, v := range list {
			lines, named[v] = append(lines, describeRelation(schema, v)+" depends on "+description), true
		}
		for _, v := range list {
			add(dependentViews(schema, v.QualifiedName(), -1, r.names), describeRelation(schema, v))
		}
	}
	add(views, description)
	return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", description).
		With(strings.Join(lines, "\n"), "Use DROP ... CASCADE to drop the dependent objects too.")
}
