package catalog

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
)

// A Check is a CHECK constraint.
type Check struct {
	// ID numbers the constraints and indexes that a table has had: see Table.LastIndex.
	ID   uint16
	Name string
	// Condition is a SQL expression of the table's columns.
	Condition string
	// Unvalidated says that rows from before the constraint may violate it.
	Unvalidated bool `json:",omitempty"`
	// NoInherit says that children do not get it. Inherited is like Column.Inherited.
	NoInherit, Inherited bool `json:",omitempty" wire:"optional"`
}

// An Action is the referential action of a foreign key when the referenced row is deleted or its key changes. The numbers are part
// of the stored format.
type Action byte

// The actions.
const (
	// NoAction refuses the change at the end of the statement, or of the transaction if the constraint is deferred.
	NoAction Action = iota
	// Restrict refuses the change at once.
	Restrict
	Cascade
	SetNull
	SetDefault
)

func (a Action) String() string {
	if a > SetDefault {
		return "no action"
	}
	return [...]string{"NO ACTION", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"}[a]
}

// A ForeignKey is a FOREIGN KEY constraint of the referencing table.
type ForeignKey struct {
	// ID is like Check.ID.
	ID uint16
	link
	Name string
	// Columns reference the columns Referenced of the table with the QualifiedName References.
	Columns    []int
	References string
	Referenced []int
	// Index is the ID of the referenced unique index, 0 for the primary key.
	Index uint16 `json:",omitempty"`
	// Full is MATCH FULL: either all columns are null, or none. Otherwise a null in any column refers to nothing.
	Full               bool `json:",omitempty"`
	OnDelete, OnUpdate Action
	// DeleteSets are the columns that ON DELETE SET NULL or SET DEFAULT sets, nil for all.
	DeleteSets []int `json:",omitempty"`
	// Deferrable says that SET CONSTRAINTS can defer the check to the commit, Deferred that this is the default.
	Deferrable, Deferred bool `json:",omitempty"`
	// Unvalidated is like Check.Unvalidated.
	Unvalidated bool `json:",omitempty"`
}

// A Referrer is a foreign key with its table.
type Referrer struct {
	*ForeignKey
	From *Table
}

// AddConstraint allocates the ID for a new constraint, which the caller adds. The table must be a copy.
func (t *Table) AddConstraint() uint16 {
	t.LastIndex++
	return t.LastIndex
}

// HasConstraint reports whether a table has a constraint of any kind with a name.
func (t *Table) HasConstraint(name string) bool {
	return t.HasPrimaryKey() && t.KeyName() == name ||
		slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.Constraint && x.Name == name }) ||
		slices.ContainsFunc(t.Checks, func(c Check) bool { return c.Name == name }) ||
		slices.ContainsFunc(t.ForeignKeys, func(k ForeignKey) bool { return k.Name == name })
}

// MarkValid marks constraints as validated. The table must be a copy.
func (t *Table) MarkValid(ids []uint16) {
	t.markValid(func(id uint16) bool { return slices.Contains(ids, id) })
}

// MarkAllValid marks all checks and foreign keys as validated. The table must be a copy.
func (t *Table) MarkAllValid() { t.markValid(func(uint16) bool { return true }) }

// markValid clears Unvalidated of the checks and foreign keys for whose ID is returns true.
func (t *Table) markValid(is func(id uint16) bool) {
	for i := range t.Checks {
		if c := &t.Checks[i]; is(c.ID) {
			c.Unvalidated = false
		}
	}
	for i := range t.ForeignKeys {
		if k := &t.ForeignKeys[i]; is(k.ID) {
			k.Unvalidated = false
		}
	}
}

// ReferencesTo returns the foreign keys that refer to a table with a QualifiedName, sorted by the ID of their own
// table and then by their ID. Those to a partitioned table also refer to its partitions.
func (s *Schema) ReferencesTo(table string) []Referrer {
	list := s.inheritedReferences(s.Table(table))
	for t := range s.TablesWith(schemaindex.References.Text(table)) {
		for i := range t.ForeignKeys {
			if k := &t.ForeignKeys[i]; k.References == table {
				list = append(list, Referrer{k, t})
			}
		}
	}
	slices.SortFunc(list, func(a, b Referrer) int { return cmp.Or(cmp.Compare(a.From.ID, b.From.ID), cmp.Compare(a.ID, b.ID)) })
	return list
}

// Related returns the tables that a change of t's rows can read or change through foreign keys: those that refer to t,
// directly or indirectly, and those that t or these refer to.
func (s *Schema) Related(t *Table) (list []*Table) {
	changed := []*Table{t}
	add := func(to *[]*Table, t *Table) {
		if t != nil && !slices.Contains(*to, t) {
			*to = append(*to, t)
		}
	}
	for i := 0; i < len(changed); i++ {
		for _, k := range changed[i].ForeignKeys {
			add(&list, s.Table(k.References))
		}
		for _, r := range s.ReferencesTo(changed[i].QualifiedName()) {
			add(&list, r.From)
			add(&changed, r.From)
		}
	}
	return list
}

// Derive returns a value that of computes from the table's definition. If the table has a cache (see resetDerived), the
// value is computed once for each key.
func (t *Table) Derive(key string, of func() any) any {
	if t.derived == nil { // no cache, as in a copy that is still being changed
		return of()
	}
	return t.derived.get(key, of)
}
