package function

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/textsearch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// SearchConfiguration checks the name of a text search configuration, and returns it as a regconfig shows it.
const SearchConfiguration = "regconfig in"

// CompareQueries orders two values of tsquery, and returns -1, 0 or 1.
const CompareQueries = "tsquery_cmp"

// UnmarkedQuery returns the form of a tsquery that = compares: without weights and prefix marks.
const UnmarkedQuery = "unmarked tsquery"

const tsvector, tsquery = value.TSVector, value.TSQuery

// configuredFunctions take a text, and a configuration before it that can be left out.
var configuredFunctions = map[string]struct {
	result value.Kind
	call   func(p *interrupt.Poller, c *textsearch.Configuration, text string) (value.Value, error)
}{
	"to_tsvector": {tsvector, func(p *interrupt.Poller, c *textsearch.Configuration, s string) (value.Value, error) {
		return vectorValue(c.Vector(p, s))
	}},
	"to_tsquery": {tsquery, func(p *interrupt.Poller, c *textsearch.Configuration, s string) (value.Value, error) {
		return queryValue(c.Query(p, s))
	}},
	"websearch_to_tsquery": {tsquery, func(p *interrupt.Poller, c *textsearch.Configuration, s string) (value.Value, error) {
		return queryValue(c.WebQuery(p, s))
	}},
	"plainto_tsquery": {tsquery, func(p *interrupt.Poller, c *textsearch.Configuration, s string) (value.Value, error) {
		return queryValue(c.PlainQuery(p, s, textsearch.And))
	}},
	"phraseto_tsquery": {tsquery, func(p *interrupt.Poller, c *textsearch.Configuration, s string) (value.Value, error) {
		return queryValue(c.PlainQuery(p, s, textsearch.Phrase))
	}},
}

// UsesDefaultConfiguration reports whether PostgreSQL's result of the function depends on default_text_search_config.
func (f *Scalar) UsesDefaultConfiguration() bool {
	_, configured := configuredFunctions[f.Name]
	switch f.Name {
	case "ts_headline":
		return f.Args[1] == tsquery
	case "json_to_tsvector", "jsonb_to_tsvector":
		return f.Args[0] != text
	}
	return configured && len(f.Args) == 1 || f.Name == "@@" && f.Args[0] == text
}

var textSearchFunctions = func() (list []Scalar) {
	for name, f := range configuredFunctions {
		call := func(p *interrupt.Poller, c *textsearch.Configuration, a args) (value.Value, error) {
			return f.call(p, c, a[0].Text())
		}
		list = append(list, withConfiguration(name, kind{text}, f.result, call)...)
	}
	for _, of := range []kind{{tsvector, tsquery}, {tsvector, tsquery, int4}, {value.Array, tsvector, tsquery}, {value.Array, tsvector, tsquery, int4}} {
		list = append(list,
			Scalar{Name: "ts_rank", Args: of, Result: value.Float4, slowCall: func(ctx context.Context, a args) (value.Value, error) {
				return rankMatch(ctx, a, (*textsearch.Query).Rank)
			}},
			Scalar{Name: "ts_rank_cd", Args: of, Result: value.Float4, slowCall: func(ctx context.Context, a args) (value.Value, error) {
				return rankMatch(ctx, a, (*textsearch.Query).CoverDensity)
			}},
		)
	}
	return slices.Concat(list, vectorFunctions, queryFunctions, documentSearchFunctions)
}()

var vectorFunctions = []Scalar{
	{Name: SearchConfiguration, Args: kind{text}, Result: text, call: func(a args) (value.Value, error) {
		c, err := textsearch.FindConfiguration(a[0].Text())
		if err != nil {
			return value.Value{}, err
		}
		return value.NewText(c.Name), nil
	}},
	{Name: "||", Args: kind{tsvector, tsvector}, Result: tsvector, call: func(a args) (value.Value, error) { return vectorValue(tsvectorOf(a[0]).Concat(tsvectorOf(a[1]))) }},
	{Name: "length", Args: kind{tsvector}, Result: int4, call: func(a args) (value.Value, error) {
		return value.NewInt(int4, int64(len(tsvectorOf(a[0]).Lexemes()))), nil
	}},
	{Name: "setweight", Args: kind{tsvector, text}, Result: tsvector, call: func(a args) (value.Value, error) {
		return vectorValue(tsvectorOf(a[0]).WithWeight(a[1].Text(), func(string) bool { return true }))
	}},
	{Name: "setweight", Args: kind{tsvector, text, value.Array}, Result: tsvector, call: func(a args) (value.Value, error) {
		return vectorValue(tsvectorOf(a[0]).WithWeight(a[1].Text(), wordTest(a[2].Elements())))
	}},
	{Name: "strip", Args: kind{tsvector}, Result: tsvector, call: func(a args) (value.Value, error) {
		list := tsvectorOf(a[0]).Lexemes()
		for i := range list {
			list[i].Positions = nil
		}
		return vectorValue(textsearch.NewVector(list))
	}},
	{Name: "tsvector_to_array", Args: kind{tsvector}, Result: value.Array, Element: text, call: func(a args) (value.Value, error) {
		var words []value.Value
		for _, l := range tsvectorOf(a[0]).Lexemes() {
			words = append(words, value.NewText(l.Word))
		}
		return value.NewArray(words), nil
	}},
}

