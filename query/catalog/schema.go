package catalog

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Schema is a version of a database's catalog: all tables, sequences and namespaces. It is immutable.
type Schema struct {
	// Version grows with each change.
	Version uint64
	// Tables and Sequences are by QualifiedName: in PublicNamespace, that is the name. They are nil in a result of Root.LoadSince
	// and in its later versions, which share what has not changed. Table, Sequence, AllTables and AllSequences work for every Schema.
	Tables    map[string]*Table
	Sequences map[string]*Sequence
	// Functions are by Function.Key.
	Functions map[string]*Function
	// Types are by QualifiedName.
	Types map[string]*Type
	// Extensions are by name.
	Extensions map[string]*Extension
	// Namespaces are by name. PublicNamespace can be missing: see Schema.Namespace.
	Namespaces map[string]*Namespace
	// Defaults are the default privileges that ALTER DEFAULT PRIVILEGES has changed.
	Defaults []DefaultAccess
	// Groups are the existing groups of hash-sharded tables, which new tables can join.
	Groups []Group
	// Next is the next free ID for a table or a group. IDs from End on belong to other databases. In the first database End is 0:
	// its limit is fixed.
	Next, End uint32
	// Numbers is the highest Number of a table so far.
	Numbers uint32

	tables     persistentMap[Table]
	sequences  persistentMap[Sequence]
	functions  copyOnWrite
	types      copyOnWrite
	namespaces copyOnWrite
	extensions copyOnWrite
	overloads  copyOnWrite
	byName     map[string]*[]*Function // see Overloads
	// The indexes may be those of an earlier version: see updateIndex.
	tableIndex    atomic.Pointer[relationIndex[Table]]
	sequenceIndex atomic.Pointer[relationIndex[Sequence]]

	root        *Root            // of the database, nil: the first one
	log         string           // the prefix of the log rows of changes to the loaded version; empty: they are not logged
	edits       *catalogedit.Log // records the changes; may be nil
	applied     int              // how many of its edits WithEdits has applied
	derived     derivedValues    // see Derive
	path        *searchPath      // nil: defaultPath
	withoutPath *Schema          // the same without a path; may be nil
	locale      *value.Locale    // see WithLocale; may be nil
	body        *bodyScope       // see InBody; may be nil
}

// Table returns the table or view with a QualifiedName, nil if there is none.
//
//go:noinline // see eachTable
func (s *Schema) Table(name string) *Table { return getObject(s.tables, s.Tables, name) }

// Sequence returns the sequence with a QualifiedName, nil if there is none.
//
//go:noinline // see eachTable
func (s *Schema) Sequence(name string) *Sequence { return getObject(s.sequences, s.Sequences, name) }

// AllTables returns the tables and views, in no order.
func (s *Schema) AllTables() iter.Seq[*Table] {
	return func(yield func(*Table) bool) { s.eachTable(yield) }
}

// AllSequences returns the sequences, in no order.
func (s *Schema) AllSequences() iter.Seq[*Sequence] {
	return func(yield func(*Sequence) bool) { s.eachSequence(yield) }
}

// eachTable is not inlined: an importer does not analyze a generic function that it finds by inlining, and would allocate its arguments.
//
//go:noinline
func (s *Schema) eachTable(yield func(*Table) bool) { eachObject(s.tables, s.Tables, yield) }

//go:noinline
func (s *Schema) eachSequence(yield func(*Sequence) bool) {
	eachObject(s.sequences, s.Sequences, yield)
}

// TablesByName returns the tables and views for which keep is true, in the order of their qualified names. keep may be nil.
func (s *Schema) TablesByName(keep func(*Table) bool) (list []*Table) {
	for t := range s.AllTables() {
		if keep == nil || keep(t) {
			list = append(list, t)
		}
	}
	slices.SortFunc(list, func(a, b *Table) int { return cmp.Compare(a.QualifiedName(), b.QualifiedName()) })
	return list
}

// shareObjects gives s the objects of an earlier version. Changes of s do not affect that.
func (s *Schema) shareObjects(earlier *Schema) {
	s.Tables, s.Sequences = maps.Clone(earlier.Tables), maps.Clone(earlier.Sequences) // nil if the persistent maps are in use
	s.tables, s.sequences = earlier.tables, earlier.sequences
	s.shareIndexes(earlier)
	s.Functions, s.Types, s.Namespaces = earlier.Functions, earlier.Types, earlier.Namespaces
	s.Extensions, s.byName = earlier.Extensions, earlier.byName
	s.Defaults, s.Groups = earlier.Defaults, slices.Clip(earlier.Groups)
}

// Derive returns a value that is computed from the schema. It is computed once for each key, and cached with the schema. It must not
// depend on the search path: see DeriveByPath.
func (s *Schema) Derive(key string, of func() any) any {
	if s.withoutPath != nil {
		return s.withoutPath.Derive(key, of)
	}
	return s.DeriveByPath(key, of)
}

// DeriveByPath is Derive for values that also depend on the search path.
func (s *Schema) DeriveByPath(key string, of func() any) any {
	return s.derived.get(key, of)
}

// Index finds an index by its QualifiedName, with its table. The table is nil if there is none.
func (s *Schema) Index(name string) (*Table, Index) {
	namespace, name := SplitName(name)
	for t := range s.TablesWith(schemaindex.Name.Text(name)) {
		for _, x := range t.Indexes {
			if x.Name == name && t.SchemaName() == namespace {
				return t, x
			}
		}
	}
	return nil, Index{}
}

// IndexedTable returns the table with an index or a primary key of a given name, nil if there is none.
func (s *Schema) IndexedTable(name string) *Table {
	if t, _ := s.Index(name); t != nil {
		return t
	}
	namespace, name := SplitName(name)
	for t := range s.TablesWith(schemaindex.Name.Text(name)) {
		if t.SchemaName() == namespace && t.KeyName() == name && t.HasConstraint(name) {
			return t
		}
	}
	return nil
}

// Names returns the names of all tables, or of all indexes, in the search path.
func (s *Schema) Names(indexes bool) (list []string) {
	for t := range s.AllTables() {
		if !slices.Contains(s.SearchPath(), t.SchemaName()) {
			continue
		}
		if !indexes {
			list = append(list, t.Name)
			continue
		}
		for _, x := range t.Indexes {
			list = append(list, x.Name)
		}
	}
	return list
}

// IsNameTaken reports whether a table, a key, an index, a sequence or a composite type has a QualifiedName.
func (s *Schema) IsNameTaken(name string) bool {
	return s.Sequence(name) != nil || s.Table(name) != nil || s.IndexedTable(name) != nil || s.Types[name] != nil && s.Types[name].Composite != nil
}
