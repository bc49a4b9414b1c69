package fuzzy

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

// unaccentTable records the answers of PostgreSQL 15, whose rules derive from Unicode's data and CLDR's Latin-ASCII transliterator.
// Each line has two quoted strings, separated by a tab: a replacement, and all characters that map to it.
//
//go:embed unaccent.txt
var unaccentTable string

var replacements = sync.OnceValue(func() map[rune]string {
	table := map[rune]string{}
	for line := range strings.Lines(unaccentTable) {
		left, right, _ := strings.Cut(strings.TrimSpace(line), "\t")
		replacement := mustUnquote(left)
		for _, r := range mustUnquote(right) {
			table[r] = replacement
		}
	}
	return table
})

func mustUnquote(quoted string) string {
	s, err := strconv.Unquote(quoted)
	if err != nil {
		panic("fuzzy: malformed string in unaccent.txt: " + quoted)
	}
	return s
}

// Unaccent removes diacritics from text, and spells out ligatures and typographic symbols.
func Unaccent(text string) string {
	table := replacements()
	var b strings.Builder
	b.Grow(len(text))
	for _, r := range text {
		if replacement, found := table[r]; found {
			b.WriteString(replacement)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
