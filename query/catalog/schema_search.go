package catalog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A version of a schema inherits the inverted index of the version before. Its first search applies the difference between their persistent
// maps, so no change of a definition can miss the index. A schema with plain maps has no index, and a search tests all its relations.

// TablesWith returns the tables and views that have a term, in no order.
func (s *Schema) TablesWith(term schemaindex.Term) iter.Seq[*Table] {
	return func(yield func(*Table) bool) { s.searchTables(term, yield) }
}

// SequencesWith returns the sequences that have a term, in no order.
func (s *Schema) SequencesWith(term schemaindex.Term) iter.Seq[*Sequence] {
	return func(yield func(*Sequence) bool) { s.searchSequences(term, yield) }
}

// If another package inlined the call of a generic function, the body of its loop would escape to the heap.
//
//go:noinline
func (s *Schema) searchTables(term schemaindex.Term, yield func(*Table) bool) {
	search(&s.tableIndex, s.tables, s.Tables, term, yield)
}

//go:noinline
func (s *Schema) searchSequences(term schemaindex.Term, yield func(*Sequence) bool) {
	search(&s.sequenceIndex, s.sequences, s.Sequences, term, yield)
}

// TermTexts returns the texts with a prefix that the terms of a kind have, in no order. It may repeat some.
func (s *Schema) TermTexts(kind schemaindex.Kind, prefix string) []string {
	list := appendTexts(nil, &s.tableIndex, s.tables, s.Tables, kind, prefix)
	return appendTexts(list, &s.sequenceIndex, s.sequences, s.Sequences, kind, prefix)
}

// first returns the first result of a search, nil if there is none.
func first[T any](results iter.Seq[*T]) (found *T) {
	results(func(r *T) bool {
		found = r
		return false
	})
	return found
}

// A relationIndex is the index of one version of a persistentMap.
type relationIndex[T any] struct {
	index     schemaindex.Index
	relations persistentMap[T]
}

// updateIndex makes latest the index of relations, and returns it. That is nil if the map is not in use.
func updateIndex[T any](latest *atomic.Pointer[relationIndex[T]], relations persistentMap[T]) *relationIndex[T] {
	old := latest.Load()
	if relations.root == nil || (old != nil && old.relations == relations) {
		return old
	}
	if old == nil {
		old = new(relationIndex[T])
	}
	editor := old.index.Edit()
	eachChange(old.relations, relations, func(name string, before, after *T) {
		removed, added := make([]schemaindex.Term, 0, usualTerms), make([]schemaindex.Term, 0, usualTerms)
		for kind := range schemaindex.Kinds {
			removed, added = appendTerms(removed, before, kind), appendTerms(added, after, kind)
		}
		editor.Replace(name, removed, added)
	})
	next := &relationIndex[T]{editor.Index, relations}
	latest.Store(next)
	return next
}

// usualTerms is how many terms of a relation need no allocation.
const usualTerms = 32

// shareIndexes gives s the indexes of another version. It updates them there, or else each of its successors would repeat that work.
func (s *Schema) shareIndexes(other *Schema) {
	s.tableIndex.Store(updateIndex(&other.tableIndex, other.tables))
	s.sequenceIndex.Store(updateIndex(&other.sequenceIndex, other.sequences))
}

func search[T any](latest *atomic.Pointer[relationIndex[T]], relations persistentMap[T], plain map[string]*T, term schemaindex.Term, yield func(*T) bool) {
	if x := updateIndex(latest, relations); x != nil {
		x.index.Find(term, func(name string) bool { return yield(getObject(relations, nil, name)) })
		return
	}
	buffer := make([]schemaindex.Term, 0, usualTerms)
	eachObject(relations, plain, func(r *T) bool { return !slices.Contains(appendTerms(buffer, r, term.Kind), term) || yield(r) })
}

func appendTexts[T any](list []string, latest *atomic.Pointer[relationIndex[T]], relations persistentMap[T], plain map[string]*T, kind schemaindex.Kind, prefix string) []string {
	if x := updateIndex(latest, relations); x != nil {
		return x.index.AppendTexts(list, kind, prefix)
	}
	for _, r := range plain {
		for _, term := range appendTerms(nil, r, kind) {
			if strings.HasPrefix(term.Text, prefix) {
				list = append(list, term.Text)
			}
		}
	}
	return list
}

