package function

import (
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/types/hstore"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The names of the internal functions that package plan calls for rows and aggregates.
const (
	// RowAsJSON returns a row as a json. Its arguments are the name and the value of each column.
	RowAsJSON = "row as json"
	// ItemAsJSON and ItemAsJSONB convert a value, and null to the null of JSON.
	ItemAsJSON  = "item as json"
	ItemAsJSONB = "item as jsonb"
	// KeyAsText returns the key of an object, which must not be null.
	KeyAsText = "key as text"
)

var jsonBuilders = []Scalar{
	{Name: "to_json", Args: kind{value.Null}, Result: value.JSON, call: toJSON},
	{Name: "to_jsonb", Args: kind{value.Null}, Result: value.JSONB, call: toJSONB},
	{Name: ItemAsJSON, Args: kind{value.Null}, Result: value.JSON, Nulls: true, call: toJSON},
	{Name: ItemAsJSONB, Args: kind{value.Null}, Result: value.JSONB, Nulls: true, call: toJSONB},
	{Name: KeyAsText, Args: kind{value.Null}, Result: text, Nulls: true, call: func(a args) (value.Value, error) {
		if a[0].IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "field name must not be null")
		}
		return value.NewText(documentKey(a[0])), checkKeyKind(a[0])
	}},
	{Name: RowAsJSON, Args: kind{value.Null}, More: true, Result: value.JSON, Nulls: true, call: func(a args) (value.Value, error) { return jsonObject(a, ",", ":") }},
	{Name: "json_build_object", Args: kind{value.Null}, More: true, Result: value.JSON, Nulls: true, call: buildJSONObject},
	{Name: "json_build_object", Result: value.JSON, call: buildJSONObject},
	{Name: "jsonb_build_object", Args: kind{value.Null}, More: true, Result: value.JSONB, Nulls: true, call: buildJSONBObject},
	{Name: "jsonb_build_object", Result: value.JSONB, call: buildJSONBObject},
	{Name: "json_build_array", Args: kind{value.Null}, More: true, Result: value.JSON, Nulls: true, call: buildJSONArray},
	{Name: "json_build_array", Result: value.JSON, call: buildJSONArray},
	{Name: "jsonb_build_array", Args: kind{value.Null}, More: true, Result: value.JSONB, Nulls: true, call: buildJSONBArray},
	{Name: "jsonb_build_array", Result: value.JSONB, call: buildJSONBArray},
	{Name: "json_object", Args: kind{texts}, Result: value.JSON, call: jsonObjectOfTexts},
	{Name: "json_object", Args: kind{texts, texts}, Result: value.JSON, call: jsonObjectOfTexts},
	{Name: "jsonb_object", Args: kind{texts}, Result: value.JSONB, call: jsonbObjectOfTexts},
	{Name: "jsonb_object", Args: kind{texts, texts}, Result: value.JSONB, call: jsonbObjectOfTexts},
}

// toJSON implements to_json: it converts an SQL value to a json, and null to the null of JSON.
func toJSON(a args) (value.Value, error) { return value.NewJSON(string(appendJSON(nil, a[0]))), nil }

// toJSONB implements to_jsonb: it converts an SQL value to a jsonb document.
func toJSONB(a args) (value.Value, error) {
	n, err := nodeOf(a[0])
	if err != nil {
		return value.Value{}, err
	}
	return jsonbOrError(n.Encode())
}

// buildJSONObject implements json_build_object.
func buildJSONObject(a args) (value.Value, error) {
	if err := checkEvenArguments("json_build_object", a); err != nil {
		return value.Value{}, err
	}
	for i := 0; i < len(a); i += 2 {
		if a[i].IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "argument %d cannot be null", i+1).With("", "Object keys should be text.")
		}
		if err := checkKeyKind(a[i]); err != nil {
			return value.Value{}, err
		}
	}
	return jsonObject(a, ", ", " : ")
}

// checkEvenArguments returns an error unless the function name has an even number of arguments, for keys and values.
func checkEvenArguments(name string, a args) error {
	if len(a)%2 != 0 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "argument list must have even number of elements").
			With("", "The arguments of "+name+"() must consist of alternating keys and values.")
	}
	return nil
}

