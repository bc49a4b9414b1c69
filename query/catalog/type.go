package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// The OID of an object with a Number is FirstOID + Number*OIDsPerObject. Those up to the next object's belong to its parts.
const (
	FirstOID      = 1 << 14
	OIDsPerObject = schemaindex.OIDsPerBlock
)

// A Type is an enum, a domain, a composite type or the type of an extension. It is immutable.
type Type struct {
	// Number identifies the type within its database.
	Number uint32
	Name   string
	// Namespace is the namespace of the type, empty for PublicNamespace.
	Namespace string `json:",omitempty"`
	// Labels are those of an enum, in order.
	Labels []Label `json:",omitempty"`
	// Domain and Composite are nil for other kinds of types.
	Domain    *Domain    `json:",omitempty"`
	Composite *Composite `json:",omitempty"`
	Access    *Access    `json:",omitempty"`
	Comment   string     `json:",omitempty"`
	// Kind is that of an extension's type, and otherwise Null.
	Kind value.Kind `json:",omitempty"`
}

// Extension returns the extension that has created the type, empty if there is none.
func (t *Type) Extension() string { return t.Kind.Info().Extension }

// A Label is a value of an enum.
type Label struct {
	// Stored are the bytes of the value.
	Stored string
	// ID counts the labels in the order of their creation, and Order is pg_enum.enumsortorder.
	ID    uint32
	Order float32
}

// Value returns the value that has the label.
func (l Label) Value() value.Value { return value.NewString(value.Enum, l.Stored) }

// A Domain is a type whose values are those of another one that satisfy constraints.
type Domain struct {
	// Base has a Domain if this one is over another domain.
	Base    value.Type
	NotNull bool `json:",omitempty"`
	// Default is an expression as SQL, empty for null.
	Default string `json:",omitempty"`
	// Checks are the CHECK constraints, in which VALUE is the checked value.
	Checks []Check `json:",omitempty"`
	// WholeTypes is Table.WholeTypes for these checks.
	WholeTypes bool `json:",omitempty" wire:"optional"`
}

// A Composite is a type whose values are records.
type Composite struct {
	Fields []value.Field
}

// SchemaName returns the namespace of the type.
func (t *Type) SchemaName() string { return cmp.Or(t.Namespace, PublicNamespace) }

// QualifiedName returns the key of the type in Schema.Types.
func (t *Type) QualifiedName() string { return QualifiedName(t.Namespace, t.Name) }

// SQL returns the name of the type with its namespace, as statements write it.
func (t *Type) SQL() string {
	return function.QuoteName(t.SchemaName()) + "." + function.QuoteName(t.Name)
}

// OID returns the OID of the type. That of its array type is the next one.
func (t *Type) OID() uint32 { return FirstOID + t.Number*OIDsPerObject }

// Copy returns a type whose labels and constraints can be changed.
//
//go:noinline
func (t *Type) Copy() *Type {
	c := *t
	if c.Labels = slices.Clone(t.Labels); t.Domain != nil {
		d := *t.Domain
		d.Checks = slices.Clone(d.Checks)
		c.Domain = &d
	}
	return &c
}

// Rename changes the name or the namespace of a type. The type must be a copy.
func (t *Type) Rename(namespace, name string) { t.Namespace, t.Name = storedNamespace(namespace), name }

// ValueType returns the type of the values, which for a domain is its base type.
func (t *Type) ValueType() value.Type {
	if t.Domain != nil {
		return t.Domain.Base
	}
	if t.Composite != nil {
		return value.RecordType(t.OID(), t.SchemaName(), t.Name, t.Composite.Fields)
	}
	values := make([]value.Value, len(t.Labels))
	for i, l := range t.Labels {
		values[i] = l.Value()
	}
	return value.Type{Kind: cmp.Or(t.Kind, value.Enum), OID: t.OID(), Definition: value.NewEnumType(t.SchemaName(), t.Name, values)}
}

// Label returns the position in Labels of a label, -1 if the enum does not have it.
func (t *Type) Label(label string) int {
	return slices.IndexFunc(t.Labels, func(l Label) bool { return l.Value().Label() == label })
}

// InsertLabel inserts a label into the enum at position place of Labels. Its stored value and its Order lie between
// those of its neighbours, so existing rows stay valid. The type must be a copy.
func (t *Type) InsertLabel(place int, label string) {
	var before, after value.Value
	order, n := float32(1), len(t.Labels)
	if place > 0 {
		before, order = t.Labels[place-1].Value(), t.Labels[place-1].Order+1
	}
	if place < n {
		after, order = t.Labels[place].Value(), t.Labels[place].Order-1
	}
	between := place > 0 && place < n
	if between {
		order = (t.Labels[place-1].Order + t.Labels[place].Order) / 2
	}
	t.Labels = slices.Insert(t.Labels, place, Label{Stored: value.NewEnumBetween(before, after, label).Text(), ID: uint32(n), Order: order})
	if between && (order == t.Labels[place-1].Order || order == t.Labels[place+1].Order) { // float32 has no value in between: renumber
		for i := range t.Labels {
			t.Labels[i].Order = float32(i + 1)
		}
	}
}

