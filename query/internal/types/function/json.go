package function

import (
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/value"
)

var jsonFunctions = []Scalar{
	{Name: "->", Args: kind{value.JSONB, text}, Result: value.JSONB, call: func(a args) (value.Value, error) { return jsonbOrNull(a[0].Document().Member(a[1].Text())) }},
	{Name: "->", Args: kind{value.JSONB, int4}, Result: value.JSONB, call: func(a args) (value.Value, error) {
		return jsonbOrNull(documentElement(a[0].Document(), int(a[1].Int())))
	}},
	{Name: "->", Args: kind{value.JSON, text}, Result: value.JSON, call: func(a args) (value.Value, error) { return jsonOrNull(jsonb.Text(a[0].Text()).Member(a[1].Text())) }},
	{Name: "->", Args: kind{value.JSON, int4}, Result: value.JSON, call: func(a args) (value.Value, error) { return jsonOrNull(jsonb.Text(a[0].Text()).Element(int(a[1].Int()))) }},
	{Name: "->>", Args: kind{value.JSONB, text}, Result: text, call: func(a args) (value.Value, error) { return jsonbAsText(a[0].Document().Member(a[1].Text())) }},
	{Name: "->>", Args: kind{value.JSONB, int4}, Result: text, call: func(a args) (value.Value, error) {
		return jsonbAsText(documentElement(a[0].Document(), int(a[1].Int())))
	}},
	{Name: "->>", Args: kind{value.JSON, text}, Result: text, call: func(a args) (value.Value, error) { return jsonAsText(jsonb.Text(a[0].Text()).Member(a[1].Text())) }},
	{Name: "->>", Args: kind{value.JSON, int4}, Result: text, call: func(a args) (value.Value, error) { return jsonAsText(jsonb.Text(a[0].Text()).Element(int(a[1].Int()))) }},
}

// documentElement returns element i of a jsonb, and false if there is none. A scalar is its own only element, as in PostgreSQL.
func documentElement(d jsonb.Doc, i int) (jsonb.Doc, bool) {
	if !d.IsContainer() {
		return d, i == 0 || i == -1
	}
	return d.Element(i)
}

// jsonbOrNull returns d as a jsonb, or null if ok is false.
func jsonbOrNull(d jsonb.Doc, ok bool) (value.Value, error) {
	if !ok {
		return value.Value{}, nil
	}
	return value.NewJSONB(d), nil
}

// jsonbAsText returns d as ->> does: as a text without quotes. It is null for the null of JSON, or if ok is false.
func jsonbAsText(d jsonb.Doc, ok bool) (value.Value, error) {
	if ok {
		if s, ok := d.Plain(); ok {
			return value.NewText(s), nil
		}
	}
	return value.Value{}, nil
}

// jsonOrNull returns t as a json, or null if ok is false.
func jsonOrNull(t jsonb.Text, ok bool, err error) (value.Value, error) {
	if !ok || err != nil {
		return value.Value{}, err
	}
	return value.NewJSON(string(t)), nil
}

// jsonAsText is jsonbAsText for a json.
func jsonAsText(t jsonb.Text, ok bool, err error) (value.Value, error) {
	if ok && err == nil {
		var s string
		if s, ok, err = t.Plain(); ok && err == nil {
			return value.NewText(s), nil
		}
	}
	return value.Value{}, err
}