var queryFunctions = []Scalar{
	{Name: "@@", Args: kind{tsvector, tsquery}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) { return matchQuery(ctx, tsvectorOf(a[0]), a[1]) }},
	{Name: "@@", Args: kind{tsquery, tsvector}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) { return matchQuery(ctx, tsvectorOf(a[1]), a[0]) }},
	{Name: "@@", Args: kind{text, tsquery}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) { return matchText(ctx, a[0], a[1]) }},
	{Name: "@@", Args: kind{text, text}, Result: value.Bool, slowCall: func(ctx context.Context, a args) (value.Value, error) {
		p := interrupt.NewPoller(ctx)
		q, err := queryValue(textsearch.English.PlainQuery(&p, a[1].Text(), textsearch.And))
		if err != nil {
			return q, err
		}
		return matchText(ctx, a[0], q)
	}},
	{Name: "&&", Args: kind{tsquery, tsquery}, Result: tsquery, call: func(a args) (value.Value, error) { return joinQueries(a, textsearch.And) }},
	{Name: "||", Args: kind{tsquery, tsquery}, Result: tsquery, call: func(a args) (value.Value, error) { return joinQueries(a, textsearch.Or) }},
	{Name: "<->", Args: kind{tsquery, tsquery}, Result: tsquery, call: func(a args) (value.Value, error) { return joinQueries(a, textsearch.Phrase) }},
	{Name: "tsquery_phrase", Args: kind{tsquery, tsquery}, Result: tsquery, call: func(a args) (value.Value, error) { return joinQueries(a, textsearch.Phrase) }},
	{Name: "tsquery_phrase", Args: kind{tsquery, tsquery, int4}, Result: tsquery, call: func(a args) (value.Value, error) { return joinQueries(a, textsearch.Phrase) }},
	{Name: "!!", Args: kind{tsquery}, Result: tsquery, call: func(a args) (value.Value, error) {
		q, err := queryOf(a[0])
		return queryValue(q.Negated(), err)
	}},
	{Name: "@>", Args: kind{tsquery, tsquery}, Result: value.Bool, call: onQueries(func(q, o *textsearch.Query) value.Value { return value.NewBool(q.Contains(o)) })},
	{Name: "<@", Args: kind{tsquery, tsquery}, Result: value.Bool, call: onQueries(func(q, o *textsearch.Query) value.Value { return value.NewBool(o.Contains(q)) })},
	{Name: CompareQueries, Args: kind{tsquery, tsquery}, Result: int4, call: onQueries(func(q, o *textsearch.Query) value.Value {
		return value.NewInt(int4, int64(q.Compare(o)))
	})},
	{Name: UnmarkedQuery, Args: kind{tsquery}, Result: tsquery, call: func(a args) (value.Value, error) {
		q, err := queryOf(a[0])
		return queryValue(q.Unmarked(), err)
	}},
	{Name: "querytree", Args: kind{tsquery}, Result: text, call: func(a args) (value.Value, error) {
		q, err := queryOf(a[0])
		if q != nil && q.Indexable() == nil {
			return value.NewText("T"), nil
		}
		return value.NewText(q.Indexable().String()), err
	}},
	{Name: "numnode", Args: kind{tsquery}, Result: int4, call: func(a args) (value.Value, error) {
		q, err := queryOf(a[0])
		return value.NewInt(int4, int64(q.Nodes())), err
	}},
}

