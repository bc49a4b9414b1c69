package function

import (
	"context"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The names of the internal functions that return the values of set-returning functions as one jsonb or json: an array.
const (
	// JSONElements returns an array, and an error for other documents.
	JSONElements = "elements of"
	// JSONKeys and JSONValues return the keys and the values of an object as an array. Their second argument is the name of the
	// function, for errors.
	JSONKeys   = "keys of"
	JSONValues = "values of"
	// PlainJSON is a json or a jsonb as text, as ->> returns it.
	PlainJSON = "plain json"
)

var jsonAccessors = []Scalar{
	{Name: JSONElements, Args: kind{value.JSONB, text}, Result: value.JSONB, call: requireJSONArray},
	{Name: JSONElements, Args: kind{value.JSON, text}, Result: value.JSON, call: requireJSONArray},
	{Name: JSONKeys, Args: kind{value.JSONB, text}, Result: value.JSONB, call: func(a args) (value.Value, error) { return objectKeysOrValues(a, true) }},
	{Name: JSONKeys, Args: kind{value.JSON, text}, Result: value.JSON, call: func(a args) (value.Value, error) { return objectKeysOrValues(a, true) }},
	{Name: JSONValues, Args: kind{value.JSONB, text}, Result: value.JSONB, call: func(a args) (value.Value, error) { return objectKeysOrValues(a, false) }},
	{Name: JSONValues, Args: kind{value.JSON, text}, Result: value.JSON, call: func(a args) (value.Value, error) { return objectKeysOrValues(a, false) }},
	{Name: PlainJSON, Args: kind{value.JSONB}, Result: text, call: func(a args) (value.Value, error) { return jsonbAsText(a[0].Document(), true) }},
	{Name: PlainJSON, Args: kind{value.JSON}, Result: text, call: func(a args) (value.Value, error) { return jsonAsText(jsonb.Text(a[0].Text()), true, nil) }},

	{Name: "jsonb_typeof", Args: kind{value.JSONB}, Result: text, call: jsonTypeOf},
	{Name: "json_typeof", Args: kind{value.JSON}, Result: text, call: jsonTypeOf},
	{Name: "jsonb_array_length", Args: kind{value.JSONB}, Result: int4, call: jsonArrayLength},
	{Name: "json_array_length", Args: kind{value.JSON}, Result: int4, call: jsonArrayLength},
	{Name: "jsonb_pretty", Args: kind{value.JSONB}, Result: text, call: func(a args) (value.Value, error) {
		b := a[0].Document().Pretty(nil, 0)
		if len(b) > jsonb.MaxBytes {
			return value.Value{}, errTooLong()
		}
		return value.NewText(string(b)), nil
	}},
	{Name: "jsonb_strip_nulls", Args: kind{value.JSONB}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		n := a[0].Document().WithoutNulls()
		return jsonbOrError(n.Encode())
	}},
	{Name: "json_strip_nulls", Args: kind{value.JSON}, Result: value.JSON, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		p := interrupt.NewPoller(ctx)
		b, err := jsonb.Text(a[0].Text()).AppendWithoutNulls(&p, nil)
		return value.NewJSON(string(b)), err
	}},
	{Name: "jsonb_set", Args: kind{value.JSONB, texts, value.JSONB}, Result: value.JSONB, call: jsonSet},
	{Name: "jsonb_set", Args: kind{value.JSONB, texts, value.JSONB, value.Bool}, Result: value.JSONB, call: jsonSet},
	{Name: "jsonb_set_lax", Args: kind{value.JSONB, texts, value.JSONB}, Result: value.JSONB, Nulls: true, call: jsonSetLax},
	{Name: "jsonb_set_lax", Args: kind{value.JSONB, texts, value.JSONB, value.Bool}, Result: value.JSONB, Nulls: true, call: jsonSetLax},
	{Name: "jsonb_set_lax", Args: kind{value.JSONB, texts, value.JSONB, value.Bool, text}, Result: value.JSONB, Nulls: true, call: jsonSetLax},
	{Name: "jsonb_insert", Args: kind{value.JSONB, texts, value.JSONB}, Result: value.JSONB, call: jsonInsert},
	{Name: "jsonb_insert", Args: kind{value.JSONB, texts, value.JSONB, value.Bool}, Result: value.JSONB, call: jsonInsert},
	{Name: "jsonb_extract_path", Args: kind{value.JSONB, text}, More: true, Result: value.JSONB, call: func(a args) (value.Value, error) {
		return jsonbOrNull(a[0].Document().Path(textsOf(a[1:])))
	}},
	{Name: "jsonb_extract_path_text", Args: kind{value.JSONB, text}, More: true, Result: text, call: func(a args) (value.Value, error) {
		return jsonbAsText(a[0].Document().Path(textsOf(a[1:])))
	}},
	{Name: "json_extract_path", Args: kind{value.JSON, text}, More: true, Result: value.JSON, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		return jsonOrNull(jsonPart(ctx, a[0], textsOf(a[1:])))
	}},
	{Name: "json_extract_path_text", Args: kind{value.JSON, text}, More: true, Result: text, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		return jsonAsText(jsonPart(ctx, a[0], textsOf(a[1:])))
	}},
}