// IsTypeOf reports whether a value type is this enum or composite type, or an array of it.
func (t *Type) IsTypeOf(v value.Type) bool { return v.Definition != "" && v.OID == t.OID() }

// IsFieldOf reports whether a record type has a field of this type, at any depth.
func (t *Type) IsFieldOf(v value.Type) bool {
	return v.HasField(func(f value.Field) bool { return t.IsTypeOf(f.Type) || f.Domain == t.QualifiedName() })
}

const typeObjects = objectKeys + "type/"

// parseType decodes a type's definition from the JSON in its catalog row.
func parseType(r *txn.Row) (*Type, error) {
	t := new(Type)
	if err := json.Unmarshal(r.Value, t); err != nil {
		return nil, fmt.Errorf("catalog: type at %q: %w", r.Key, err)
	}
	return t, nil
}

// addType adds a type to the schema in memory. Unlike putType it stores nothing.
func (s *Schema) addType(t *Type) {
	setInCopy(&s.types, &s.Types, t.QualifiedName(), t)
}

// FindType returns the type that a name refers to, nil if there is none. The namespace may be empty.
func (s *Schema) FindType(namespace, name string) *Type {
	if namespace != "" {
		return s.Types[s.Lookup(namespace, name)]
	}
	for _, in := range s.SearchPath() {
		if t := s.Types[QualifiedName(in, name)]; t != nil && !s.hides(t.Number, "") {
			return t
		}
	}
	return nil
}

// EnumOf returns the enum or composite type of a value type or of its elements, nil if there is none.
func (s *Schema) EnumOf(v value.Type) *Type {
	if v.Definition == "" {
		return nil
	}
	for _, t := range s.Types {
		if t.IsTypeOf(v) {
			return t
		}
	}
	return nil
}

// IsElementOf reports whether a value type that has this domain is an array of it. A domain over an array has no arrays.
func (t *Type) IsElementOf(v value.Type) bool {
	return v.Kind == value.Array && t.Domain.Base.Kind != value.Array
}

// DomainOf returns the domain of a value type or of its elements, nil if it has none or that has been dropped.
func (s *Schema) DomainOf(v value.Type) *Type {
	if v.Domain == 0 {
		return nil
	}
	for _, t := range s.Types {
		if t.OID() == v.Domain {
			return t
		}
	}
	return nil
}

// DefaultOf returns the default of a column as SQL: its own, or that of its domain. It is empty for null.
func (s *Schema) DefaultOf(c *Column) string {
	if t := s.Types[c.Domain]; t != nil && c.Default == "" && !t.IsElementOf(c.Type) {
		return t.Domain.Default
	}
	return c.Default
}

// AllTypes returns the types in the order of their creation.
func (s *Schema) AllTypes() []*Type {
	return slices.SortedStableFunc(maps.Values(s.Types), func(a, b *Type) int { return cmp.Compare(a.Number, b.Number) })
}

// newNumber allocates the Number of a new object from a counter in s. The schema must be a new version.
func (s *Schema) newNumber() (uint32, error) {
	if s.root.id == 0 {
		return s.newID() // in the first database, numbers and table IDs share a counter
	}
	if s.defersEdits() {
		return s.edits.NextNumber()
	}
	s.Numbers++
	return s.Numbers, nil
}

// CreateType creates a type, which gets its Number here.
func (s *Schema) CreateType(tx *txn.Tx, t Type) (next *Schema, err error) {
	next = s.nextVersion()
	if t.Number, err = next.newNumber(); err != nil {
		return nil, err
	}
	return next, next.putType(tx, &t)
}

// putType stores a type and the schema's version, and adds the type to s, which must be a new version.
func (s *Schema) putType(tx *txn.Tx, t *Type) error {
	b, err := json.Marshal(t)
	if err != nil {
		return err
	}
	s.addType(t)
	return errors.Join(s.putDefinition(tx, s.root.prefix+typeObjects+t.QualifiedName(), b), s.saveVersion(tx))
}

// DropType drops a type on which nothing depends.
func (s *Schema) DropType(tx *txn.Tx, t *Type) (next *Schema, err error) {
	next = s.nextVersion()
	setInCopy(&next.types, &next.Types, t.QualifiedName(), nil)
	return next, errors.Join(next.invalidateLoadedSchemas(tx, t.Namespace), next.deleteDefinition(tx, next.root.prefix+typeObjects+t.QualifiedName()), next.saveVersion(tx))
}

// Check returns the position in Checks of the named constraint, -1 if the domain has none.
func (d *Domain) Check(name string) int {
	return slices.IndexFunc(d.Checks, func(c Check) bool { return c.Name == name })
}
