package regex_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/types/regex"
)

var patterns = flag.Int("patterns", 400, "`number` of random patterns")

// A generator writes random patterns over a small alphabet, so that most of them match in several ways.
type generator struct {
	*rand.Rand
	groups int
}

func (g *generator) pick(list ...string) string { return list[g.IntN(len(list))] }

func (g *generator) pattern(depth int) (s string) {
	for range g.IntN(3) + g.IntN(2) {
		s += g.piece(depth)
	}
	if g.IntN(5) == 0 {
		s += "|" + g.pattern(depth)
	}
	return s
}

func (g *generator) piece(depth int) string {
	atom := g.pick("a", "a", "b", "b", "€", ".", "[ab]", "[^a]", `\w`, `\W`, "A")
	switch n := g.IntN(20); {
	case n < 6 && depth > 0:
		g.groups++
		atom = "(" + g.pattern(depth-1) + ")"
	case n < 9 && depth > 0:
		atom = "(?:" + g.pattern(depth-1) + ")"
	case n == 9:
		return g.pick("^", "$", `\m`, `\M`, `\y`, `\Y`, "(?=a)", "(?!b+a)", "(?<=a|^)", "(?<!(a)b*)", "(?=.(?<!b))")
	case n < 12 && g.groups > 0:
		atom = fmt.Sprintf(`\%d`, 1+g.IntN(min(g.groups, 9)))
	}
	if g.IntN(5) < 2 {
		return atom
	}
	return atom + g.pick("*", "*", "+", "+", "?", "{2}", "{0,2}", "{1,1}", "{2,}", "{1,3}", "{0}") + g.pick("", "", "?")
}

// join returns up to n random words in a row.
func (g *generator) join(n int, words ...string) (s string) {
	for range g.IntN(n + 1) {
		s += g.pick(words...)
	}
	return s
}

// Matches, captures and syntax errors are those of PostgreSQL.
func TestRandomPatternsAgainstPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
	g := generator{Rand: rand.New(rand.NewPCG(harness.Seed(), 0))}
	var statements []string
	var got [][]string
	for i := range *patterns {
		g.groups = 0
		pattern, flags := g.pattern(3), g.pick("", "", "", "i", "n", "w", "p", "x")
		if i%5 == 0 {
			pattern = g.join(7, "a", "b", "[", "[", "]", "]", "^", "-", "(", ")", "?", "*", "{", "1", ",", "}", `\`, "d", " ", "|", "[:alpha:]", "#", ":")
		}
		if !strings.HasPrefix(pattern, "?") { // which would begin options
			pattern = "(" + pattern + ")"
		}
		for range 3 {
			text := g.join(8, "a", "a", "a", "b", "b", "ab", "€", " ", "\n", "A")
			statements = append(statements, fmt.Sprintf(
				`select coalesce(string_agg(translate(array_to_string(m, ',', '-'), E'\n', 'N'), ';'), 'none') from regexp_matches('%s', '%s', 'g%s') m`,
				text, pattern, flags))
			got = append(got, describeMatches(text, pattern, flags))
		}
	}
	for i, want := range postgres.Need(t, "statement_timeout=1s").Ask(t)(statements) {
		if want.Error != "57014" { // too slow for PostgreSQL
			assert.Contains(t, got[i], want.Error+strings.Join(want.Rows, ""), statements[i])
		}
	}
}

// describeMatches returns the groups of all matches, or the code of an invalid pattern. PostgreSQL can miss an empty match at
// the end of a text if the pattern has a back reference; a second result then lacks that match.
func describeMatches(text, pattern, flags string) []string {
	r, err := regex.Cached(pattern, flags)
	if err != nil {
		return []string{"2201B"}
	}
	all, err := regex.AllMatches(r, text)
	if found, _ := r.Match(nil, text); err != nil || found != (len(all) > 0) {
		return []string{fmt.Sprint("Match and Each disagree: ", err)}
	}
	var matches []string
	for _, m := range all {
		var groups []string
		for i := 2 * min(r.Groups, 1); i < len(m); i += 2 {
			if m[i] < 0 {
				groups = append(groups, "-")
			} else {
				groups = append(groups, strings.ReplaceAll(text[m[i]:m[i+1]], "\n", "N"))
			}
		}
		matches = append(matches, strings.Join(groups, ","))
	}
	join := func(matches []string) string {
		if len(matches) == 0 {
			return "none"
		}
		return strings.Join(matches, ";")
	}
	if last := len(all) - 1; last >= 0 && all[last][0] == len(text) && r.HasReferences() {
		return []string{join(matches), join(matches[:last])}
	}
	return []string{join(matches)}
}
