package regex

import (
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dlclark/regexp2/v2"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// MaxSearch is the maximum time of one search for a pattern that automata cannot match.
const MaxSearch = 5 * time.Second

// A Regex is a compiled pattern.
type Regex struct {
	// Groups is the number of groups in parentheses.
	Groups int

	// fast is the pattern as an automaton, nil if it needs backtracking. slow compiles it for regexp2 on first use.
	fast *regexp.Regexp
	slow func() (*regexp2.Regexp, error)
	// afterOne is fast with one more character before it, which constraints such as ^ see. It compiles on first use.
	afterOne func() (*regexp.Regexp, error)
	// exact is the pattern anchored at both ends. It is nil if all quantifiers are greedy: fast then finds the right
	// end of a match.
	exact *regexp.Regexp
	// inner is exact with one more character after it, which keeps $ from matching before the end of the text.
	inner  *regexp.Regexp
	prefer preference
	empty  bool // it can match an empty text
	begins bool // it has a constraint on what is before it
}

// Compile translates a pattern.
func Compile(pattern string, flags Flags) (*Regex, error) {
	t := translator{flags: flags}
	prefer, err := t.translate(pattern)
	if err != nil {
		return nil, err
	}
	text := t.out.String()
	if t.flags.Insensitive {
		text = "(?i)" + text
	}
	r := &Regex{Groups: t.closed, prefer: prefer, begins: t.begins}
	r.slow = sync.OnceValues(func() (*regexp2.Regexp, error) {
		re, err := regexp2.Compile(strings.ReplaceAll(text, `\x85`, `\u0085`))
		if err != nil {
			return nil, sqlstate.New(sqlstate.InvalidPattern, "invalid regular expression: %w", err)
		}
		re.MatchTimeout = MaxSearch
		return re, nil
	})
	if t.backtracks {
		_, err := r.slow()
		return r, err
	}
	if r.fast, err = regexp.Compile(text); err != nil {
		return nil, sqlstate.New(sqlstate.InvalidPattern, "invalid regular expression: %w", err)
	}
	r.afterOne = sync.OnceValues(func() (*regexp.Regexp, error) {
		re, err := regexp.Compile(`(?s:.)(?:` + text + `)`)
		if err == nil {
			re.Longest()
		}
		return re, err
	})
	r.empty = r.fast.MatchString("")
	if t.lazy {
		if r.exact, err = regexp.Compile(`\A(?:` + text + `)\z`); err == nil {
			r.inner, err = regexp.Compile(`\A(?:` + text + `)(?s:.)\z`)
		}
	}
	if prefer != shortest {
		r.fast.Longest()
	}
	return r, err
}

// Match reports whether the pattern matches a part of a text.
func (r *Regex) Match(s string) (bool, error) {
	if r.fast != nil {
		return r.fast.MatchString(s), nil
	}
	re, err := r.slow()
	if err != nil {
		return false, err
	}
	found, err := re.MatchString(s)
	return found, wrapSearchError(err)
}

// wrapSearchError converts an error of regexp2, such as a timeout, to an SQL error. It returns nil for nil.
func wrapSearchError(err error) error {
	if err == nil {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidPattern, "regular expression failed: %w", err)
}

// All returns up to n matches from left to right, all for a negative n. Each has the offsets of its beginning and end, and of those
// of its groups, -1 for a group that took no part. After an empty match the search continues after the next character.
func (r *Regex) All(s string, n int) ([][]int, error) {
	if r.fast == nil || r.empty && n != 1 { // package regexp leaves out an empty match right after another one
		return r.allOneByOne(s, 0, n)
	}
	if r.exact != nil && r.prefer == shortest && !r.begins {
		return r.allShortest(s, n), nil
	}
	all := r.fast.FindAllStringSubmatchIndex(s, n)
	if r.exact != nil {
		for i, m := range all {
			all[i] = r.preferred(s, m)
		}
	}
	return all, nil
}

// AllFrom is All for the matches that begin at the offset from or later. Constraints such as ^ see the text before it.
func (r *Regex) AllFrom(s string, from, n int) ([][]int, error) {
	if from > 0 && (r.begins || r.fast == nil) {
		return r.allOneByOne(s, from, n)
	}
	all, err := r.All(s[from:], n)
	for _, m := range all {
		for i := range m {
			if m[i] >= 0 {
				m[i] += from
			}
		}
	}
	return all, err
}

// maxShortened is the length up to which preferred looks for a shorter match, by trying all.
const maxShortened = 1000

// preferred returns the match that PostgreSQL chooses at the start offset of m: of the preferred length, with its
// groups as a backtracking search finds them.
func (r *Regex) preferred(s string, m []int) []int {
	at, end := m[0], m[1]
	first := end
	if r.prefer == shortest && end-at <= maxShortened {
		first = at
	}
	for e := first; e <= end; e = nextRune(s, e) {
		re, seen := r.exact, e
		if e < len(s) {
			re, seen = r.inner, nextRune(s, e)
		}
		if groups := re.FindStringSubmatchIndex(s[at:seen]); groups != nil {
			groups[1] = e - at
			for i := range groups {
				if groups[i] >= 0 {
					groups[i] += at
				}
			}
			return groups
		}
	}
	return m
}

// allShortest is All for a pattern whose matches end earlier than package regexp finds.
func (r *Regex) allShortest(s string, n int) (all [][]int) {
	for at := 0; n != 0; n-- {
		m := r.fast.FindStringSubmatchIndex(s[at:])
		if m == nil {
			break
		}
		m = r.preferred(s[at:], m)
		for i := range m {
			if m[i] >= 0 {
				m[i] += at
			}
		}
		all = append(all, m)
		at = m[1]
	}
	return all
}

// allOneByOne is AllFrom by one search for each match.
func (r *Regex) allOneByOne(s string, from, n int) (all [][]int, err error) {
	for at := from; n != 0 && at <= len(s); n-- {
		var m []int
		if r.fast != nil && r.prefer != shortest {
			m, err = r.nextLongest(s, at)
		} else {
			m, err = r.nextByBacktracking(s, at)
		}
		if m == nil {
			return all, err
		}
		all = append(all, m)
		if at = m[1]; m[0] == m[1] {
			at = nextRune(s, at)
		}
	}
	return all, nil
}

// nextLongest returns the leftmost longest match that begins at an offset or later, nil if there is none.
func (r *Regex) nextLongest(s string, at int) ([]int, error) {
	re, err := r.fast, error(nil)
	if at > 0 && r.begins {
		if re, err = r.afterOne(); err != nil {
			return nil, wrapSearchError(err)
		}
		_, size := utf8.DecodeLastRuneInString(s[:at])
		at -= size
	}
	m := re.FindStringSubmatchIndex(s[at:])
	if m == nil {
		return nil, nil
	}
	for i := range m {
		if m[i] >= 0 {
			m[i] += at
		}
	}
	if re != r.fast {
		m[0] = nextRune(s, m[0])
	}
	if r.exact != nil {
		m = r.preferred(s, m)
	}
	return m, nil
}

// nextByBacktracking returns the first match that a backtracking search finds from an offset on, nil if there is none.
func (r *Regex) nextByBacktracking(s string, at int) ([]int, error) {
	re, err := r.slow()
	if err != nil {
		return nil, err
	}
	m, err := re.FindStringMatchStartingAt(s, at)
	if err != nil || m == nil {
		return nil, wrapSearchError(err)
	}
	places := make([]int, 0, 2*(r.Groups+1))
	for _, g := range m.Groups() {
		if len(g.Captures) == 0 {
			places = append(places, -1, -1)
			continue
		}
		from, size := g.ByteRange()
		places = append(places, from, from+size)
	}
	return places, nil
}

// nextRune returns the offset after the character at an offset.
func nextRune(s string, at int) int {
	for at++; at < len(s) && s[at]&0xc0 == 0x80; {
		at++
	}
	return at
}

// maxCached is the number of patterns that Cached keeps.
const maxCached = 256

var cached = struct {
	sync.Mutex
	patterns map[string]*Regex
}{patterns: map[string]*Regex{}}

// Cached is Compile for the letters of PostgreSQL's option arguments. It keeps up to maxCached patterns, as most statements
// have one for all rows, and drops all when that is full. It returns an error if a letter is unknown.
func Cached(pattern, letters string) (*Regex, error) {
	key := letters + "\x00" + pattern
	cached.Lock()
	r := cached.patterns[key]
	cached.Unlock()
	if r != nil {
		return r, nil
	}
	var f Flags
	for _, c := range letters {
		if c == 'b' {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "basic regular expressions (option b) are not supported")
		}
		if !f.add(string(c)) {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid regular expression option: %q", string(c))
		}
	}
	r, err := Compile(pattern, f)
	if err != nil {
		return nil, err
	}
	cached.Lock()
	defer cached.Unlock()
	if len(cached.patterns) >= maxCached {
		clear(cached.patterns)
	}
	cached.patterns[strings.Clone(key)] = r
	return r, nil
}
