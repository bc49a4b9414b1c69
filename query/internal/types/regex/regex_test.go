package regex

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func allMatches(r *Regex, text string) (all [][]int, err error) {
	err = r.Each(nil, text, 0, func(m []int) bool {
		all = append(all, slices.Clone(m))
		return true
	})
	return all, err
}

// TestMatchesOfPostgreSQL has the answers of PostgreSQL 15's regexp_matches(text, pattern, flags || 'g').
func TestMatchesOfPostgreSQL(t *testing.T) {
	for _, c := range []struct{ text, pattern, flags, want string }{
		{"abc", "b*", "", "() (b) () ()"},
		{"XY1234Z", "Y*?([0-9]{1,3})", "", "(Y1,1) (2,2) (3,3) (4,4)"},
		{"XY1234Z", "Y*([0-9]{1,3})", "", "(Y123,123) (4,4)"},
		{"abc01234xyz", `(.*)(\d+)(.*)`, "", "(abc01234xyz,abc0123,4,xyz)"},
		{"abc01234xyz", `(?:(.*?)(\d+)(.*)){1,1}`, "", "(abc01234xyz,abc,01234,xyz)"},
		{"foobar", "foo|foobar", "", "(foobar)"},
		{"aXbXc", "(.*)X(.*?)c", "", "(aXbXc,aXb,)"},
		{"bbbbb", `^([bc])\1*$`, "", "(bbbbb,b)"},
		{"xz", "x(?=[xy])", "", ""},
		{"xyy", "(?<=[xy])yy+", "", "(yy)"},
		{"a\nb", "^b$", "", ""},
		{"a\nb", "^b$", "n", "(b)"},
		{"a\nb", "a.b", "n", ""},
		{"Öl und Wein", `\m\w+\M`, "", "(Öl) (und) (Wein)"},
		{"ÉTÉ", "été", "i", "(ÉTÉ)"},
		{"a1b2", "[[:digit:]]", "", "(1) (2)"},
		{"x y", "x y # a comment", "x", ""},
		{"xy", "x y # a comment", "x", "(xy)"},
		{"a.b", "***=.", "", "(.)"},
		{"AB", "(?i)ab", "", "(AB)"},
		{"a]b", "[]]", "", "(])"},
		{"a-z", "[a-]+", "", "(a-)"},
		{"abcd", "(a|ab)(c|bcd)(d*)", "", "(abcd,ab,c,d)"},
		{"aabaab", `(a|aab)\1`, "", "(aabaab,aab)"},
		{"abcd", "(?=a)(?:a|abc)", "", "(abc)"},
		{"a", "(a*)+", "", "(a,) (,)"},
		{"a", "a*?", "", "() ()"},
		{"a\nb", "^b", "np", ""},
		{"ÉéK", `(.)\1`, "i", "(Éé,É)"},
		{"का\u00a0٣ ²", `\w+|\s`, "", "(का) (٣) ( )"},
		{"ſ", "s", "i", ""},
		{"{a}", "{a}", "", "({a})"},
	} {
		var f Flags
		require.True(t, f.add(c.flags))
		r, err := Compile(c.pattern, f)
		require.NoError(t, err, c.pattern)
		all, err := allMatches(r, c.text)
		require.NoError(t, err)
		var got []string
		for _, m := range all {
			var groups []string
			for i := 0; i < len(m); i += 2 {
				if m[i] >= 0 {
					groups = append(groups, c.text[m[i]:m[i+1]])
				} else {
					groups = append(groups, "-")
				}
			}
			got = append(got, "("+strings.Join(groups, ",")+")")
		}
		require.Equal(t, c.want, strings.Join(got, " "), "%q in %q", c.pattern, c.text)
		found, err := r.Match(nil, c.text)
		require.NoError(t, err)
		require.Equal(t, len(all) > 0, found, c.pattern)
	}
}

