package extension

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/hstore"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var hstoreMembers = append(comparisons("hstore", "#"), []Member{
	{Signature: "fetchval(hstore, text) text", Operators: "->", Call: func(a args) (value.Value, error) { return fetch(a[0], a[1]), nil }},
	{Signature: "slice_array(hstore, text[]) text[]", Operators: "->", Call: func(a args) (value.Value, error) {
		return arrayOf(a[1].Elements(), func(key value.Value) value.Value { return fetch(a[0], key) }, a[1].Dimensions()...)
	}},
	{Signature: "slice(hstore, text[]) hstore", Call: func(a args) (value.Value, error) {
		keys := keySet(a[1])
		return without(a[0], func(p hstore.Pair) bool { return !keys[p.Key] })
	}},
	{Signature: "exist(hstore, text) bool", Operators: "?", Call: func(a args) (value.Value, error) { return boolean(hasKey(a[0], a[1])) }},
	{Signature: "isexists(hstore, text) bool", SQL: "hstore.exist($1, $2)"},
	{Signature: "exists_any(hstore, text[]) bool", Operators: "?|", Call: func(a args) (value.Value, error) {
		return boolean(slices.ContainsFunc(a[1].Elements(), func(key value.Value) bool { return !key.IsNull() && hasKey(a[0], key) }))
	}},
	{Signature: "exists_all(hstore, text[]) bool", Operators: "?&", Call: func(a args) (value.Value, error) {
		return boolean(!slices.ContainsFunc(a[1].Elements(), func(key value.Value) bool { return !key.IsNull() && !hasKey(a[0], key) }))
	}},
	{Signature: "defined(hstore, text) bool", Call: func(a args) (value.Value, error) { return boolean(!fetch(a[0], a[1]).IsNull()) }},
	{Signature: "isdefined(hstore, text) bool", SQL: "hstore.defined($1, $2)"},
	{Signature: "delete(hstore, text) hstore", Operators: "-", Call: func(a args) (value.Value, error) {
		return without(a[0], func(p hstore.Pair) bool { return p.Key == a[1].Text() })
	}},
	{Signature: "delete(hstore, text[]) hstore", Operators: "-", Call: func(a args) (value.Value, error) {
		keys := keySet(a[1])
		return without(a[0], func(p hstore.Pair) bool { return keys[p.Key] })
	}},
	{Signature: "delete(hstore, hstore) hstore", Operators: "-", Call: func(a args) (value.Value, error) {
		return without(a[0], func(p hstore.Pair) bool { return hasPair(a[1], p) })
	}},
	{Signature: "hs_concat(hstore, hstore) hstore", Operators: "||", Call: func(a args) (value.Value, error) { return newMap(append(pairsOf(a[1]), pairsOf(a[0])...)) }},
	{Signature: "hs_contains(hstore, hstore) bool", Operators: "@>", Call: func(a args) (value.Value, error) {
		return boolean(!slices.ContainsFunc(pairsOf(a[1]), func(p hstore.Pair) bool { return !hasPair(a[0], p) }))
	}},
	{Signature: "hs_contained(hstore, hstore) bool", Operators: "<@", SQL: "hstore.hs_contains($2, $1)"},
	{Signature: "hstore(text, text) hstore", Nulls: true, Call: func(a args) (value.Value, error) {
		if a[0].IsNull() {
			return a[0], nil
		}
		return zip(a[:1], a[1:])
	}},
	{Signature: "tconvert(text, text) hstore", Nulls: true, SQL: "hstore.hstore($1, $2)"},
	{Signature: "hstore(text[], text[]) hstore", Nulls: true, Call: mapOfArrays},
	{Signature: "hstore(text[]) hstore", IsCast: true, Call: mapOfArray},
	{Signature: "hstore_to_json(hstore) json", SQL: "$1::json"},
	{Signature: "hstore_to_jsonb(hstore) jsonb", SQL: "$1::jsonb"},
	{Signature: "hstore_to_json_loose(hstore) json", Call: func(a args) (value.Value, error) {
		return value.NewJSON(hstore.Map(a[0].Text()).JSON(jsonb.AppendQuoted, appendLoosely)), nil
	}},
	{Signature: "hstore_to_jsonb_loose(hstore) jsonb", SQL: "hstore.hstore_to_json_loose($1)::jsonb"},
	{Signature: "hstore_to_array(hstore) text[]", Operators: "%%", Call: func(a args) (value.Value, error) { return value.NewArray(keysAndValues(a[0])), nil }},
	{Signature: "hstore_to_matrix(hstore) text[]", Operators: "%#", Call: func(a args) (value.Value, error) {
		list := keysAndValues(a[0])
		return value.NewArray(list, value.Dimension{Lower: 1, Length: len(list) / 2}, value.Dimension{Lower: 1, Length: 2}), nil
	}},
	{Signature: "akeys(hstore) text[]", Call: func(a args) (value.Value, error) {
		return arrayOf(pairsOf(a[0]), func(p hstore.Pair) value.Value { return value.NewText(p.Key) })
	}},
	{Signature: "avals(hstore) text[]", Call: func(a args) (value.Value, error) { return arrayOf(pairsOf(a[0]), valueOf) }},
	{Signature: "skeys(hstore) setof text", SQL: "unnest(hstore.akeys($1))"},
	{Signature: "svals(hstore) setof text", SQL: "unnest(hstore.avals($1))"},
	{Signature: "each(hs hstore, out key text, out value text) setof record", SQL: "unnest(hstore.akeys($1)), unnest(hstore.avals($1))"},

	// Rows go through their text, which follows the session's settings.
	{Signature: "hstore(record) hstore", Nulls: true, SQL: "hstore.of_row($1::text, $2)"},
	{Signature: "populate_record(anyelement, hstore) anyelement", Operators: "#=", Nulls: true, SQL: "hstore.into_row($1::text, $3, $2)"},
	{Signature: "of_row(text, text[]) hstore", IsHidden: true, Nulls: true, Call: func(a args) (value.Value, error) {
		fields, err := splitRow(a[0], a[1].ElementCount())
		if err != nil {
			return value.Value{}, err
		}
		return zip(a[1].Elements(), fields)
	}},
	{Signature: "into_row(text, text[], hstore) text", IsHidden: true, Nulls: true, Call: populateRow},

	{Signature: "subscript(hstore, text) text", IsHidden: true, Call: func(a args) (value.Value, error) { return fetch(a[0], a[1]), nil }},
	{Signature: "with_subscript(hstore, text, text) hstore", IsHidden: true, Nulls: true, Call: func(a args) (value.Value, error) {
		part, key := a[1], a[2]
		if key.IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "hstore subscript in assignment must not be null")
		}
		return newMap(append([]hstore.Pair{pairOf(key, part)}, pairsOf(a[0])...))
	}},
}...)

