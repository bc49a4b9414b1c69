package ddl

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A dependent is an object, or a part of one, that must be dropped before another.
type dependent struct {
	description string
	// drop does nothing if the dependent has gone with another one.
	drop func(schema *catalog.Schema) (*catalog.Schema, error)
}

// dropDependents drops the dependents of an object, or fails without CASCADE. description names the object.
func dropDependents(schema *catalog.Schema, list []dependent, description string, r *dropSet) (_ *catalog.Schema, err error) {
	list = slices.CompactFunc(list, func(a, b dependent) bool { return a.description == b.description })
	if len(list) > 0 && !r.cascade {
		lines := make([]string, len(list))
		for i, d := range list {
			lines[i] = d.description + " depends on " + description
		}
		return nil, errDependents(description, lines)
	}
	for _, d := range list {
		at, before := len(r.cascaded), schema
		if schema, err = d.drop(schema); err != nil {
			return nil, err
		}
		if schema != before {
			r.cascaded = slices.Insert(r.cascaded, at, d.description)
		}
	}
	return schema, nil
}

func errDependents(description string, lines []string) error {
	return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", description).
		With(strings.Join(lines, "\n"), "Use DROP ... CASCADE to drop the dependent objects too.")
}

// drops reports whether the statement drops the definition that has some SQL anyway.
func (r *dropSet) drops(p catalog.StoredSQL) bool {
	return (p.Table != nil && r.names[p.Table.QualifiedName()]) || (p.Domain != nil && r.numbers[p.Domain.Number]) || (p.Function != nil && r.numbers[p.Function.Number])
}

// dependentsInSQL returns what must be dropped with some stored SQL, as PostgreSQL decides it. It leaves out the definitions that the
// statement drops anyway.
func (ch *Change) dependentsInSQL(tx *txn.Tx, schema *catalog.Schema, parts []catalog.StoredSQL, r *dropSet) (list []dependent) {
	for _, p := range parts {
		if r.drops(p) {
			continue
		}
		list = append(list, dependent{describeSQL(schema, p), func(schema *catalog.Schema) (*catalog.Schema, error) {
			switch {
			case p.Function != nil:
				return ch.dropFunction(tx, schema, p.Function, r)
			case p.Domain != nil:
				return ch.dropPartOfDomain(tx, schema, p, r)
			}
			return ch.dropPartOfTable(tx, schema, p, r)
		}})
	}
	return list
}

// describeSQL names what is dropped with some stored SQL.
func describeSQL(schema *catalog.Schema, p catalog.StoredSQL) string {
	switch {
	case p.Function != nil:
		return describeFunction(p.Function)
	case p.Domain != nil && p.Kind == catalog.CheckPart:
		return "constraint " + p.Name
	case p.Domain != nil:
		return "type " + p.Domain.Name
	}
	table := describeRelation(schema, p.Table)
	return map[catalog.PartKind]string{
		catalog.DefaultPart: "default value for column " + p.Name + " of " + table, catalog.GeneratedPart: "column " + p.Name + " of " + table,
		catalog.CheckPart: "constraint " + p.Name + " on " + table, catalog.IndexPart: "index " + p.Name,
		catalog.TriggerPart: "trigger " + p.Name + " on " + table, catalog.ViewPart: table, catalog.PartitionKeyPart: table,
		catalog.PolicyPart: "policy " + p.Name + " on " + table,
	}[p.Kind]
}

// dropPartOfDomain drops a check of a domain, or for its default the whole domain.
func (ch *Change) dropPartOfDomain(tx *txn.Tx, schema *catalog.Schema, p catalog.StoredSQL, r *dropSet) (*catalog.Schema, error) {
	old := schema.Types[p.Domain.QualifiedName()]
	switch {
	case old == nil:
		return schema, nil
	case p.Kind == catalog.DefaultPart:
		return ch.dropType(tx, schema, old, r)
	}
	t := old.Copy()
	t.Domain.Checks = slices.DeleteFunc(t.Domain.Checks, func(c catalog.Check) bool { return c.Name == p.Name })
	return schema.AlterType(tx, old, t)
}

