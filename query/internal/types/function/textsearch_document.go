package function

import (
	"context"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/textsearch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// documentSearchFunctions are ts_headline, and the functions that make a tsvector of a json or a jsonb.
var documentSearchFunctions = func() (list []Scalar) {
	for _, k := range (kind{text, value.JSON, value.JSONB}) {
		list = append(list, withConfiguration("ts_headline", kind{k, tsquery}, k, headline)...)
		list = append(list, withConfiguration("ts_headline", kind{k, tsquery, text}, k, headline)...)
	}
	for _, k := range (kind{value.JSON, value.JSONB}) {
		list = append(list, withConfiguration("to_tsvector", kind{k}, tsvector, documentVector)...)
		list = append(list, withConfiguration(k.String()+"_to_tsvector", kind{k, value.JSONB}, tsvector, documentVector)...)
	}
	return list
}()

type configuredCall func(*interrupt.Poller, *textsearch.Configuration, args) (value.Value, error)

// withConfiguration returns two overloads of a function: for the default configuration, and with one as its first argument.
func withConfiguration(name string, takes kind, result value.Kind, call configuredCall) []Scalar {
	return []Scalar{
		{Name: name, Args: takes, Result: result, slowCall: func(ctx context.Context, a args) (value.Value, error) {
			p := interrupt.NewPoller(ctx)
			return call(&p, textsearch.English, a)
		}},
		{Name: name, Args: slices.Concat(kind{text}, takes), Result: result, slowCall: func(ctx context.Context, a args) (value.Value, error) {
			c, err := textsearch.FindConfiguration(a[0].Text())
			if err != nil {
				return value.Value{}, err
			}
			p := interrupt.NewPoller(ctx)
			return call(&p, c, a[1:])
		}},
	}
}

// headline implements ts_headline(document, query [, options]). Of a json or a jsonb it replaces each string.
func headline(p *interrupt.Poller, c *textsearch.Configuration, a args) (value.Value, error) {
	q, err := queryOf(a[1])
	if err != nil {
		return value.Value{}, err
	}
	options, err := textsearch.ParseHeadlineOptions(p, optionalText(a, 2))
	if err != nil {
		return value.Value{}, err
	}
	if a[0].Kind() == text {
		excerpt, err := c.Headline(p, a[0].Text(), q, options)
		return value.NewText(excerpt), err
	}
	t, err := jsonb.Text(a[0].String()).MapStrings(func(s string) (string, error) { return c.Headline(p, s, q, options) })
	if err != nil || a[0].Kind() == value.JSON {
		return value.NewJSON(string(t)), err
	}
	return jsonbOrError(jsonb.Parse(string(t)))
}

// documentVector returns the tsvector of the strings in a json or a jsonb, or of the parts that the filter a[1] names.
func documentVector(p *interrupt.Poller, c *textsearch.Configuration, a args) (_ value.Value, err error) {
	wanted := []jsonb.Type{jsonb.String}
	if len(a) > 1 {
		if wanted, err = filteredTypes(a[1].Document()); err != nil {
			return value.Value{}, err
		}
	}
	var parts []string
	err = jsonb.Text(a[0].String()).EachScalar(func(of jsonb.Type, s string) {
		if slices.Contains(wanted, of) {
			parts = append(parts, s)
		}
	})
	if err != nil {
		return value.Value{}, err
	}
	return vectorValue(c.Vector(p, parts...))
}

// filterWords are the words of the filter of jsonb_to_tsvector.
var filterWords = map[string][]jsonb.Type{
	"string": {jsonb.String}, "numeric": {jsonb.Number}, "boolean": {jsonb.True, jsonb.False}, "key": {jsonb.Key},
	"all": {jsonb.String, jsonb.Number, jsonb.True, jsonb.False, jsonb.Key},
}

// filteredTypes returns the types that a filter selects. A filter is one of filterWords, or an array of them.
func filteredTypes(filter jsonb.Doc) (types []jsonb.Type, _ error) {
	const hint = `Possible values are: "string", "numeric", "boolean", "key", and "all".`
	if filter.Type() == jsonb.Object {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "wrong flag type, only arrays and scalars are allowed")
	}
	var words []jsonb.Doc
	if filter.Type() != jsonb.Array {
		words = append(words, filter)
	}
	for i := range filter.Len() {
		words = append(words, filter.Value(i))
	}
	for _, word := range words {
		more := filterWords[strings.ToLower(word.Text())]
		switch {
		case word.Type() != jsonb.String:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "flag array element is not a string").With("", hint)
		case more == nil:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "wrong flag in flag array: %q", word.Text()).With("", hint)
		}
		types = append(types, more...)
	}
	return types, nil
}