func newMap(pairs []hstore.Pair) (value.Value, error) {
	return value.NewString(value.HStore, string(hstore.New(pairs))), nil
}

func pairsOf(m value.Value) []hstore.Pair { return hstore.Map(m.Text()).Pairs() }

func pairOf(key, v value.Value) hstore.Pair {
	return hstore.Pair{Key: key.Text(), Value: v.Text(), IsNull: v.IsNull()}
}

func valueOf(p hstore.Pair) value.Value {
	if p.IsNull {
		return value.Value{}
	}
	return value.NewText(p.Value)
}

func fetch(m, key value.Value) value.Value {
	if p, found := hstore.Map(m.Text()).Find(key.Text()); found && !key.IsNull() {
		return valueOf(p)
	}
	return value.Value{}
}

func hasKey(m, key value.Value) bool {
	_, found := hstore.Map(m.Text()).Find(key.Text())
	return found
}

func hasPair(m value.Value, p hstore.Pair) bool {
	own, found := hstore.Map(m.Text()).Find(p.Key)
	return found && own == p
}

func without(m value.Value, drop func(hstore.Pair) bool) (value.Value, error) {
	return newMap(slices.DeleteFunc(pairsOf(m), drop))
}

func keySet(array value.Value) map[string]bool {
	keys := map[string]bool{}
	for _, key := range array.AllElements() {
		if !key.IsNull() {
			keys[key.Text()] = true
		}
	}
	return keys
}

func keysAndValues(m value.Value) (list args) {
	for _, p := range pairsOf(m) {
		list = append(list, value.NewText(p.Key), valueOf(p))
	}
	return list
}

func zip(keys, values args) (value.Value, error) {
	pairs := make([]hstore.Pair, len(keys))
	for i, key := range keys {
		if key.IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "null value not allowed for hstore key")
		}
		pairs[i] = pairOf(key, values[i])
	}
	return newMap(pairs)
}

func mapOfArrays(a args) (value.Value, error) {
	switch keys, values := a[0], a[1]; {
	case keys.IsNull():
		return keys, nil
	case len(keys.Dimensions()) > 1:
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscript, "wrong number of array subscripts")
	case values.IsNull():
		return zip(keys.Elements(), make(args, keys.ElementCount()))
	case !slices.Equal(keys.Dimensions(), values.Dimensions()):
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscript, "arrays must have same bounds")
	default:
		return zip(keys.Elements(), values.Elements())
	}
}

func mapOfArray(a args) (value.Value, error) {
	if d := a[0].Dimensions(); len(d) > 2 || (len(d) == 2 && d[1].Length != 2) || a[0].ElementCount()%2 != 0 {
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscript, "array must have two columns, or an even number of elements")
	}
	var columns [2]args
	for i, v := range a[0].Elements() {
		columns[i%2] = append(columns[i%2], v)
	}
	return zip(columns[0], columns[1])
}

// appendLoosely appends a string as a boolean or a number of JSON if it looks like one.
func appendLoosely(b []byte, s string) []byte {
	switch {
	case s == "t":
		return append(b, "true"...)
	case s == "f":
		return append(b, "false"...)
	case strings.Trim(s, "0123456789+-.eE") == "" && json.Valid([]byte(s)):
		return append(b, s...)
	}
	return jsonb.AppendQuoted(b, s)
}

// splitRow returns the texts of the n fields in the text of a row, which may be null.
func splitRow(text value.Value, n int) (args, error) {
	if text.IsNull() {
		return make(args, n), nil
	}
	row, err := value.Parse(text.Text(), value.RecordType(0, "", "record", slices.Repeat([]value.Field{{Type: value.Type{Kind: value.Text}}}, n)))
	return row.Fields(), err
}

func populateRow(a args) (value.Value, error) {
	row, names, m := a[0], a[1], a[2]
	fields, err := splitRow(row, names.ElementCount())
	if err != nil || m.IsNull() {
		return row, err
	}
	for i, name := range names.Elements() {
		if hasKey(m, name) {
			fields[i] = fetch(m, name)
		}
	}
	return value.NewText(value.NewRecord(fields).String()), nil
}
