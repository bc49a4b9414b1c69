package textsearch_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/mutate"
	"github.com/phantomdb/phantomdb/query/internal/types/textsearch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxFuzzedBytes keeps the quadratic functions quick.
const maxFuzzedBytes = 1000

func isText(s string) bool {
	return len(s) <= maxFuzzedBytes && utf8.ValidString(s) && !strings.Contains(s, "\x00")
}

// succeeded reports whether err is nil. Any other error must have an SQLSTATE.
func succeeded(t *testing.T, text string, err error) bool {
	t.Helper()
	if err != nil {
		require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%q: %v", text, err)
	}
	return err == nil
}

// FuzzQuery reads any text with each parser of queries. A query must survive its text format, and work in all functions.
func FuzzQuery(f *testing.F) {
	for _, text := range mutate.Corpus(`fat & (rat:*AB | !'c''at') <2> mat`, `"sad cat" or -the fat -"rat mat"`, `!(a <-> !b) <0> (the | é\\ x)`) {
		f.Add(text)
	}
	const document = "The fat rat and a sad cat sat on a fat mat."
	c := textsearch.English
	v, err := c.Vector(nil, document)
	require.NoError(f, err)
	options, err := textsearch.ParseHeadlineOptions(nil, "MinWords=1, MaxWords=3")
	require.NoError(f, err)
	f.Fuzz(func(t *testing.T, text string) {
		if !isText(text) {
			return
		}
		check := func(q *textsearch.Query, err error) {
			if !succeeded(t, text, err) {
				return
			}
			again, err := textsearch.ParseQuery(q.String())
			require.NoError(t, err, "%q is written as %q", text, q)
			require.Equal(t, q.String(), again.String(), text)
			q.Matches(nil, v)
			require.GreaterOrEqual(t, q.Rank(nil, v, textsearch.DefaultWeights, 63), float32(0), text)
			require.GreaterOrEqual(t, q.CoverDensity(nil, v, textsearch.DefaultWeights, 63), float32(0), text)
			_, err = c.Headline(nil, document, q, options)
			succeeded(t, text, err)
		}
		check(textsearch.ParseQuery(text))
		check(c.Query(nil, text))
		check(c.WebQuery(nil, text))
		check(c.PlainQuery(nil, text, textsearch.Phrase))
	})
}

// FuzzDocument reads any text as a tsvector, as a document and as the options of a headline. A vector must survive its text format.
func FuzzDocument(f *testing.F) {
	for _, text := range mutate.Corpus(
		`'fat':2A,11 cat:3 'it''s' a\ b`, `Fat cats: me@example.com http://example.com/a?b=1 <b x="1">re-do</b> &amp; -1.5e3 v1.2.3 ./a/b`,
		`<script>fat</script><!-- cat --> naïve-cat2 fat`, `MaxFragments=2, MaxWords=4, MinWords=1, ShortWord=2, StartSel="<", StopSel='>'`,
	) {
		f.Add(text)
	}
	c := textsearch.English
	q, err := textsearch.ParseQuery("fat | cat:* <-> !me")
	require.NoError(f, err)
	f.Fuzz(func(t *testing.T, text string) {
		if !isText(text) {
			return
		}
		check := func(v textsearch.Vector, err error) {
			if succeeded(t, text, err) {
				again, err := textsearch.ParseVector(string(v.Append(nil)))
				require.NoError(t, err, text)
				require.Equal(t, v, again, text)
			}
		}
		check(textsearch.ParseVector(text))
		check(c.Vector(nil, text))
		for _, list := range []string{text, "MinWords=1, MaxWords=2", "MinWords=1, MaxWords=2, MaxFragments=3"} {
			if options, err := textsearch.ParseHeadlineOptions(nil, list); succeeded(t, text, err) {
				_, err = c.Headline(nil, text+" the fat cats", q, options)
				succeeded(t, text, err)
			}
		}
	})
}
