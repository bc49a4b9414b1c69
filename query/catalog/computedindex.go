package catalog

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/inverted"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Expression is a part of an index's key that is computed from a row.
type Expression struct {
	// Text is an SQL expression of immutable functions, so that the entry of a row never changes by itself.
	Text string
	Type value.Type
	// Name is the name of the index column, as in pg_attribute.
	Name string
}

// An IndexForm has the clauses of CREATE INDEX that only affect how the index is displayed, unless it is an inverted one
// or has an Exclusion.
type IndexForm struct {
	Method string `json:",omitempty"` // empty: btree
	// Suffixes follow the parts of the key: operator classes and orders. There are none, or as many as Columns.
	Suffixes []string `json:",omitempty"`
	Include  []int    `json:",omitempty"`
	With     string   `json:",omitempty"`
	// Schemes has those of the parts of an inverted index. It is nil for a GIN index whose parts all have inverted.Containers.
	Schemes []inverted.Scheme `json:",omitempty"`
	// Extensions provide operator classes of the index, but not the types of their columns.
	Extensions []string   `json:",omitempty"`
	Exclusion  *Exclusion `json:",omitempty"`
}

// Computes reports whether an index has expressions or a condition, or is inverted, so that its entries must be computed from
// the row.
func (x *Index) Computes() bool { return len(x.Expressions) > 0 || x.Condition != "" || x.Inverted() }

// AllColumns returns the columns of the key and of INCLUDE. Expressions have negative numbers.
func (x *Index) AllColumns() []int {
	if x.Form == nil {
		return x.Columns
	}
	return slices.Concat(x.Columns, x.Form.Include)
}

// Inputs returns the columns on which a row's entry depends.
func (x *Index) Inputs() []int {
	if !x.Computes() {
		return x.Columns
	}
	list := slices.Clone(x.Reads)
	for _, c := range x.Columns {
		if c >= 0 && !slices.Contains(list, c) {
			list = append(list, c)
		}
	}
	return list
}

// Computes reports whether the entries of some indexes need Computed.
func (t *Table) Computes() bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.Computes() })
}

// Computed returns the table with hidden columns for the expressions and conditions of its indexes, and with indexes on these
// columns. For each such index, the columns are its Expressions, and a boolean that is true if the row has an entry. Entries
// and the other functions for index entries need this table, and rows with the computed values. Stored rows do not have them.
// If no index computes anything, Computed returns t.
func (t *Table) Computed() *Table {
	if t.storedColumns > 0 || !t.Computes() {
		return t
	}
	return t.Derive("computed", func() any { return t.withComputed() }).(*Table) //nolint:forcetypeassert // see the function
}

// FirstExpression returns the position of the first computed column, for an index of a table from
// Table.Computed.
func (x *Index) FirstExpression() int { return x.entryColumn - len(x.Expressions) }

// withComputed returns a copy of the table with hidden columns for the expressions and conditions of its indexes.
func (t *Table) withComputed() *Table {
	c := t.Copy()
	c.storedColumns, c.missingValues = len(t.Columns), nil
	for i := range c.Indexes {
		x := &c.Indexes[i]
		if !x.Computes() {
			continue
		}
		first := len(c.Columns)
		for _, e := range x.Expressions {
			c.Columns = append(c.Columns, Column{Name: e.Key(true), Type: e.Type, Hidden: true})
		}
		x.entryColumn = len(c.Columns)
		c.Columns = append(c.Columns, Column{Name: x.Condition, Type: value.Type{Kind: value.Bool}, Hidden: true})
		x.Columns = slices.Clone(x.Columns)
		for j, k := range x.Columns {
			if k < 0 {
				x.Columns[j] = first - k - 1
			}
		}
	}
	return c
}

// IndexByID returns an index of the table, nil if there is none.
func (t *Table) IndexByID(id uint16) *Index {
	if i := slices.IndexFunc(t.Indexes, func(x Index) bool { return x.ID == id }); i >= 0 {
		return &t.Indexes[i]
	}
	return nil
}

// storedValues returns the values without those of the hidden columns that Computed adds.
func (t *Table) storedValues(values []value.Value) []value.Value {
	if t.storedColumns > 0 {
		return values[:t.storedColumns]
	}
	return values
}

// HasEntry reports whether a row has an entry in a partial index, which must be from Table.Computed.
func (x *Index) HasEntry(values []value.Value) bool {
	return x.entryColumn == 0 || !values[x.entryColumn].IsNull() && values[x.entryColumn].Bool()
}

// resetDerived clears the cache of Derive. Only tables with constraints, defaults, trigger conditions, computed indexes, generated columns
// or domains get one.
func (t *Table) resetDerived() {
	t.derived = nil
	hasDefault := slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Default != "" })
	hasCondition := len(t.Checks) > 0 || slices.ContainsFunc(t.Triggers, func(g Trigger) bool { return g.Condition != "" })
	if len(t.ForeignKeys) > 0 || hasCondition || hasDefault || t.Computes() || t.CompletesRows() {
		t.derived = new(derivedValues)
	}
}
