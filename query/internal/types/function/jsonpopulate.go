package function

import (
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions behind json_populate_record, json_to_record and their variants. Their arguments are a record with the values for
// missing members, a json or a jsonb, the record type's value.Definition, and the locale: see TakesLocale.
const (
	// PopulateRecord converts an object to a record.
	PopulateRecord = "record from json"
	// PopulateRecords converts an array of objects to an array of records. Before the locale it takes the name of the
	// SQL function, for errors.
	PopulateRecords = "records from json"
)

func populateRecord(a args) (value.Value, error) {
	if a[1].IsNull() {
		return a[0], nil
	}
	fields, _ := definedRecord(a[2]).Fields()
	return recordFromJSON(jsonb.Text(a[1].String()), fields, a[0], localeOf(a))
}

func populateRecords(a args) (value.Value, error) {
	if a[1].IsNull() {
		return value.Value{}, nil
	}
	name, in := a[3].Text(), localeOf(a)
	objects, of, err := partsOfJSON(jsonb.Text(a[1].String()))
	switch {
	case err != nil:
		return value.Value{}, err
	case of == jsonb.Array:
	case a[1].Kind() == value.JSONB:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on a non-array", name)
	case of == jsonb.Object:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on an object", name)
	default:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on a scalar", name)
	}
	fields, _ := definedRecord(a[2]).Fields()
	records := make([]value.Value, len(objects))
	for i, object := range objects {
		if of, _ := object.Type(); of != jsonb.Object {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "argument of %s must be an array of objects", name)
		}
		if records[i], err = recordFromJSON(object, fields, a[0], in); err != nil {
			return value.Value{}, err
		}
	}
	return value.NewArray(records), nil
}

// partsOfJSON returns the elements of an array or the values of an object, and the type of the document.
func partsOfJSON(document jsonb.Text) (parts []jsonb.Text, of jsonb.Type, err error) {
	of, err = document.Parts(func(_ string, part jsonb.Text) error {
		parts = append(parts, part)
		return nil
	})
	return parts, of, err
}

// recordFromJSON converts an object to a record. A field for which it has no member gets its value in base, which may be null.
func recordFromJSON(object jsonb.Text, fields []value.Field, base value.Value, in value.Locale) (value.Value, error) {
	members := map[string]jsonb.Text{}
	of, err := object.Parts(func(key string, member jsonb.Text) error {
		members[key] = member
		return nil
	})
	switch {
	case err != nil:
		return value.Value{}, err
	case of == jsonb.Array:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot call populate_composite on an array")
	case of != jsonb.Object:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot call populate_composite on a scalar")
	}
	values := make([]value.Value, len(fields))
	copy(values, base.Fields())
	for i, f := range fields {
		if member, ok := members[f.Name]; ok {
			if values[i], err = valueFromJSON(member, f.Type, values[i], in); err != nil {
				return value.Value{}, err
			}
		}
	}
	return value.NewLimitedRecord(values)
}

// valueFromJSON converts a document to a field or an element of type t. A string is read as a literal of the type, unless that is
// json or jsonb. base is that of recordFromJSON.
func valueFromJSON(document jsonb.Text, t value.Type, base value.Value, in value.Locale) (value.Value, error) {
	switch of, err := document.Type(); {
	case err != nil || of == jsonb.Null:
		return value.Value{}, err
	case t.Kind == value.JSON || t.Kind == value.JSONB:
		return value.Parse(string(document), t)
	case t.Kind == value.Record && of != jsonb.String:
		fields, _ := t.Fields()
		return recordFromJSON(document, fields, base, in)
	case t.Kind == value.Array && of != jsonb.String:
		r := jsonArrayReader{of: t.ElementType(), in: in}
		if err := r.readLevel(document, 0); err != nil {
			return value.Value{}, err
		}
		return value.NewArray(r.items, r.dimensions...), nil
	}
	literal, _, err := document.Plain()
	if err != nil {
		return value.Value{}, err
	}
	return value.ParsePart(literal, t, in)
}

// A jsonArrayReader converts nested JSON arrays to an array. The first elements determine the dimensions.
type jsonArrayReader struct {
	of         value.Type
	in         value.Locale
	items      []value.Value
	dimensions []value.Dimension
	complete   bool // all dimensions are known
}

// readLevel appends the elements of an array to r.items. outside is the number of arrays that enclose it.
func (r *jsonArrayReader) readLevel(list jsonb.Text, outside int) error {
	parts, of, err := partsOfJSON(list)
	switch {
	case err != nil:
		return err
	case of != jsonb.Array:
		return sqlstate.New(sqlstate.InvalidText, "expected JSON array")
	case outside == value.MaxDimensions:
		return sqlstate.New(sqlstate.ProgramLimit, "number of array dimensions (%d) exceeds the maximum allowed (%d)", outside+1, value.MaxDimensions)
	case !r.complete:
		r.dimensions, r.complete = append(r.dimensions, value.Dimension{Lower: 1, Length: len(parts)}), true
		if len(parts) > 0 {
			first, _ := parts[0].Type()
			r.complete = first != jsonb.Array
		}
	}
	for _, part := range parts {
		if !r.complete || outside+1 < len(r.dimensions) {
			err = r.readLevel(part, outside+1)
		} else {
			var v value.Value
			v, err = valueFromJSON(part, r.of, value.Value{}, r.in)
			r.items = append(r.items, v)
		}
		if err != nil {
			return err
		}
	}
	if len(parts) != r.dimensions[outside].Length {
		return sqlstate.New(sqlstate.InvalidText, "malformed JSON array").With("Multidimensional arrays must have sub-arrays with matching dimensions.", "")
	}
	return nil
}
