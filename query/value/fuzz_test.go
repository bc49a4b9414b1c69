package value_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/mutate"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// FuzzLiteral reads any text as arrays and records of several types. A value must survive its text format.
func FuzzLiteral(f *testing.F) {
	for _, text := range mutate.Corpus(
		`{1, NULL ,"3"}`, `[0:1][-1:0]={{1,2},{3,4}}`, `{"a \"b\\",c\,d,é}`, `(1,"x ""y""")`, `(,)`, `{"(1,a)",NULL}`, `("(1,""a b"")","{1.5,2}")`,
	) {
		f.Add(text)
	}
	integer, text := value.Type{Kind: value.Int4}, value.Type{Kind: value.Text}
	pair := value.RecordType(20_000, "public", "pair", []value.Field{{Name: "n", Type: integer}, {Name: "s", Type: text}})
	outer := value.RecordType(20_001, "public", "outer", []value.Field{{Name: "p", Type: pair}, {Name: "a", Type: value.ArrayOf(value.Type{Kind: value.Numeric})}})
	f.Fuzz(func(t *testing.T, literal string) {
		if !utf8.ValidString(literal) || strings.Contains(literal, "\x00") {
			return
		}
		for _, of := range []value.Type{value.ArrayOf(integer), value.ArrayOf(text), pair, value.ArrayOf(pair), outer} {
			v, err := value.Parse(literal, of)
			if err != nil {
				require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%q as %v: %v", literal, of, err)
				continue
			}
			again, err := value.Parse(v.String(), of)
			require.NoError(t, err, "%q as %v", literal, of)
			require.Zero(t, value.Compare(v, again), "%q as %v", literal, of)
			require.Equal(t, v.String(), again.String(), "%q as %v", literal, of)
		}
	})
}
