package function

import (
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions by which plans use records.
const (
	// RecordOf returns a record of its arguments.
	RecordOf = "row of"
	// FieldOf returns the field of a record at an index from 0. The third argument is the kind that the plan expects.
	FieldOf = "field of"
	// FieldsAreNull is IS NULL of a record if the second argument is true, and otherwise IS NOT NULL.
	FieldsAreNull = "fields are null"
	// RecordAsJSON converts a record, or an array of records, to a json. The other arguments are the type's value.Definition,
	// the separator of the outermost level, and the locale: see TakesLocale.
	RecordAsJSON = "record as json"
)

var recordFunctions = []Scalar{
	{Name: RecordOf, Result: value.Record, call: recordOf},
	{Name: RecordOf, Args: kind{value.Null}, More: true, Result: value.Record, Nulls: true, call: recordOf},
	{Name: FieldOf, Args: kind{value.Record, int4, int4}, call: fieldOf},
	{Name: FieldsAreNull, Args: kind{value.Record, value.Bool}, Result: value.Bool, Nulls: true, call: func(a args) (value.Value, error) {
		if a[0].IsNull() {
			return a[1], nil
		}
		return value.NewBool(!slices.ContainsFunc(a[0].Fields(), func(v value.Value) bool { return v.IsNull() != a[1].Bool() })), nil
	}},
	{Name: RecordAsJSON, Args: kind{value.Null, text, text, text, int4, text}, Result: value.JSON, call: func(a args) (value.Value, error) {
		return value.NewJSON(string(appendTypedJSON(nil, a[0], definedRecord(a[1]), a[2].Text(), localeOf(a).Zone))), nil
	}},
	{Name: PopulateRecord, Args: kind{value.Record, value.Null, text, text, int4, text}, Result: value.Record, Nulls: true, call: populateRecord},
	{Name: PopulateRecords, Args: kind{value.Record, value.Null, text, text, text, int4, text}, Result: value.Array, Nulls: true, call: populateRecords},
	// With the start of the transaction, for records with dates or times.
	{Name: PopulateRecord, Args: kind{value.Record, value.Null, text, value.TimestampTZ, text, int4, text}, Result: value.Record, Nulls: true, call: populateRecord},
	{Name: PopulateRecords, Args: kind{value.Record, value.Null, text, text, value.TimestampTZ, text, int4, text}, Result: value.Array, Nulls: true, call: populateRecords},
}

func recordOf(a args) (value.Value, error) { return value.NewLimitedRecord(a) }

// fieldOf implements FieldOf. The kinds differ if a table has changed since a function with its row type was created.
func fieldOf(a args) (value.Value, error) {
	v, want := a[0].Field(int(a[1].Int())), value.Kind(a[2].Int())
	if !v.IsNull() && v.Kind() != want {
		return value.Value{}, sqlstate.New(sqlstate.DatatypeMismatch, "attribute %d of a record has type %v, but the query expects %v", a[1].Int()+1, v.Kind(), want)
	}
	return v, nil
}

// TakesLocale reports whether the last three arguments of a function are the session's value.IntervalStyle, its value.DateOrder, and the
// name of its time zone, which is empty for UTC.
func TakesLocale(name string) bool {
	return name == RecordAsJSON || name == PopulateRecord || name == PopulateRecords
}

// localeOf decodes the last three arguments, for which see TakesLocale, and the time before them if there is one.
func localeOf(a args) value.Locale {
	in := value.Locale{Intervals: value.IntervalStyle(a[len(a)-3].Text()), Order: value.DateOrder(a[len(a)-2].Int())}
	if zone := a[len(a)-1].Text(); zone != "" {
		in.Zone = timezone.Find(zone)
	}
	if now := a[len(a)-4]; now.Kind() == value.TimestampTZ {
		in.Now = now.Int()
	}
	return in
}

// definedRecord returns the record type whose value.Definition is in an argument.
func definedRecord(definition value.Value) value.Type {
	return value.Type{Kind: value.Record, Definition: value.Definition(definition.Text())}
}

// oidType is the OID of the type oid, whose values JSON has as strings.
const oidType = 26

// appendTypedJSON is appendJSON for a value of type t, or an array of such. Records become objects with the names of their fields.
// separator stands between the members or elements of v itself.
func appendTypedJSON(b []byte, v value.Value, t value.Type, separator string, zone *time.Location) []byte {
	switch v.Kind() {
	case value.Record:
		fields, _ := t.Fields()
		b = append(b, '{')
		for i, f := range v.Fields() {
			if i == len(fields) {
				break
			}
			if i > 0 {
				b = append(b, separator...)
			}
			b = appendTypedJSON(append(jsonb.AppendQuoted(b, fields[i].Name), ':'), f, fields[i].Type, ",", zone)
		}
		return append(b, '}')
	case value.Array:
		items := v.Elements()
		for i := range items {
			items[i] = value.NewJSON(string(appendTypedJSON(nil, items[i], t, ",", zone)))
		}
		return appendJSONLevels(b, items, v.Dimensions(), separator)
	case value.TimestampTZ:
		return append(b, TimeToJSON(v, zone).Text()...)
	case value.Int8:
		if t.OID == oidType {
			return jsonb.AppendQuoted(b, v.String())
		}
	}
	if v.Kind().Subtype() == value.TimestampTZ {
		return jsonb.AppendQuoted(b, string(v.AppendIn(nil, zone)))
	}
	return appendJSON(b, v)
}

// appendJSONLevels is appendJSONArray with a separator between the elements of the first dimension.
func appendJSONLevels(b []byte, items []value.Value, dimensions []value.Dimension, separator string) []byte {
	var parts []string
	for len(items) > 0 {
		if len(dimensions) > 1 {
			parts = append(parts, string(appendJSONArray(nil, &items, dimensions[1:])))
		} else {
			parts, items = append(parts, items[0].Text()), items[1:]
		}
	}
	return append(b, "["+strings.Join(parts, separator)+"]"...)
}