// jsonObject returns a json object of the alternating keys and values in a.
func jsonObject(a args, separator, colon string) (value.Value, error) {
	b := []byte{'{'}
	for i := 0; i+1 < len(a); i += 2 {
		if i > 0 {
			b = append(b, separator...)
		}
		b = append(jsonb.AppendQuoted(b, documentKey(a[i])), colon...)
		b = appendJSON(b, a[i+1])
	}
	return value.NewJSON(string(append(b, '}'))), nil
}

// checkKeyKind returns an error for a value that cannot be the key of an object.
func checkKeyKind(key value.Value) error {
	switch key.Kind() {
	case value.JSON, value.JSONB, value.Array, value.Record:
		return sqlstate.New(sqlstate.InvalidParameterValue, "key value must be scalar, not array, composite, or json")
	}
	return nil
}

// documentKey returns the text of a key of an object. Booleans, dates and timestamps are spelled as in JSON values.
func documentKey(key value.Value) string {
	if key.Kind().Day() || key.Kind() == value.Bool {
		return strings.Trim(string(appendJSON(nil, key)), `"`)
	}
	return key.String()
}

// buildJSONBObject implements jsonb_build_object.
func buildJSONBObject(a args) (value.Value, error) {
	if err := checkEvenArguments("jsonb_build_object", a); err != nil {
		return value.Value{}, err
	}
	list := make([]jsonb.Member, len(a)/2)
	for i := range list {
		key := a[2*i]
		if key.IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "argument %d: key must not be null", 2*i+1)
		}
		if err := checkKeyKind(key); err != nil {
			return value.Value{}, err
		}
		n, err := nodeOf(a[2*i+1])
		if err != nil {
			return value.Value{}, err
		}
		list[i] = jsonb.Member{Key: documentKey(key), Value: n}
	}
	n := jsonb.ObjectOf(list)
	return jsonbOrError(n.Encode())
}

// buildJSONArray implements json_build_array.
func buildJSONArray(a args) (value.Value, error) {
	b := []byte{'['}
	for i, v := range a {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = appendJSON(b, v)
	}
	return value.NewJSON(string(append(b, ']'))), nil
}

// buildJSONBArray implements jsonb_build_array.
func buildJSONBArray(a args) (value.Value, error) {
	list := make([]jsonb.Member, len(a))
	for i, v := range a {
		var err error
		if list[i].Value, err = nodeOf(v); err != nil {
			return value.Value{}, err
		}
	}
	n := jsonb.ArrayOf(list)
	return jsonbOrError(n.Encode())
}

// pairsOfTexts returns alternating keys and values: from one array that has both, or from an array of keys and one of
// values.
func pairsOfTexts(a args) (args, error) {
	keys := a[0].Elements()
	switch {
	case slices.ContainsFunc(a, func(v value.Value) bool { return v.Kind() == value.Array && len(v.Dimensions()) > 3-len(a) }):
		return nil, sqlstate.New(arraySubscript, "wrong number of array subscripts")
	case a[0].Kind() == value.Array && len(a[0].Dimensions()) == 2 && len(keys) != 2*a[0].Dimensions()[0].Length:
		return nil, sqlstate.New(arraySubscript, "array must have two columns")
	case len(a) == 1 && len(keys)%2 != 0:
		return nil, sqlstate.New(arraySubscript, "array must have even number of elements")
	case len(a) == 1:
		return keys, checkKeysNotNull(keys)
	}
	values := a[1].Elements()
	if len(keys) != len(values) {
		return nil, sqlstate.New(arraySubscript, "mismatched array dimensions")
	}
	pairs := make(args, 0, 2*len(keys))
	for i, k := range keys {
		pairs = append(pairs, k, values[i])
	}
	return pairs, checkKeysNotNull(pairs)
}

const arraySubscript sqlstate.Code = "2202E"

func checkKeysNotNull(pairs args) error {
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i].IsNull() {
			return sqlstate.New(sqlstate.NullNotAllowed, "null value not allowed for object key")
		}
	}
	return nil
}