// dropPartOfTable drops a view, or a default, a check, an index or a trigger. For a GeneratedPart it drops the column, generated or not.
func (ch *Change) dropPartOfTable(tx *txn.Tx, schema *catalog.Schema, p catalog.StoredSQL, r *dropSet) (*catalog.Schema, error) {
	old := schema.Table(p.Table.QualifiedName())
	if old == nil {
		return schema, nil
	}
	t := old.Copy()
	switch column := t.Column(p.Name); {
	case p.Kind == catalog.ViewPart, p.Kind == catalog.PartitionKeyPart:
		r.names[old.QualifiedName()] = true // views can depend on each other
		return ch.dropRelation(tx, schema, old, r)
	case p.Kind == catalog.IndexPart && slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == p.Name }):
		return ch.dropIndex(tx, schema, catalog.QualifiedName(t.Namespace, p.Name), r)
	case p.Kind == catalog.GeneratedPart && column >= 0:
		return ch.alterTableWithSQL(r.ctx, tx, schema, "alter table "+syntax.QuotedTable(t)+" drop column "+syntax.QuoteName(p.Name)+" cascade")
	case p.Kind == catalog.DefaultPart && column >= 0:
		t.Columns[column].Default = ""
	case p.Kind == catalog.CheckPart && t.HasConstraint(p.Name):
		t.Checks = slices.DeleteFunc(t.Checks, func(c catalog.Check) bool { return c.Name == p.Name })
	case p.Kind == catalog.PolicyPart && t.Policy(p.Name) >= 0:
		s := t.EditSecurity()
		s.Policies = slices.DeleteFunc(s.Policies, func(o catalog.Policy) bool { return o.Name == p.Name })
	case p.Kind == catalog.TriggerPart && t.Trigger(p.Name) >= 0:
		t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.Name == p.Name })
	default:
		return schema, nil
	}
	return schema.Alter(tx, old, t)
}

// dropReferencesTo drops the stored SQL that reads a relation or names it in a string. Without CASCADE it fails if there is any. The SQL
// of the relation itself and of owner does not count. owner may be nil.
func (ch *Change) dropReferencesTo(tx *txn.Tx, schema *catalog.Schema, relation string, owner *catalog.Table, description string, r *dropSet) (*catalog.Schema, error) {
	return ch.dropStoredSQL(tx, schema, referencesTo(schema, relation, owner), description, r)
}

func referencesTo(schema *catalog.Schema, relation string, owner *catalog.Table) []catalog.StoredSQL {
	_, bare := catalog.SplitName(relation)
	list := readersOf(schema, relation, -1)
	for _, p := range schema.SQLMentioning(bare) {
		ofOwner := p.Table != nil && owner != nil && p.Table.ID == owner.ID
		if !ofOwner && !slices.Contains(list, p) && p.NamesRelation(relation) {
			list = append(list, p)
		}
	}
	return slices.DeleteFunc(list, func(p catalog.StoredSQL) bool { return p.Table != nil && p.Table.QualifiedName() == relation })
}

// dropStoredSQL is dropDependents for stored SQL. The error also has what depends on the views among it.
func (ch *Change) dropStoredSQL(tx *txn.Tx, schema *catalog.Schema, parts []catalog.StoredSQL, description string, r *dropSet) (*catalog.Schema, error) {
	if r.cascade || len(parts) == 0 {
		return dropDependents(schema, ch.dependentsInSQL(tx, schema, parts, r), description, r)
	}
	var lines []string
	named := map[string]bool{}
	var add func(parts []catalog.StoredSQL, description string)
	add = func(parts []catalog.StoredSQL, description string) {
		var views []*catalog.Table
		for _, p := range parts {
			dependent := describeSQL(schema, p)
			if r.drops(p) || named[dependent] {
				continue
			}
			lines, named[dependent] = append(lines, dependent+" depends on "+description), true
			if p.Kind == catalog.ViewPart {
				views = append(views, p.Table)
			}
		}
		for _, v := range views {
			add(referencesTo(schema, v.QualifiedName(), nil), describeRelation(schema, v))
		}
	}
	add(parts, description)
	if lines != nil {
		return nil, errDependents(description, lines)
	}
	return schema, nil
}

// dropReferencesToSequences is dropReferencesTo for some sequences that a table owns.
func (ch *Change) dropReferencesToSequences(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, owned []catalog.OwnedSequence, description string, r *dropSet) (_ *catalog.Schema, err error) {
	for _, o := range owned {
		if q := schema.SequenceByID(o.Sequence); q != nil {
			if schema, err = ch.dropReferencesTo(tx, schema, q.QualifiedName(), t, description, r); err != nil {
				return nil, err
			}
		}
	}
	return schema, nil
}

// callersOf returns the stored SQL that calls a function, and its triggers.
func callersOf(schema *catalog.Schema, f *catalog.Function) []catalog.StoredSQL {
	list := slices.DeleteFunc(schema.SQLMentioning(f.Name), func(p catalog.StoredSQL) bool {
		return !binder.Calls(schema, p, f)
	})
	if f.Returns != catalog.ReturnsTrigger {
		return list
	}
	for _, t := range sortedTables(schema) {
		for _, g := range t.Triggers {
			if g.Function == f.Key() {
				list = append(list, catalog.StoredSQL{Part: catalog.Part{Kind: catalog.TriggerPart, Name: g.Name}, Table: t})
			}
		}
	}
	return list
}
