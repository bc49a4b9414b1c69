package value

import (
	"fmt"

	"github.com/phantomdb/phantomdb/query/internal/types/ltree"
)

// The bytes of an ltree are an ltree.Path. Those of its two kinds of queries are their text, as it is written to clients.
func init() {
	register(LTree, descriptor{
		info:   info{Name: "ltree", Extension: "ltree", Format: 5, Samples: []string{"", "a", "a.b", "a.b.c", "a_b.c", "ab", "A.b", "1.2", "a.", "a b"}},
		layout: LayoutTexts, send: sendVersionedText, receive: receiveVersionedText,
		parse: func(text string, k Kind, _ Locale) (Value, error) {
			p, err := ltree.ParsePath(text)
			return NewString(k, string(p)), err
		},
		append: func(b []byte, v Value) []byte { return append(b, ltree.Path(v.s).String()...) },
	})
	registerPathQuery(LQuery, "lquery", ltree.ParsePattern, "*", "a.*", "*.b.*{0,1}", "!a.*", "a@|ab.*{,2}", "a*", "b%.c", "a..b")
	registerPathQuery(LTextQuery, "ltxtquery", ltree.ParseSearch, "a", "a & !c", "a@ | (b & c)", "a*", "b%", "a &")
}

func registerPathQuery[Q fmt.Stringer](k Kind, name string, parse func(string) (Q, error), samples ...string) {
	register(k, descriptor{
		info:   info{Name: name, Extension: "ltree", Format: 5, Unordered: true, Samples: samples},
		layout: LayoutTexts, send: sendVersionedText, receive: receiveVersionedText,
		parse: func(text string, k Kind, _ Locale) (Value, error) {
			q, err := parse(text)
			if err != nil {
				return Value{}, err
			}
			return NewString(k, q.String()), nil
		},
	})
}
