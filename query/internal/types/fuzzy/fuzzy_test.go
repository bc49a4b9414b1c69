package fuzzy_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/types/fuzzy"
)

func TestFuzzyPhoneticCodes(t *testing.T) {
	for word, want := range map[string][4]string{
		"":        {},
		"phantom": {"P535", "FNTM", "FNTM", "FNTM"},
		"knoth":   {"K530", "N0", "N0", "NT"},
	} {
		code, err := fuzzy.Metaphone(word, 8)
		primary, alternate := fuzzy.DoubleMetaphone(word)
		got := [4]string{fuzzy.Soundex(word), code, primary, alternate}
		if err != nil || got != want {
			t.Errorf("%q: got %q, %v, want %q", word, got, err, want)
		}
	}
}

func TestFuzzyLevenshteinStopsAtLimit(t *testing.T) {
	for limit, want := range map[int]int{-1: 3, 0: 1, 1: 2, 3: 3} {
		got, err := fuzzy.Levenshtein("shärd", "chart", fuzzy.Costs{Insert: 1, Delete: 1, Substitute: 1}, limit)
		if err != nil || got != want {
			t.Errorf("limit %d: got %d, %v, want %d", limit, got, err, want)
		}
	}
}

func TestFuzzyUnaccent(t *testing.T) {
	if got := fuzzy.Unaccent("“Größe\u0301” 日"); got != `"Grosse" 日` {
		t.Errorf("got %q", got)
	}
}
