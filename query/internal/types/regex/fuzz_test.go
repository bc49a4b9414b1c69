package regex

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/mutate"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// FuzzPattern compiles any text, and searches with it. Match and Each must agree, and all groups must lie in their match.
func FuzzPattern(f *testing.F) {
	for i, pattern := range mutate.Corpus(
		`^(a|ab)*?(c{1,3}|[^[:digit:]x-z])+$`, `(?i)(\w+)\s\1\y`, `(?<=a)b(?!c)|\m[[.é.]\d]{2}\M`, `(?x) a # b`+"\n"+`(?:\x62\u0063)?`, `***=a.b`,
	) {
		f.Add(pattern, []string{"abcc", "ab AB é1 a.b", ""}[i%3])
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if !utf8.ValidString(pattern) || !utf8.ValidString(text) || strings.Contains(pattern+text, "\x00") {
			return
		}
		r, err := Compile(pattern, Flags{})
		if err != nil {
			require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%q: %v", pattern, err)
			return
		}
		r.maxSearch = 100 * time.Millisecond
		matches := 0
		err = r.Each(nil, text, 0, func(m []int) bool {
			for i := 0; i < len(m); i += 2 {
				require.True(t, m[i] < 0 || m[0] <= m[i] && m[i] <= m[i+1] && m[i+1] <= m[1] && m[1] <= len(text), "%q in %q: %v", pattern, text, m)
			}
			matches++
			return true
		})
		if found, late := r.Match(nil, text); err == nil && late == nil {
			require.Equal(t, matches > 0, found, "%q in %q", pattern, text)
		}
	})
}