// appendTerms appends the terms of one kind that a table or a sequence has. Through an interface the list would escape to the heap.
func appendTerms(list []schemaindex.Term, relation any, kind schemaindex.Kind) []schemaindex.Term {
	if t, _ := relation.(*Table); t != nil {
		return t.appendTerms(list, kind)
	}
	if q, _ := relation.(*Sequence); q != nil && kind <= schemaindex.Namespace {
		return append(list, [...]schemaindex.Term{
			schemaindex.ID:        kind.Number(q.ID),
			schemaindex.OIDBlock:  schemaindex.OfOID(FirstOID + cmp.Or(q.Number, q.ID)*OIDsPerObject),
			schemaindex.Name:      kind.Text(q.Name),
			schemaindex.Namespace: kind.Text(q.SchemaName()),
		}[kind])
	}
	return list
}

func (t *Table) appendTerms(list []schemaindex.Term, kind schemaindex.Kind) []schemaindex.Term {
	switch kind {
	case schemaindex.ID:
		return append(list, kind.Number(t.ID))
	case schemaindex.OIDBlock:
		lastPart := uint32(max(int(t.LastIndex)+1, len(t.Columns), len(t.Triggers), len(t.Policies()))) // its OID can lie in a later block
		for block := range lastPart/OIDsPerObject + 1 {
			list = append(list, schemaindex.OfOID(FirstOID+(t.number()+block)*OIDsPerObject))
		}
	case schemaindex.Name:
		return t.appendNames(list)
	case schemaindex.Namespace:
		return append(list, kind.Text(t.SchemaName()))
	case schemaindex.HashGroup:
		if t.Group.Method == Hash {
			return append(list, kind.Number(t.Group.ID))
		}
	case schemaindex.References:
		for i := range t.ForeignKeys {
			list = append(list, kind.Text(t.ForeignKeys[i].References))
		}
	case schemaindex.Parent:
		for i := 0; t.Inheritance != nil && i < len(t.Inheritance.Parents); i++ {
			list = append(list, kind.Text(t.Inheritance.Parents[i]))
		}
	case schemaindex.OwnsSequence:
		for _, o := range t.Sequences {
			list = append(list, kind.Number(o.Sequence))
		}
	case schemaindex.Word:
		t.eachSQL(func(_ Part, sql *string) {
			for word := range storedsql.Words(*sql) {
				list = append(list, schemaindex.OfWord(word))
			}
		})
	case schemaindex.IndexConstant:
		t.eachSQL(func(p Part, sql *string) {
			if (p.Kind == IndexPart || p.Kind == PartitionKeyPart) && *sql != "" {
				list = appendConstants(list, *sql)
			}
		})
	}
	return list
}

func (t *Table) appendNames(list []schemaindex.Term) []schemaindex.Term {
	list = append(list, schemaindex.Name.Text(t.Name))
	if t.HasPrimaryKey() {
		list = append(list, schemaindex.Name.Text(t.KeyName()))
	}
	for i := range t.Indexes {
		list = append(list, schemaindex.Name.Text(t.Indexes[i].Name))
	}
	for i := range t.Checks {
		list = append(list, schemaindex.Name.Text(t.Checks[i].Name))
	}
	for i := range t.ForeignKeys {
		list = append(list, schemaindex.Name.Text(t.ForeignKeys[i].Name))
	}
	for i := range t.Triggers {
		list = append(list, schemaindex.Name.Text(t.Triggers[i].Name))
	}
	return list
}

func appendConstants(list []schemaindex.Term, sql string) []schemaindex.Term {
	var scan parse.Scanner
	if scan.Scan(sql) == nil {
		for _, c := range scan.Constants {
			list = append(list, schemaindex.IndexConstant.Text(strings.Trim(sql[c.Start:c.End], "'")))
		}
	}
	return list
}
