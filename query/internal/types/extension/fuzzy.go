package extension

import (
	"github.com/phantomdb/phantomdb/query/internal/types/fuzzy"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var fuzzyMembers = []Member{
	{Signature: "levenshtein(text, text) int4", SQL: "fuzzystrmatch.levenshtein_less_equal($1, $2, 1, 1, 1, -1)"},
	{Signature: "levenshtein(text, text, int4, int4, int4) int4", SQL: "fuzzystrmatch.levenshtein_less_equal($1, $2, $3, $4, $5, -1)"},
	{Signature: "levenshtein_less_equal(text, text, int4) int4", SQL: "fuzzystrmatch.levenshtein_less_equal($1, $2, 1, 1, 1, $3)"},
	{Signature: "levenshtein_less_equal(text, text, int4, int4, int4, int4) int4", Call: func(a args) (value.Value, error) {
		costs := fuzzy.Costs{Insert: int(a[2].Int()), Delete: int(a[3].Int()), Substitute: int(a[4].Int())}
		distance, err := fuzzy.Levenshtein(a[0].Text(), a[1].Text(), costs, int(a[5].Int()))
		if err != nil {
			return value.Value{}, err
		}
		return integer(distance)
	}},
	{Signature: "soundex(text) text", Call: func(a args) (value.Value, error) { return value.NewText(fuzzy.Soundex(a[0].Text())), nil }},
	{Signature: "text_soundex(text) text", SQL: "fuzzystrmatch.soundex($1)"},
	{Signature: "difference(text, text) int4", Call: func(a args) (value.Value, error) { return integer(fuzzy.SoundexDifference(a[0].Text(), a[1].Text())) }},
	{Signature: "metaphone(text, int4) text", Call: func(a args) (value.Value, error) {
		code, err := fuzzy.Metaphone(a[0].Text(), int(a[1].Int()))
		return value.NewText(code), err
	}},
	{Signature: "dmetaphone(text) text", Call: func(a args) (value.Value, error) {
		code, _ := fuzzy.DoubleMetaphone(a[0].Text())
		return value.NewText(code), nil
	}},
	{Signature: "dmetaphone_alt(text) text", Call: func(a args) (value.Value, error) {
		_, code := fuzzy.DoubleMetaphone(a[0].Text())
		return value.NewText(code), nil
	}},
}

// UnaccentDictionary is the OID of the dictionary unaccent. No built-in object has it.
const UnaccentDictionary = 16383

var unaccentMembers = []Member{
	{Signature: "unaccent(text) text", Volatility: "stable", Call: unaccent},
	{Signature: "unaccent(regdictionary, text) text", Volatility: "stable", Call: func(a args) (value.Value, error) {
		if a[0].Int() != UnaccentDictionary {
			return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "unaccent with another dictionary is not supported")
		}
		return unaccent(a[1:])
	}},
}

func unaccent(a args) (value.Value, error) { return value.NewText(fuzzy.Unaccent(a[0].Text())), nil }
