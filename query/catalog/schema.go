package catalog

import (
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Schema is a version of a database's catalog: all tables, sequences and namespaces. It is immutable.
type Schema struct {
	// Version grows with each change.
	Version uint64
	// Tables and Sequences are by QualifiedName: in PublicNamespace, that is the name.
	Tables    map[string]*Table
	Sequences map[string]*Sequence
	// Functions are by Function.Key.
	Functions map[string]*Function
	// Types are by QualifiedName.
	Types map[string]*Type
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

	root        *Root         // of the database, nil: the first one
	log         string        // the prefix of the log rows of changes to the loaded version; empty: they are not logged
	derived     sync.Map      // by key: see Derive
	path        *searchPath   // nil: defaultPath
	withoutPath *Schema       // the same without a path; may be nil
	locale      *value.Locale // see WithLocale; may be nil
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
	if v, there := s.derived.Load(key); there {
		return v
	}
	v, _ := s.derived.LoadOrStore(key, of())
	return v
}

// Index finds an index by its QualifiedName, with its table. The table is nil if there is none.
func (s *Schema) Index(name string) (*Table, Index) {
	namespace, name := SplitName(name)
	for _, t := range s.Tables {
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
	for _, t := range s.Tables {
		if t.SchemaName() == namespace && t.KeyName() == name && t.HasConstraint(name) {
			return t
		}
	}
	return nil
}

// Names returns the names of all tables, or of all indexes, in the search path.
func (s *Schema) Names(indexes bool) (list []string) {
	for _, t := range s.Tables {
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
	return s.Sequences[name] != nil || s.Tables[name] != nil || s.IndexedTable(name) != nil || s.Types[name] != nil && s.Types[name].Composite != nil
}