// textsOf returns the Go strings of text arguments.
func textsOf(a args) []string {
	all := make([]string, len(a))
	for i, v := range a {
		all[i] = v.Text()
	}
	return all
}

// rootType returns the type of the top-level value of a json or a jsonb.
func rootType(v value.Value) (jsonb.Type, error) {
	if v.Kind() == value.JSONB {
		return v.Document().Type(), nil
	}
	return jsonb.Text(v.Text()).Type()
}

// jsonTypeOf implements json_typeof and jsonb_typeof.
func jsonTypeOf(a args) (value.Value, error) {
	t, err := rootType(a[0])
	names := [...]string{jsonb.Null: "null", jsonb.String: "string", jsonb.Number: "number", jsonb.False: "boolean", jsonb.True: "boolean", jsonb.Array: "array", jsonb.Object: "object"}
	if err != nil || int(t) >= len(names) {
		return value.Value{}, err
	}
	return value.NewText(names[t]), nil
}

// DocumentElements returns the elements of a json or jsonb that is an array.
func DocumentElements(v value.Value) (list []value.Value, err error) {
	if v.Kind() == value.JSON {
		_, err = jsonb.Text(v.Text()).Parts(func(_ string, e jsonb.Text) error {
			list = append(list, value.NewJSON(string(e)))
			return nil
		})
		return list, err
	}
	d := v.Document()
	list = make([]value.Value, d.Len())
	for i := range list {
		list[i] = value.NewJSONB(d.Value(i))
	}
	return list, nil
}

func jsonArrayLength(a args) (value.Value, error) {
	t, err := rootType(a[0])
	switch {
	case err != nil:
		return value.Value{}, err
	case t == jsonb.Object:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot get array length of a non-array")
	case t != jsonb.Array:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot get array length of a scalar")
	}
	n, err := documentLength(a[0])
	return value.NewInt(int4, int64(n)), err
}

// documentLength returns the number of elements of a json or jsonb that is an array.
func documentLength(v value.Value) (n int, err error) {
	if v.Kind() == value.JSONB {
		return v.Document().Len(), nil
	}
	_, err = jsonb.Text(v.Text()).Parts(func(string, jsonb.Text) error {
		n++
		return nil
	})
	return n, err
}

// requireJSONArray implements JSONElements: it returns its first argument if that is an array, and otherwise an error.
func requireJSONArray(a args) (value.Value, error) {
	t, err := rootType(a[0])
	switch {
	case err != nil:
		return value.Value{}, err
	case t == jsonb.Array:
		return a[0], nil
	case a[0].Kind() == value.JSON:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on a %s", a[1].Text(), map[bool]string{true: "non-array", false: "scalar"}[t == jsonb.Object])
	case t == jsonb.Object:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot extract elements from an object")
	}
	return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "cannot extract elements from a scalar")
}

