package regex

import (
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// MaxSearch is the time for which the searches in one text may run after they have done the work of freePasses passes over it.
const MaxSearch = 5 * time.Second

// A Regex is a compiled pattern.
type Regex struct {
	// Groups is the number of capturing groups.
	Groups int

	root        *node
	nodes       int
	lookarounds []lookaround
	insensitive bool
	ascii       bool
	anchored    bool   // a match begins where the text does
	prefix      string // each match begins with it
	maxSearch   time.Duration
	matchers    sync.Pool
}

// Compile parses a pattern.
func Compile(pattern string, flags Flags) (*Regex, error) {
	p := parser{rest: pattern, flags: flags}
	e, err := p.parse()
	if err != nil {
		return nil, err
	}
	root := p.tree.alternatives(e)
	prefix, _ := e.appendPrefix(nil)
	return &Regex{
		Groups: len(p.groups), root: root, nodes: p.tree.nodes, lookarounds: p.lookarounds, insensitive: p.flags.Insensitive, ascii: p.flags.ASCII,
		anchored: e.anchored(), prefix: string(prefix), maxSearch: MaxSearch,
	}, nil
}

// acquire returns a matcher for a text. The caller passes it to release afterwards.
func (r *Regex) acquire(p *interrupt.Poller, text string) *matcher {
	m, _ := r.matchers.Get().(*matcher)
	if m == nil {
		m = &matcher{regex: r, automata: make([][directions]*dfa, r.nodes), looked: make([]offsets, len(r.lookarounds))}
	}
	m.text, m.credit = text, stepsPerCheck+freePasses*len(text)
	if p != nil {
		m.poller = *p
	}
	return m
}

// release keeps a matcher for reuse, and returns the error of its search. It leaves the count of the work in p.
func (r *Regex) release(p *interrupt.Poller, m *matcher) error {
	if p != nil {
		*p = m.poller
	}
	if m.err != nil {
		return m.err // its automata may have wrong transitions
	}
	m.searchState = searchState{}
	clear(m.looked)
	r.matchers.Put(m)
	return nil
}

// Match reports whether the pattern matches a part of a text.
func (r *Regex) Match(p *interrupt.Poller, s string) (bool, error) {
	m := r.acquire(p, s)
	if r.root.traits&references != 0 {
		m.resetGroups()
	}
	_, end := m.find(0, m.groups == nil)
	return end >= 0, r.release(p, m)
}

// Each calls visit with the matches that begin at the offset from or later, until it returns false. A match has the offsets of its
// beginning and end, and of those of its groups, -1 for a group that took no part. The next search overwrites it. After an empty
// match the search continues after the next character. Constraints such as ^ see the text before from.
func (r *Regex) Each(p *interrupt.Poller, s string, from int, visit func(match []int) bool) error {
	m := r.acquire(p, s)
	for more := true; more; {
		m.resetGroups()
		begin, end := m.find(from, false)
		if end < 0 {
			break
		}
		m.groups[0], m.groups[1] = begin, end
		more = visit(m.groups)
		if from = end; begin == end {
			from = nextRune(s, end)
		}
	}
	return r.release(p, m)
}

// Limits of the patterns that Cached keeps. Compiled, a pattern takes hundreds of times its length.
const (
	maxCached      = 256
	maxCachedBytes = 2 * maxSize
)

var cached = struct {
	sync.Mutex
	patterns map[string]*Regex
	bytes    int // of the keys
}{patterns: map[string]*Regex{}}

// Cached is Compile for the letters of PostgreSQL's option arguments. It keeps up to maxCached patterns, as most statements
// have one for all rows, and drops all when that is full. It returns an error if a letter is unknown.
func Cached(pattern, letters string) (*Regex, error) { return compileCached(pattern, letters, Flags{}) }

// CachedASCII is Cached with Flags.ASCII.
func CachedASCII(pattern, letters string) (*Regex, error) {
	return compileCached(pattern, letters, Flags{ASCII: true})
}

// compileCached adds letters to f, which has no flag but ASCII.
func compileCached(pattern, letters string, f Flags) (*Regex, error) {
	separator := "\x00"
	if f.ASCII {
		separator = "\x00\x00" // no pattern has this byte
	}
	key := letters + separator + pattern
	cached.Lock()
	r := cached.patterns[key]
	cached.Unlock()
	if r != nil {
		return r, nil
	}
	for _, c := range letters {
		if !f.add(string(c)) {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid regular expression option: %q", string(c))
		}
	}
	if f.Literal && (f.Expanded || f.DotStops || f.Anchors) {
		return nil, invalidPatternError("invalid argument to regex function")
	}
	r, err := Compile(pattern, f)
	if err != nil {
		return nil, err
	}
	cached.Lock()
	defer cached.Unlock()
	if cached.bytes += len(key); len(cached.patterns) >= maxCached || cached.bytes > maxCachedBytes {
		clear(cached.patterns)
		cached.bytes = len(key)
	}
	cached.patterns[strings.Clone(key)] = r
	return r, nil
}
