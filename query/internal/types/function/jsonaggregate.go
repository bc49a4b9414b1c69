package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/value"
)

// The aggregates of JSON get their arguments from ItemAsJSON, ItemAsJSONB and KeyAsText, so none is null.

// RowsAsJSON is json_agg of rows and arrays, which PostgreSQL writes on a line each.
const RowsAsJSON = "rows as json"

var jsonAggregates = []Aggregate{
	{Name: "json_agg", Args: kind{value.JSON}, Result: value.JSON, begin: func() State { return &jsonAgg{ends: "[]", separator: ", "} }},
	{Name: RowsAsJSON, Args: kind{value.JSON}, Result: value.JSON, begin: func() State { return &jsonAgg{ends: "[]", separator: ", \n "} }},
	{Name: "json_object_agg", Args: kind{text, value.JSON}, Result: value.JSON, begin: func() State { return &jsonAgg{ends: "{}", separator: ", "} }},
	{Name: "jsonb_agg", Args: kind{value.JSONB}, Result: value.JSONB, begin: func() State { return new(jsonbAgg) }},
	{Name: "jsonb_object_agg", Args: kind{text, value.JSONB}, Result: value.JSONB, begin: func() State { return new(jsonbAgg) }},
}

// Gathers reports whether the aggregate collects its input values into its result, as array_agg and string_agg do. Its
// state grows with the input, and its result depends on the order of the rows.
func (a *Aggregate) Gathers() bool {
	switch a.Name {
	case "string_agg", "array_agg", "json_agg", RowsAsJSON, "json_object_agg", "jsonb_agg", "jsonb_object_agg":
		return true
	}
	return a.User != nil // which may
}

// A jsonAgg is json_agg, or json_object_agg if there are keys.
type jsonAgg struct {
	b               []byte
	ends, separator string
}

// Add appends the JSON text of an array element or, with two arguments, a key and its value. It fails beyond MaxTextBytes.
func (g *jsonAgg) Add(a []value.Value) error {
	if len(g.b) > 0 && a[len(a)-1].Text() == "null" { // which gets no line of its own
		g.b = append(g.b, ", "...)
	} else if len(g.b) > 0 {
		g.b = append(g.b, g.separator...)
	}
	if len(a) > 1 {
		g.b = append(jsonb.AppendQuoted(g.b, a[0].Text()), " : "...)
	}
	g.b = append(g.b, a[len(a)-1].Text()...)
	if len(g.b) > MaxTextBytes {
		return errTooLong()
	}
	return nil
}

// Result returns the json array or object, NULL without rows.
func (g *jsonAgg) Result() (value.Value, error) {
	switch {
	case len(g.b) == 0:
		return value.Value{}, nil
	case g.ends == "{}":
		return value.NewJSON("{ " + string(g.b) + " }"), nil
	}
	return value.NewJSON("[" + string(g.b) + "]"), nil
}

// A jsonbAgg is jsonb_agg, or jsonb_object_agg if there are keys.
type jsonbAgg struct {
	list   []jsonb.Member
	object bool
	size   int
}

// Add collects a jsonb array element or, with two arguments, a key and its value. It fails beyond jsonb.MaxBytes.
func (g *jsonbAgg) Add(a []value.Value) error {
	m := jsonb.Member{Value: jsonb.Doc(strings.Clone(a[len(a)-1].Text())).Node()} // the batch is not kept
	if len(a) > 1 {
		m.Key, g.object = strings.Clone(a[0].Text()), true
	}
	g.list = append(g.list, m)
	if g.size += len(m.Key) + len(a[len(a)-1].Text()); g.size > jsonb.MaxBytes {
		return errTooLong()
	}
	return nil
}

// Result returns the jsonb array or object, NULL without rows.
func (g *jsonbAgg) Result() (value.Value, error) {
	if g.list == nil {
		return value.Value{}, nil
	}
	list := append([]jsonb.Member(nil), g.list...) // ObjectOf sorts it, and a window adds further rows
	n := jsonb.ArrayOf(list)
	if g.object {
		n = jsonb.ObjectOf(list)
	}
	return jsonbOrError(n.Encode())
}
