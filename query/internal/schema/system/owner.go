package system

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
)

// An owner is a definition with rows in system relations. The rows of a table include those of its columns, indexes, constraints,
// triggers and row type.
type owner struct {
	oid        uint32
	schema     string // its namespace, or the name of a namespace
	definition any    // a pointer to a Table, Sequence, Type, Function or Extension of package catalog; nil for a namespace
}

func tableOwner(t *catalog.Table) owner { return owner{tableOID(t), t.SchemaName(), t} }

func sequenceOwner(q *catalog.Sequence) owner { return owner{SequenceOID(q), q.SchemaName(), q} }

// sortOwners sorts owners by their OIDs, which is the order of their rows, and removes duplicates.
func sortOwners(list []owner) []owner {
	slices.SortFunc(list, func(a, b owner) int { return cmp.Compare(a.oid, b.oid) })
	return slices.Compact(list)
}

// Terms that only otherOwners have: all of them, and those with a row type or with SQL that may name a relation.
var everyOther, mayUseRelations = schemaindex.Kinds.Number(0), schemaindex.Kinds.Number(1)

// indexOtherOwners implements otherOwners.
func (w *pgCatalog) indexOtherOwners() map[schemaindex.Term][]owner {
	byTerm := map[schemaindex.Term][]owner{}
	add := func(o owner, terms ...schemaindex.Term) {
		for _, term := range terms {
			byTerm[term] = append(byTerm[term], o)
		}
	}
	addNamed := func(o owner, name string) {
		add(o, everyOther, schemaindex.OfOID(o.oid), schemaindex.Name.Text(name), schemaindex.Namespace.Text(o.schema))
	}
	for name, oid := range w.namespaces {
		addNamed(owner{oid, name, nil}, name)
	}
	for _, f := range w.schema.Functions {
		o := owner{functionOID(f), f.SchemaName(), f}
		addNamed(o, f.Name)
		if IsRowType(f.Result) || f.Options.StandardBody() != nil || slices.ContainsFunc(f.Parameters(), func(p catalog.Parameter) bool { return IsRowType(p.Type) || p.Default != "" }) {
			add(o, mayUseRelations)
		}
	}
	for _, e := range w.schema.Extensions {
		addNamed(owner{extensionAddress(e).oid, e.Namespace, e}, e.Name)
	}
	for _, t := range w.schema.Types {
		o := owner{t.OID(), t.SchemaName(), t}
		addNamed(o, t.Name)
		if t.Domain != nil {
			add(o, mayUseRelations)
		}
		(&scope{types: []*catalog.Type{t}}).eachDomainCheck(func(_ *catalog.Type, c *catalog.Check, oid uint32) {
			add(o, schemaindex.OfOID(oid), schemaindex.Name.Text(c.Name))
		})
	}
	return byTerm
}

// eachOwnerWith yields the owners that have a term. It may repeat some.
func (w *pgCatalog) eachOwnerWith(term schemaindex.Term, yield func(owner) bool) {
	for t := range w.schema.TablesWith(term) {
		if !yield(tableOwner(t)) {
			return
		}
	}
	for q := range w.schema.SequencesWith(term) {
		if !yield(sequenceOwner(q)) {
			return
		}
	}
	for _, o := range w.otherOwners()[term] {
		if !yield(o) {
			return
		}
	}
}

// allOwners returns all owners in the order of their rows.
func (w *pgCatalog) allOwners() []owner {
	list := slices.Clone(w.otherOwners()[everyOther])
	for t := range w.schema.AllTables() {
		list = append(list, tableOwner(t))
	}
	for q := range w.schema.AllSequences() {
		list = append(list, sequenceOwner(q))
	}
	return sortOwners(list)
}

// A scope has the objects whose rows a fill function adds. The function must find any other object through the schema.
type scope struct {
	builtIn    bool // the system relations, and the built-in types and functions
	tables     []*table
	sequences  []*object
	types      []*catalog.Type
	routines   []*catalog.Function
	functions  []*catalog.Function // the routines that pg_proc lists
	extensions []*catalog.Extension
	schemas    []string
}

func scopeOf(owners ...owner) (s scope) {
	for _, o := range owners {
		switch d := o.definition.(type) {
		case *catalog.Table:
			s.tables = append(s.tables, tableOf(d))
		case *catalog.Sequence:
			s.sequences = append(s.sequences, sequenceObject(d))
		case *catalog.Type:
			s.types = append(s.types, d)
		case *catalog.Function:
			s.routines = append(s.routines, d)
			if d.Form.IsCallable() {
				s.functions = append(s.functions, d)
			}
		case *catalog.Extension:
			s.extensions = append(s.extensions, d)
		default:
			s.schemas = append(s.schemas, o.schema)
		}
	}
	return s
}

// systemRelations returns the system relations in the scope.
func (s *scope) systemRelations() []*Relation {
	if s.builtIn {
		return sortedRelations
	}
	return nil
}

// scopeOfOID returns a small scope with the owner of an OID, if there is one.
func (w *pgCatalog) scopeOfOID(oid uint32) *scope {
	owners := make([]owner, 0, 1)
	w.eachOwnerWith(schemaindex.OfOID(oid), func(o owner) bool {
		owners = append(owners, o)
		return true
	})
	s := scopeOf(sortOwners(owners)...)
	s.builtIn = !IsCreatedOID(oid)
	return &s
}

// withAll returns w with all objects in its scope.
func (w *pgCatalog) withAll() *pgCatalog {
	c := *w
	c.scope = scopeOf(w.allOwners()...)
	c.builtIn = true
	return &c
}
