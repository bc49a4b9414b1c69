package function

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/textsearch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// lexemeFunctions make a tsvector of chosen lexemes.
var lexemeFunctions = []Scalar{
	{Name: "ts_delete", Args: kind{tsvector, text}, Result: tsvector, call: func(a args) (value.Value, error) { return withoutWords(a[0], a[1:]) }},
	{Name: "ts_delete", Args: kind{tsvector, value.Array}, Result: tsvector, call: func(a args) (value.Value, error) { return withoutWords(a[0], a[1].Elements()) }},
	{Name: "ts_filter", Args: kind{tsvector, value.Array}, Result: tsvector, call: withWeights},
	{Name: "array_to_tsvector", Args: kind{value.Array}, Result: tsvector, call: vectorOfWords},
}

// withoutWords implements ts_delete: it returns a tsvector without the lexemes of the given words.
func withoutWords(vector value.Value, words []value.Value) (value.Value, error) {
	isListed := wordTest(words)
	named := func(l textsearch.Lexeme) bool { return isListed(l.Word) }
	return vectorValue(textsearch.NewVector(slices.DeleteFunc(tsvectorOf(vector).Lexemes(), named)))
}

// wordTest returns a function that reports whether a word is one of some texts.
func wordTest(words []value.Value) func(string) bool {
	set := make(map[string]bool, len(words))
	for _, w := range words {
		if w.Kind() == text {
			set[w.Text()] = true
		}
	}
	return func(word string) bool { return set[word] }
}

// withWeights implements ts_filter.
func withWeights(a args) (value.Value, error) {
	var letters []string
	for _, letter := range a[1].Elements() {
		if letter.IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "weight array may not contain nulls")
		}
		letters = append(letters, letter.String())
	}
	return vectorValue(tsvectorOf(a[0]).Filter(letters))
}

// vectorOfWords implements array_to_tsvector. It refuses null and empty words.
func vectorOfWords(a args) (value.Value, error) {
	var list []textsearch.Lexeme
	for _, word := range a[0].Elements() {
		switch {
		case word.IsNull():
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "lexeme array may not contain nulls")
		case word.String() == "":
			return value.Value{}, sqlstate.New("2200F", "lexeme array may not contain empty strings")
		}
		list = append(list, textsearch.Lexeme{Word: word.String()})
	}
	return vectorValue(textsearch.NewVector(list))
}
