package catalog

import (
	"iter"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/inverted"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// Gin is the method whose indexes are all inverted.
const Gin = opclass.GIN

// Inverted reports whether the entries of an index come from TokenEntries, and not from IndexEntry.
func (x *Index) Inverted() bool {
	return x.Form != nil && (x.Form.Method == Gin || x.Form.Schemes != nil)
}

// Method returns the access method that an index was declared with. x may be nil.
func (x *Index) Method() string {
	if x == nil || x.Form == nil || x.Form.Method == "" {
		return opclass.BTree
	}
	return x.Form.Method
}

// DeclaredClass returns the operator class of a part of the key, empty for the default of its type. x may be nil.
func (x *Index) DeclaredClass(position int) string {
	if x != nil && x.Form != nil && x.Form.Suffixes != nil {
		for word := range strings.FieldsSeq(x.Form.Suffixes[position]) {
			if strings.HasSuffix(word, "_ops") {
				return word
			}
		}
	}
	return ""
}

// NeedsExtension reports whether an index has an operator class of an extension, for a type of another origin.
func (x *Index) NeedsExtension(name string) bool {
	return x.Form != nil && slices.Contains(x.Form.Extensions, name)
}

// InvertedColumn returns a column of the key of an inverted index, by its position in Columns.
func (x *Index) InvertedColumn(position int) inverted.Column {
	c := inverted.Column{Index: x.ID, Position: position, PathsOnly: x.DeclaredClass(position) == opclass.PathsOnly}
	if x.Form.Schemes != nil {
		c.Scheme = x.Form.Schemes[position]
	}
	return c
}

// tokensOf returns the sorted, distinct tokens of a row in an index, which must be from Table.Computed.
func (x *Index) tokensOf(values []value.Value) (list []string) {
	if values == nil || !x.HasTokens || !x.HasEntry(values) {
		return nil
	}
	for position, column := range x.Columns {
		list = x.InvertedColumn(position).AppendTokens(list, values[column])
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// TokenEntries returns the keys and values of a row's entries in an inverted index: one for each token, in the bucket of the row.
// It leaves out the tokens of except, which is nil or another version of the row. The table must be from Computed.
func (t *Table) TokenEntries(x *Index, values, except []value.Value) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		tokens := x.tokensOf(values)
		if len(tokens) == 0 {
			return
		}
		var suffix []byte
		owner := make([]value.Value, len(t.Key))
		for i, column := range t.Key {
			owner[i], suffix = values[column], row.AppendKey(suffix, values[column])
		}
		data, shared := slices.Clip(row.Append(nil, owner)), x.tokensOf(except)
		prefix := t.appendIndexPrefix(make([]byte, 0, 128), t.Bucket(values), x.ID)
		for _, token := range tokens {
			if _, skip := slices.BinarySearch(shared, token); !skip && !yield(string(append(append(prefix, token...), suffix...)), data) {
				return
			}
		}
	}
}