// onQueries adapts a function of two parsed queries.
func onQueries(f func(q, o *textsearch.Query) value.Value) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		q, err := queryOf(a[0])
		if err != nil {
			return value.Value{}, err
		}
		o, err := queryOf(a[1])
		return f(q, o), err
	}
}

func tsvectorOf(v value.Value) textsearch.Vector { return textsearch.Vector(v.Text()) }

// vectorValue returns v as a tsvector, and passes err on.
func vectorValue(v textsearch.Vector, err error) (value.Value, error) {
	return value.NewString(tsvector, string(v)), err
}

// queryValue returns q as a tsquery, and passes err on.
func queryValue(q *textsearch.Query, err error) (value.Value, error) {
	return value.NewString(tsquery, q.String()), err
}

type parsedQuery struct {
	text  string
	query *textsearch.Query
}

// lastQuery caches a parsed tsquery, as a scan matches all its rows with the same one.
var lastQuery atomic.Pointer[parsedQuery]

// queryOf parses a tsquery, or returns the cached last one.
func queryOf(v value.Value) (*textsearch.Query, error) {
	if last := lastQuery.Load(); last != nil && last.text == v.Text() {
		return last.query, nil
	}
	q, err := textsearch.ParseQuery(v.Text())
	if err == nil {
		lastQuery.Store(&parsedQuery{v.Text(), q})
	}
	return q, err
}

// matchQuery implements tsvector @@ tsquery.
func matchQuery(ctx context.Context, v textsearch.Vector, query value.Value) (value.Value, error) {
	q, err := queryOf(query)
	p := interrupt.NewPoller(ctx)
	return value.NewBool(q.Matches(&p, v)), err
}

// matchText implements text @@ tsquery, with the configuration english.
func matchText(ctx context.Context, document, query value.Value) (value.Value, error) {
	p := interrupt.NewPoller(ctx)
	v, err := textsearch.English.Vector(&p, document.Text())
	if err != nil {
		return value.Value{}, err
	}
	return matchQuery(ctx, v, query)
}

// joinQueries combines the tsqueries a[0] and a[1] with the operator op. A third argument is the distance of a
// phrase.
func joinQueries(a args, op textsearch.Operator) (value.Value, error) {
	left, err := queryOf(a[0])
	if err != nil {
		return value.Value{}, err
	}
	right, err := queryOf(a[1])
	if err != nil || len(a) == 2 {
		return queryValue(textsearch.Join(op, left, right), err)
	}
	return queryValue(left.FollowedBy(right, int(a[2].Int())))
}

type rankFunction func(*textsearch.Query, *interrupt.Poller, textsearch.Vector, textsearch.Weights, int) float32

// rankMatch implements ts_rank and ts_rank_cd, with or without weights before the vector and a normalization after the query.
func rankMatch(ctx context.Context, a args, rank rankFunction) (_ value.Value, err error) {
	weights, normalization := textsearch.DefaultWeights, 0
	if a[0].Kind() == value.Array {
		if weights, err = rankWeights(a[0]); err != nil {
			return value.Value{}, err
		}
		a = a[1:]
	}
	if len(a) > 2 {
		normalization = int(a[2].Int())
	}
	q, err := queryOf(a[1])
	p := interrupt.NewPoller(ctx)
	return value.NewFloatOf(value.Float4, float64(rank(q, &p, tsvectorOf(a[0]), weights, normalization))), err
}

// rankWeights converts the array of ts_rank. A negative weight means the default.
func rankWeights(array value.Value) (textsearch.Weights, error) {
	w, items := textsearch.DefaultWeights, array.Elements()
	switch {
	case len(array.Dimensions()) != 1:
		return w, sqlstate.New(sqlstate.ArraySubscriptError, "array of weight must be one-dimensional")
	case len(items) < len(w):
		return w, sqlstate.New(sqlstate.ArraySubscriptError, "array of weight is too short")
	case slices.ContainsFunc(items, value.Value.IsNull):
		return w, sqlstate.New(sqlstate.NullNotAllowed, "array of weight must not contain nulls")
	}
	for i := range w {
		v, err := value.Cast(items[i], value.Type{Kind: value.Float4})
		switch {
		case err != nil:
			return w, err
		case v.Float() > 1:
			return w, sqlstate.New(sqlstate.InvalidParameterValue, "weight out of range")
		case v.Float() >= 0:
			w[i] = float32(v.Float())
		}
	}
	return w, nil
}
