package jsonpath_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/mutate"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonpath"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// evaluate evaluates a path and prints its values. It gives up after a while: a short path can have exponentially many.
func evaluate(p *jsonpath.Path, d jsonb.Doc) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	defer interrupt.Catch(&err)
	list, err := p.Values(d, jsonpath.Environment{
		Vars: d, Poller: interrupt.NewPoller(ctx),
		Template: func(string) (func(string) (jsonpath.Datetime, error), error) {
			return func(string) (jsonpath.Datetime, error) { return jsonpath.Datetime{Parts: jsonpath.Dated}, nil }, nil
		},
	})
	for _, v := range list {
		_ = v.String()
	}
	return err
}

// FuzzPath parses and evaluates any text. The normal form of a path must parse, and be its own normal form.
func FuzzPath(f *testing.F) {
	for _, text := range mutate.Corpus(
		`strict $.a[0, 1 to last].b ? (@ > 1 && !(@ == null) || exists(@.c))`, `lax $.**{1 to last}.type()`, `$."s" starts with "x\u00e9"`,
		`-$.a[*].b.abs() + 2.5e1 * ($n % 3).floor()`, `$.* ? (@ like_regex "^x(.)\\1" flag "i").size()`, `($.n < "a") is unknown`,
		`$.keyvalue().value.double().ceiling() /* end */`, `$.s.datetime("YYYY") ? (@ <= $.s.datetime())`,
	) {
		f.Add(text)
	}
	d, err := jsonb.Parse(`{"a": [{"b": 2}, {"b": -1.5, "c": [null, true]}], "n": 7, "s": "xéé"}`)
	require.NoError(f, err)
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
			return
		}
		p, err := jsonpath.Parse(nil, text)
		if err != nil {
			require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%q: %v", text, err)
			return
		}
		normal := p.Text(nil)
		again, err := jsonpath.Parse(nil, normal)
		require.NoError(t, err, "%q is written as %q", text, normal)
		require.Equal(t, normal, again.Text(nil), text)
		if err = evaluate(p, d); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%q: %v", text, err)
		}
	})
}

// A path that is deep, or long in a way that makes it deep, fails in the parser or the evaluator.
func TestDepth(t *testing.T) {
	many := strings.Repeat
	run := func(text, document string) ([]string, error) {
		d, err := jsonb.Parse(document)
		require.NoError(t, err)
		p, err := jsonpath.Parse(nil, text)
		if err != nil {
			return nil, err
		}
		list, err := p.Values(d, jsonpath.Environment{Silent: true})
		var texts []string
		for _, v := range list {
			texts = append(texts, v.String())
		}
		return texts, err
	}
	for name, text := range map[string]string{
		"sum":         "$" + many("+1", 20_000),
		"tokens":      "$[0" + many(",0", 140_000) + "]",
		"conditions":  "$ ? (@ == 0" + many(" || @ == 0", 11_000) + ")",
		"sums in sum": many("(", 20) + "1" + many(many("*1", 1000)+")", 20),
		"subscripts":  many("$[", 11_000) + "0" + many("]", 11_000),
		"exists":      many("exists(", 11_000) + "$" + many(")", 11_000),
		"filters":     "$" + many(" ? (@", 11_000) + many(" == 1)", 11_000),
		"signs":       many("-", 11_000) + "1",
		"negations":   many("!", 11_000) + "(1 == 1)",
		"accessors":   "$ ? (exists(@" + many("[*]", 60_000) + "))",
	} {
		_, err := run(text, "1")
		require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(err), "%s: %v", name, err)
	}
	_, err := run(many("$.**{last} ? (exists(", 20)+"$"+many("))", 20), many("[", 4000)+"1"+many("]", 4000))
	require.Equal(t, sqlstate.StatementTooComplex, sqlstate.Of(err), "descents within descents: %v", err)

	got, err := run("$ ? (@ == 0"+many(" || @ == 0", 3000)+" || @ == 1)"+many(" + 1", 3000), "1")
	require.NoError(t, err)
	require.Equal(t, []string{"3001"}, got)
}
