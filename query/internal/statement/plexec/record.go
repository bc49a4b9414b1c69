package plexec

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A record is a row in a procedure. Unlike a value of kind Record it has the names and types of its fields, which can be assigned.
type record struct {
	names      []string
	cells      []TypedValue
	null       bool       // the row itself is null, and so are its cells
	hasDomains bool       // a field of its type has a domain
	named      value.Type // its composite type; zero if it has none
}

// fieldsToCheck returns the fields of the record's type if one has a domain, and otherwise nil.
func (r *record) fieldsToCheck() (fields []value.Field) {
	if r.hasDomains {
		fields, _ = r.named.Fields()
	}
	return fields
}

// newRecord returns a record with some columns and their values. A nil row gives nulls.
func newRecord(columns []plan.Output, row []value.Value) *record {
	r := &record{names: make([]string, len(columns)), cells: make([]TypedValue, len(columns))}
	for i, c := range columns {
		if r.names[i], r.cells[i].Type = c.Name, c.Type; i < len(row) {
			r.cells[i].Value = row[i]
		}
		if v := r.cells[i].Value; c.Type.Fixed && v.Kind() == value.Text { // RETURNING and records pad a char(n)
			r.cells[i].Value = value.NewText(strings.TrimRight(v.Text(), " "))
		}
	}
	return r
}

// cell returns a field by its position. It is null if the record is nil or has fewer.
func (r *record) cell(i int) TypedValue {
	if r == nil || i >= len(r.cells) {
		return TypedValue{}
	}
	return r.cells[i]
}

// unpack returns the fields of a value of a record type. If that type does not list them, their types follow from their values.
func unpack(v TypedValue) *record {
	var columns []plan.Output
	fields, known := v.Type.Fields()
	for _, f := range fields {
		columns = append(columns, plan.Output{Name: f.Name, Type: f.Type})
	}
	row := v.Value.Fields()
	for i := 0; !known && i < len(row); i++ {
		columns = append(columns, plan.Output{Name: "f" + strconv.Itoa(i+1), Type: typeOfValue(row[i])})
	}
	r := newRecord(columns, row)
	r.hasDomains = slices.ContainsFunc(fields, func(f value.Field) bool { return f.Domain != "" })
	if r.null = v.Value.IsNull(); !v.Type.Anonymous() {
		r.named = v.Type
	}
	return r
}

// typeOfValue returns as much of a value's type as the value shows. An enum shows none.
func typeOfValue(v value.Value) value.Type {
	switch v.Kind() {
	case value.Record:
		return value.AnyRecord
	case value.Array:
		return value.ArrayOf(value.Type{Kind: v.ElementKind()})
	}
	return value.Type{Kind: v.Kind()}
}

// recordOf is unpack for a value of any type. It returns nil for null, and fails for other values that are not records.
func recordOf(v TypedValue) (*record, error) {
	switch {
	case v.Type.Kind == value.Record:
		return unpack(v), nil
	case v.Value.IsNull():
		return nil, nil
	}
	return nil, sqlstate.New(sqlstate.DatatypeMismatch, "cannot use a non-composite value as a row")
}

// packedType returns the type of the record as one value. r may be nil.
func (r *record) packedType() value.Type {
	switch {
	case r == nil:
		return value.AnyRecord
	case r.named.Kind != value.Null:
		return r.named
	}
	fields := make([]value.Field, len(r.cells))
	for i := range r.cells {
		fields[i] = value.Field{Name: r.names[i], Type: plan.Collated(r.cells[i].Type, plan.Implicit(r.cells[i].Type.Collation))}
	}
	return value.AnonymousRecord(fields)
}

// packedValue returns the record, which may be nil, as one value.
func (r *record) packedValue() (value.Value, error) {
	if r == nil {
		return value.Value{}, nil
	}
	row := make([]value.Value, len(r.cells))
	for i := range r.cells {
		t := &r.cells[i].Type
		if t.Kind == value.Int8 && t.OID != 0 && strings.HasPrefix(system.NameOf(*t), "reg") { // a record stores such a value as its name
			return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "a record variable with a field of type %s is not supported as a value", system.NameOf(*t))
		}
		if row[i] = r.cells[i].Value; t.Fixed && row[i].Kind() == value.Text {
			row[i] = value.NewText(fmt.Sprintf("%-*s", t.Size, row[i].Text()))
		}
	}
	if r.null {
		return value.Value{}, nil
	}
	return value.NewLimitedRecord(row)
}
