package catalog

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A table is restored with the types, functions and sequences that its definition needs and the database lacks. What cannot come with it,
// such as another table that a policy reads, must exist. Both are decided before any row is written, and again when the table is created.

// missingObjects are the objects of a backup that a table needs.
type missingObjects struct {
	// Types includes those that exist, whose numbers the table must get.
	Dependencies
	sequences []*Sequence
	// numbers maps the functions of the backup to those with the same signatures in the database.
	numbers map[uint32]uint32
}

// schema returns the definitions of a database in the backup.
func (b Backup) schema(r *Root) (*Schema, error) {
	s := &Schema{Tables: map[string]*Table{}, root: r}
	for _, row := range slices.Concat(b.rowsWithPrefix(r.tablesPrefix()), b.rowsWithPrefix(r.prefix+objectKeys)) {
		if err := s.addObject(&row); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// missingFor returns what s lacks for t, the restored form of a table of backup. together are the qualified names of the tables that this
// restore creates. It fails if something is missing that cannot be restored, or if an object of s would give the rows another meaning.
func (s *Schema) missingFor(backup *Schema, t *Table, together []string) (*missingObjects, error) {
	m := &missingObjects{numbers: map[uint32]uint32{}}
	c := collector{schema: backup, allCalls: true, seen: map[any]bool{}}
	for key, f := range backup.Functions {
		switch there := s.Functions[key]; {
		case there == nil:
		case !t.Dependencies.HasFunction(f): // no stored value is its result, so it may have been replaced since
			m.numbers[f.Number], c.seen[f] = there.Number, true
		default:
			m.numbers[f.Number] = there.Number
		}
	}
	c.addTable(t)
	for _, g := range t.Triggers {
		if f := backup.Functions[g.Function]; f != nil {
			c.addFunction(f)
		}
	}
	m.Types = c.Types
	if err := s.refuseOtherTypes(m.Types); err != nil {
		return nil, err
	}
	owners := map[sqlOwner]string{t: "table " + t.Name}
	for _, was := range m.Types {
		if err := s.requireNamespace(was.SchemaName()); err != nil {
			return nil, err
		}
		if s.Types[was.QualifiedName()] == nil {
			owners[was] = "type " + was.SQL()
		}
	}
	for _, f := range c.Functions {
		if there := s.Functions[f.Key()]; there != nil && !there.ComputesAs(f) {
			return nil, errOtherDefinition("function " + f.Name)
		} else if there != nil {
			continue
		}
		if err := cmp.Or(s.requireNamespace(f.SchemaName()), backup.refuseRowTypes(f)); err != nil {
			return nil, err
		}
		m.Functions, owners[f] = append(m.Functions, f), f.Kind()+" "+f.SchemaName()+"."+f.Name
	}
	for _, owner := range slices.SortedStableFunc(maps.Keys(owners), func(a, b sqlOwner) int { return strings.Compare(owners[a], owners[b]) }) {
		for _, name := range backup.relationsUsedBy(owner) {
			q := backup.Sequence(name)
			isOwn := q != nil && slices.ContainsFunc(t.Sequences, func(o OwnedSequence) bool { return o.Sequence == q.ID })
			switch {
			case s.IsNameTaken(name), slices.Contains(together, name), isOwn, slices.Contains(m.sequences, q):
			case q != nil:
				if err := s.requireNamespace(q.SchemaName()); err != nil {
					return nil, err
				}
				m.sequences = append(m.sequences, q)
			default:
				return nil, sqlstate.New(sqlstate.UndefinedTable, "%s needs relation %s, which does not exist", owners[owner], RelationLiteral(name)).
					With("", "Restore or create that relation first, or restore the whole database.")
			}
		}
	}
	return m, nil
}

// refuseRowTypes returns an error if a function of s takes or returns the rows of a table, whose type has another OID in each database.
func (s *Schema) refuseRowTypes(f *Function) error {
	for _, a := range slices.Concat(f.Args, f.Outputs, f.States, []Argument{{Type: f.Result}}) {
		if t := a.Type; t.OfRecords() && !t.Anonymous() && s.EnumOf(t) == nil {
			return sqlstate.New(sqlstate.UndefinedFunction, "%s %s.%s(%s) does not exist, and cannot be restored with a table", f.Kind(), f.SchemaName(), f.Name, f.Signature()).
				With("It takes or returns the rows of a table.", "Restore the whole database.")
		}
	}
	return nil
}

// relationsUsedBy returns the qualified names of the tables, views and sequences of s that the SQL of a definition names. For a quoted
// body it judges by the words.
func (s *Schema) relationsUsedBy(d sqlOwner) (names []string) {
	add := func(in *Schema, namespace, name string) {
		if name = in.Lookup(namespace, name); s.Table(name) != nil || s.Sequence(name) != nil {
			names = append(names, name)
		}
	}
	d.eachSQL(func(p Part, sql *string) {
		if p.Kind == ViewPart { // the rows of a materialized view are of use without its tables
			return
		}
		rewritePart(p, *sql, func(statement *pgquery.Node) bool {
			parse.Walk(statement.ProtoReflect(), func(n any) bool {
				if r, ok := n.(*pgquery.RangeVar); ok && r.Schemaname != "" {
					add(s, r.Schemaname, r.Relname)
				}
				if literal := storedsql.RelationLiteral(n); literal != nil {
					namespace, name := SplitRelationLiteral(literal.Sval)
					add(s, namespace, name)
				}
				return true
			})
			return false
		})
	})
	if f, ok := d.(*Function); ok && f.Extension == "" && f.Options.StandardBody() == nil {
		in := s.WithSearchPath(f.InlinePath(), "")
		for _, r := range plpgsql.Relations(f.Body) {
			add(in, r.Namespace, r.Name)
		}
		for _, literal := range plpgsql.RelationLiterals(f.Body, function.TakesClass) {
			namespace, name := SplitRelationLiteral(literal)
			add(in, namespace, name)
		}
	}
	return names
}

// definers describes the missing functions that run as their owners, as requireOwners needs them.
func (m *missingObjects) definers() map[uint32]string {
	objects := map[uint32]string{}
	for _, f := range m.Functions {
		if f.SecurityDefiner {
			objects[f.Access.OwnerID()] = f.Kind() + " " + f.Name
		}
	}
	return objects
}

// restoreDependencies creates the missing types and functions. It returns the table with the types and the pins of this database.
func (s *Schema) restoreDependencies(tx *txn.Tx, t *Table, m *missingObjects) (_ *Schema, _ *Table, err error) {
	if s, err = s.restoreExtensions(tx, &m.Dependencies); err != nil {
		return nil, nil, err
	}
	var changes typeChanges
	for _, was := range m.Types {
		if s.Types[was.QualifiedName()] == nil {
			if s, err = s.CreateType(tx, *changes.definition(was)); err != nil {
				return nil, nil, err
			}
		}
		changes = append(changes, typeChange{was, s.Types[was.QualifiedName()]})
	}
	for _, was := range m.Functions {
		if s.Functions[was.Key()] == nil { // otherwise its extension has created it
			f := changes.function(was)
			repin(&f, m.numbers) // which has its callees, unless they call it back
			if s, err = s.PutFunction(tx, f); err != nil {
				return nil, nil, err
			}
		}
		m.numbers[was.Number] = s.Functions[was.Key()].Number
	}
	t = changes.table(t)
	repin(t, m.numbers)
	return s, t, nil
}

// refuseOtherTypes returns an error if a type of s has the name of one in a backup, but would give its values another meaning.
func (s *Schema) refuseOtherTypes(list []*Type) error {
	var changes typeChanges
	for _, was := range list {
		there := s.Types[was.QualifiedName()]
		if there == nil {
			continue
		}
		if !there.includes(changes.definition(was)) {
			return errOtherDefinition("type " + was.SQL())
		}
		changes = append(changes, typeChange{was, there})
	}
	return nil
}

// requireNamespace returns an error unless the SQL schema exists, which a restored table needs.
func (s *Schema) requireNamespace(name string) error {
	if s.Namespace(name) == nil && name != systemCatalog {
		return sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", name).With("", "Create it before the table is restored.")
	}
	return nil
}

// errOtherDefinition returns the error for a type or function that the database defines differently than the backup.
func errOtherDefinition(what string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "%s is defined differently in the backup", what).
		With("", "Restore the table into another database, or restore the whole database.")
}

// includes reports whether the stored values of o are valid for t: equal domains or composite types, or an enum with at least o's labels.
func (t *Type) includes(o *Type) bool {
	if t.Domain != nil || o.Domain != nil || t.Composite != nil || o.Composite != nil {
		t = t.Copy()
		repin(t, nil)
		if t.Domain != nil && o.Domain != nil { // the same statement gives the same domain in each format
			t.Domain.WholeTypes = o.Domain.WholeTypes
		}
		return reflect.DeepEqual(t.Domain, o.Domain) && reflect.DeepEqual(t.Composite, o.Composite)
	}
	return t.Kind == o.Kind && !slices.ContainsFunc(o.Labels, func(l Label) bool {
		return !slices.ContainsFunc(t.Labels, func(m Label) bool { return m.Stored == l.Stored })
	})
}

// typeChanges convert the types of a backup to those of the same names in this database. At most one applies to each value type: the new
// OID of one type can be the old OID of another.
type typeChanges []typeChange

// valueType converts v by the first change that applies to it. It returns v if none does.
func (list typeChanges) valueType(v value.Type) value.Type {
	if i := slices.IndexFunc(list, func(c typeChange) bool { return c.old.OID() == v.Domain }); i >= 0 {
		base := list.valueType(v.Base())
		base.Domain, base.Collation = list[i].next.OID(), v.Collation
		return base
	}
	for _, c := range list {
		if c.old.IsTypeOf(v) {
			return c.valueType(v)
		}
	}
	return v
}

// definition returns a copy of a type with its parts converted. It has no pins: its functions come later.
func (list typeChanges) definition(old *Type) *Type {
	t := old.Copy()
	repin(t, nil)
	if old.Domain != nil {
		t.Domain.Base = list.valueType(old.Domain.Base)
	}
	if old.Composite != nil {
		t.Composite = &Composite{slices.Clone(old.Composite.Fields)}
		for i, f := range old.Composite.Fields {
			t.Composite.Fields[i].Type = list.valueType(f.Type)
		}
	}
	return t
}

// function returns a copy of a function with its types converted.
func (list typeChanges) function(old *Function) Function {
	f := *old.copyWithSQL()
	f.Result = list.valueType(f.Result)
	f.Outputs, f.States = slices.Clone(f.Outputs), slices.Clone(f.States)
	for _, parameters := range [][]Argument{f.Args, f.Outputs, f.States} {
		for i := range parameters {
			parameters[i].Type = list.valueType(parameters[i].Type)
		}
	}
	return f
}

// table returns a copy of a table with the types of its columns and index expressions converted.
func (list typeChanges) table(old *Table) *Table {
	t := old.copyWithSQL()
	for i := range t.Columns {
		t.Columns[i].Type = list.valueType(t.Columns[i].Type)
	}
	for _, x := range t.Indexes {
		for i := range x.Expressions {
			x.Expressions[i].Type = list.valueType(x.Expressions[i].Type)
		}
	}
	return t
}