// jsonObjectOfTexts implements json_object.
func jsonObjectOfTexts(a args) (value.Value, error) {
	pairs, err := pairsOfTexts(a)
	if err != nil {
		return value.Value{}, err
	}
	return jsonObject(pairs, ", ", " : ")
}

// jsonbObjectOfTexts implements jsonb_object.
func jsonbObjectOfTexts(a args) (value.Value, error) {
	pairs, err := pairsOfTexts(a)
	if err != nil {
		return value.Value{}, err
	}
	return buildJSONBObject(pairs)
}

// TakesPairs reports whether a function that returns JSON takes alternating keys and values.
func TakesPairs(name string) bool {
	return name == RowAsJSON || name == "json_build_object" || name == "jsonb_build_object"
}

// TimeToJSON returns a timestamp with time zone as a json, in the time of a zone. nil is UTC.
func TimeToJSON(v value.Value, zone *time.Location) value.Value {
	if v.Infinite() {
		return value.NewJSON(`"` + v.String() + `"`)
	}
	text, beforeChrist := strings.CutSuffix(string(v.AppendIn(nil, zone)), " BC")
	text = strings.Replace(text, " ", "T", 1)
	if strings.LastIndexByte(text, ':') < strings.LastIndexAny(text, "+-") {
		text += ":00"
	}
	if beforeChrist {
		text += " BC"
	}
	return value.NewJSON(`"` + text + `"`)
}

// appendJSON appends a value as JSON. Timestamps with time zone are in UTC; package plan replaces them by what TimeToJSON returns.
func appendJSON(b []byte, v value.Value) []byte {
	switch v.Kind() {
	case value.Null:
		return append(b, "null"...)
	case value.Bool:
		if v.Bool() {
			return append(b, "true"...)
		}
		return append(b, "false"...)
	case value.Int2, value.Int4, value.Int8, value.JSON, value.JSONB:
		return v.Append(b)
	case value.Float8, value.Float4, value.Numeric:
		if v.Finite() {
			return v.Append(b)
		}
	case value.HStore:
		return append(b, hstore.Map(v.Text()).JSON(jsonb.AppendQuoted, jsonb.AppendQuoted)...)
	case value.Array:
		items := v.Elements()
		return appendJSONArray(b, &items, v.Dimensions())
	}
	return jsonb.AppendQuoted(b, jsonString(v))
}

// appendJSONArray appends nested JSON arrays of the given dimensions. It consumes their elements from the front of
// *items.
func appendJSONArray(b []byte, items *[]value.Value, dimensions []value.Dimension) []byte {
	b = append(b, '[')
	for i := 0; len(dimensions) > 0 && i < dimensions[0].Length; i++ {
		if i > 0 {
			b = append(b, ',')
		}
		if len(dimensions) > 1 {
			b = appendJSONArray(b, items, dimensions[1:])
			continue
		}
		b = appendJSON(b, (*items)[0])
		*items = (*items)[1:]
	}
	return append(b, ']')
}

// jsonString returns the string of JSON for a value that is not a number. That of a time follows ISO 8601.
func jsonString(v value.Value) string {
	switch v.Kind() {
	case value.Timestamp:
		return strings.Replace(v.String(), " ", "T", 1)
	case value.TimestampTZ:
		return strings.Trim(TimeToJSON(v, nil).Text(), `"`)
	}
	return v.String()
}

// nodeOf converts a value to a part of a jsonb.
func nodeOf(v value.Value) (jsonb.Node, error) {
	switch v.Kind() {
	case value.Null:
		return jsonb.Scalar(jsonb.Null), nil
	case value.Bool:
		return jsonb.Bool(v.Bool()), nil
	case value.Int2, value.Int4, value.Int8, value.Numeric:
		if v.Finite() {
			return jsonb.NumberOf(v.String()), nil
		}
	case value.JSONB:
		return v.Document().Node(), nil
	case value.JSON, value.HStore, value.Array, value.Float8, value.Float4:
		d, err := jsonb.Parse(string(appendJSON(nil, v)))
		return d.Node(), err
	}
	return jsonb.StringOf(jsonString(v)), nil
}