// objectKeysOrValues returns the keys or the values of an object as an array.
func objectKeysOrValues(a args, keys bool) (value.Value, error) {
	t, err := rootType(a[0])
	if err == nil && t != jsonb.Object {
		err = errNotObject(a[1].Text(), t)
	}
	if err != nil {
		return value.Value{}, err
	}
	if a[0].Kind() == value.JSON {
		b := []byte{'['}
		_, err := jsonb.Text(a[0].Text()).Parts(func(key string, v jsonb.Text) error {
			if len(b) > 1 {
				b = append(b, ',')
			}
			if keys {
				b = jsonb.AppendQuoted(b, key)
			} else {
				b = append(b, v...)
			}
			return nil
		})
		return value.NewJSON(string(append(b, ']'))), err
	}
	list := a[0].Document().Members()
	for i := range list {
		if keys {
			list[i].Value = jsonb.StringOf(list[i].Key)
		}
		list[i].Key = ""
	}
	n := jsonb.ArrayOf(list)
	return jsonbOrError(n.Encode())
}

// errNotObject returns the error of a function such as jsonb_each for a document that is not an object.
func errNotObject(name string, t jsonb.Type) error {
	switch {
	case strings.HasPrefix(name, "jsonb_each"):
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on a non-object", name)
	case strings.HasPrefix(name, "json_each") && t == jsonb.Array:
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot deconstruct an array as an object")
	case strings.HasPrefix(name, "json_each"):
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot deconstruct a scalar")
	case t == jsonb.Array:
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on an array", name)
	}
	return sqlstate.New(sqlstate.InvalidParameterValue, "cannot call %s on a scalar", name)
}

// jsonSet implements jsonb_set(target, path, value [, create_if_missing]).
func jsonSet(a args) (value.Value, error) {
	edit := jsonb.Set
	if len(a) > 3 && !a[3].Bool() {
		edit = jsonb.Replace
	}
	return editPath(a[0].Document(), a[1], edit, a[2].Document().Node())
}

// jsonSetLax implements jsonb_set_lax, whose last argument says what a null value does.
func jsonSetLax(a args) (value.Value, error) {
	if a[0].IsNull() || a[1].IsNull() || len(a) > 3 && a[3].IsNull() {
		return value.Value{}, nil
	}
	treatment := "use_json_null"
	if len(a) > 4 {
		if a[4].IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, `null_value_treatment must be "delete_key", "return_target", "use_json_null", or "raise_exception"`)
		}
		treatment = a[4].Text()
	}
	if !a[2].IsNull() {
		return jsonSet(a[:min(len(a), 4)])
	}
	switch treatment {
	case "raise_exception":
		return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "JSON value must not be null").
			With("Exception was raised because null_value_treatment is \"raise_exception\".", "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.")
	case "use_json_null":
		null := jsonb.Scalar(jsonb.Null)
		d, err := null.Encode()
		if err != nil {
			return value.Value{}, err
		}
		return jsonSet(append(args{a[0], a[1], value.NewJSONB(d)}, a[3:min(len(a), 4)]...))
	case "delete_key":
		return editPath(a[0].Document(), a[1], jsonb.Delete, jsonb.Node{})
	case "return_target":
		return a[0], nil
	}
	return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, `null_value_treatment must be "delete_key", "return_target", "use_json_null", or "raise_exception"`)
}

// jsonInsert implements jsonb_insert(target, path, value [, insert_after]).
func jsonInsert(a args) (value.Value, error) {
	edit := jsonb.InsertBefore
	if len(a) > 3 && a[3].Bool() {
		edit = jsonb.InsertAfter
	}
	return editPath(a[0].Document(), a[1], edit, a[2].Document().Node())
}
