package value

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
)

func init() {
	register(CIText, descriptor{
		info: info{
			Name: "citext", Extension: "citext", Format: 5, Category: typeinfo.String,
			Samples: []string{"", "a", "A", "a ", "B", "_", "abc", "ABC", "aBd", "12", "TRUE", "a%"},
		},
		layout: LayoutTexts, sortKey: foldCase, send: sendBytes, receive: receiveText,
		parse: func(text string, k Kind, _ Locale) (Value, error) { return NewString(k, text), nil },
		casts: []cast{{CIText, Text, implicit, relabel}},
	})
}

// keyCharacters are the characters whose case a citext ignores. Stored keys have them in lower case, so this version must never change.
// Unicode adds no case pair between characters that it already has.
var keyCharacters = rangetable.Assigned("15.0.0")

func foldCase(s string) string {
	return strings.Map(func(r rune) rune {
		lower := unicode.ToLower(r)
		if r < utf8.RuneSelf || lower == r || (unicode.Is(keyCharacters, r) && unicode.Is(keyCharacters, lower)) {
			return lower
		}
		return r
	}, s)
}