func TestInvalidPatterns(t *testing.T) {
	for pattern, reason := range map[string]string{
		"(": "parentheses () not balanced", ")": "parentheses () not balanced", "[a": "brackets [] not balanced", "a{1": "braces {} not balanced",
		"*a": "quantifier operand invalid", "a**": "quantifier operand invalid", "a{2,1}": "invalid repetition count(s)", "a{256}": "invalid repetition count(s)",
		`a\`: `invalid escape \ sequence`, `\q`: `invalid escape \ sequence`, `(a)\2`: "invalid backreference number", "[z-a]": "invalid character range",
		"[[:nope:]]": "invalid character class", `[\d-z]`: "invalid character range", `(a\1)`: "invalid backreference number", `\x7fffffff`: `invalid escape \ sequence`, `\u12`: `invalid escape \ sequence`,
		"((a{255}){255}){255}": "too complex", strings.Repeat("(", 2000): "too complex", "[[.space.]]": "not supported", "(?e)a": "not supported", strings.Repeat("(?=a)", 57): "not supported",
	} {
		_, err := Compile(pattern, Flags{})
		require.ErrorContains(t, err, reason, pattern)
	}
}

// A failing search reads the text a few times, not once for each offset.
func TestSearchIsLinear(t *testing.T) {
	r, err := Compile(`a*b|c`, Flags{})
	require.NoError(t, err)
	m := r.acquire(nil, strings.Repeat("a", 5000)+"c")
	begin, _ := m.find(0, false)
	require.Equal(t, 5000, begin)
	require.Less(t, m.wasted, 3*len(m.text))
}

// The automaton of this pattern has 2^17 states.
func TestAutomataStayWithinTheirMemory(t *testing.T) {
	r, err := Compile(`^[ab]*a[ab]{16}c`, Flags{})
	require.NoError(t, err)
	random := rand.New(rand.NewPCG(1, 1))
	text := make([]byte, 10_000)
	for i := range text {
		text[i] = "ab"[random.IntN(2)]
	}
	m := r.acquire(nil, string(text)+"a"+strings.Repeat("b", 16)+"c")
	_, end := m.find(0, false)
	require.Equal(t, len(m.text), end)
	require.LessOrEqual(t, len(m.automaton(r.root, forward).states), maxAutomatonBytes/stateBytes+1)
}

// Searches that are not linear in the text end at their deadline. Ordinary ones have none.
func TestCostlySearchesEndAtTheirDeadline(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	noise := make([]byte, 20_000)
	for i := range noise {
		noise[i] = "ab"[random.IntN(2)]
	}
	search := func(pattern, text string) error {
		r, err := Compile(pattern, Flags{})
		require.NoError(t, err)
		r.maxSearch = 0
		_, err = allMatches(r, text)
		return err
	}
	for pattern, text := range map[string]string{
		`^(a*)(a*)(a*)(a*)\1\1\2\2\2\2\2\3\3\3\4\4\4\4\4$`: strings.Repeat("a", 1001),
		`a|a*b`: strings.Repeat("a", 5000), `^(a|a*b)*$`: strings.Repeat("a", 5000), strings.Repeat("(a*)", 500): "a",
		`^.*a.{200}c`: string(noise), `(?<=a.{200})c`: string(noise) + "c", `(?=.{200}a)c`: string(noise) + "c",
	} {
		require.ErrorContains(t, search(pattern, text), "took more than", pattern)
	}
	for _, pattern := range []string{``, `(\w+)@(\w+)`, `\m(.)\1`, `(?<=@)\w+`, `^(\S+\s*)*$`} {
		require.NoError(t, search(pattern, strings.Repeat("ann@example wrote ", 2000)), pattern)
	}
}

// The limits hold for all automata of a matcher together.
func TestAutomataOfManyGroupsStayWithinTheirMemory(t *testing.T) {
	r, err := Compile(strings.Repeat("(a*)", 30)+"(?:(?:b{200}){200})?", Flags{})
	require.NoError(t, err)
	r.maxSearch = time.Hour
	m := r.acquire(nil, "a")
	m.resetGroups()
	_, end := m.find(0, false)
	require.Equal(t, 1, end)
	instructions := 0
	for _, automata := range m.automata {
		for _, d := range automata {
			if d != nil {
				instructions += len(d.program.instructions)
			}
		}
	}
	require.LessOrEqual(t, instructions, maxInstructions)

	other := m.automaton(r.root, backward)
	m.automatonBytes = maxAutomatonBytes + 1
	m.automaton(r.root, backward|unanchored)
	require.Empty(t, other.states)
}

func TestCacheKeepsFewLongPatterns(t *testing.T) {
	for _, last := range []string{"a", "b", "c"} {
		_, err := Cached("(?#"+strings.Repeat("-", maxSize-10)+")"+last, "")
		require.NoError(t, err)
	}
	require.LessOrEqual(t, len(cached.patterns), 2)
}
