package function

import (
	"context"
	"strings"
	"sync/atomic"
	"unicode/utf8"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Pattern is a LIKE pattern, split at its percent signs.
type Pattern struct {
	parts []part
	// first and last say that the pattern does not begin, or end, with a percent sign.
	first, last bool
}

// A part is a piece of a pattern without percent signs.
type part struct {
	text string
	any  []bool // by byte of text: an underscore, which matches any character; nil if there is none
}

// NewPattern parses a pattern. The character after escape is literal. 0 means that there is no escape character.
func NewPattern(pattern string, escape rune) (*Pattern, error) {
	p := &Pattern{first: true, last: true}
	var text []byte
	var wild []bool
	some := false
	flush := func() {
		if len(text) > 0 || len(p.parts) == 0 && p.first {
			next := part{text: string(text)}
			if some {
				next.any = wild
			}
			p.parts = append(p.parts, next)
		}
		text, wild, some = nil, nil, false
	}
	for rest := pattern; rest != ""; {
		r, n := utf8.DecodeRuneInString(rest)
		switch {
		case escape != 0 && r == escape:
			if rest = rest[n:]; rest == "" {
				return nil, sqlstate.New(sqlstate.InvalidEscape, "LIKE pattern must not end with escape character")
			}
			_, n = utf8.DecodeRuneInString(rest)
		case r == '%':
			if len(text) == 0 && len(p.parts) == 0 {
				p.first = false
			}
			flush()
			rest = rest[n:]
			p.last = rest != ""
			continue
		case r == '_':
			some = true
			text, wild = append(text, '_'), append(wild, true)
			rest = rest[n:]
			continue
		}
		text = append(text, rest[:n]...)
		for range n {
			wild = append(wild, false)
		}
		rest = rest[n:]
	}
	flush()
	return p, nil
}

// Match reports whether a text matches the pattern.
func (p *Pattern) Match(s string) bool { return p.match(nil, s) }

func (p *Pattern) match(poller *interrupt.Poller, s string) bool {
	parts := p.parts
	if p.first && len(parts) > 0 {
		n := parts[0].matchPrefix(s)
		if n < 0 {
			return false
		}
		s, parts = s[n:], parts[1:]
		if len(parts) == 0 {
			return !p.last || s == ""
		}
	}
	for i := range parts {
		if i == len(parts)-1 && p.last {
			return parts[i].matchesSuffix(s)
		}
		n := parts[i].find(poller, s)
		if n < 0 {
			return false
		}
		s = s[n:]
	}
	return true
}

// matchPrefix returns the length of the match at the beginning of a text, -1 if there is none.
func (p *part) matchPrefix(s string) int {
	if p.any == nil {
		if strings.HasPrefix(s, p.text) {
			return len(p.text)
		}
		return -1
	}
	at := 0
	for i := range len(p.text) {
		switch {
		case at == len(s):
			return -1
		case p.any[i]:
			_, n := utf8.DecodeRuneInString(s[at:])
			at += n
		case s[at] != p.text[i]:
			return -1
		default:
			at++
		}
	}
	return at
}

// find returns the end of the first match in a text, -1 if there is none.
func (p *part) find(poller *interrupt.Poller, s string) int {
	if p.any == nil {
		if i := strings.Index(s, p.text); i >= 0 {
			return i + len(p.text)
		}
		return -1
	}
	for at := 0; ; {
		poller.Spend(len(p.text))
		if n := p.matchPrefix(s[at:]); n >= 0 {
			return at + n
		}
		if at == len(s) {
			return -1
		}
		_, n := utf8.DecodeRuneInString(s[at:])
		at += n
	}
}

// matchesSuffix reports whether the end of a text matches.
func (p *part) matchesSuffix(s string) bool {
	if p.any == nil {
		return strings.HasSuffix(s, p.text)
	}
	runes := utf8.RuneCountInString(p.text)
	at := len(s)
	for ; runes > 0 && at > 0; runes-- {
		_, n := utf8.DecodeLastRuneInString(s[:at])
		at -= n
	}
	return runes == 0 && p.matchPrefix(s[at:]) == len(s)-at
}

// like returns the function that implements LIKE, or ILIKE if fold is set. Its third argument is an optional escape
// character.
func like(fold bool) func(context.Context, args) (value.Value, error) {
	return func(ctx context.Context, a args) (value.Value, error) {
		source := patternSource{text: a[1].Text(), escape: `\`, fold: fold, ascii: fold && isASCIIOnly(ctx)}
		if len(a) > 2 {
			source.escape = a[2].Text()
		}
		p, err := source.parse(ctx)
		if err != nil {
			return value.Value{}, err
		}
		s, poller := a[0].Text(), interrupt.NewPoller(ctx)
		var buffer [128]byte
		if fold && len(s) <= len(buffer) && isASCII(s) {
			s = unsafe.String(&buffer[0], len(appendOtherCase(buffer[:0], s, 'A')))
		} else if fold {
			s = foldCase(ctx, s)
		}
		matches := p.match(&poller, s)
		if matches && p.unfinished != nil {
			return value.Value{}, p.unfinished
		}
		return value.NewBool(matches), nil
	}
}

// A patternSource is a pattern of LIKE with all that decides its meaning.
type patternSource struct {
	text, escape string
	fold, ascii  bool
}

// A parsedPattern is an entry of recentPatterns.
type parsedPattern struct {
	*Pattern
	source patternSource
	// unfinished is the error of a pattern that ends in an escape. It only counts if a text matches up to there and has more characters,
	// which Pattern then tests.
	unfinished error
}

// recentPatterns is a direct-mapped cache. A pattern is usually the same for all rows, and to parse it takes longer than to match it.
var recentPatterns [64]atomic.Pointer[parsedPattern]

// maxCachedPatternBytes bounds the memory of recentPatterns, which no statement accounts for.
const maxCachedPatternBytes = 1 << 10

// parse returns the pattern, from recentPatterns if it is there.
func (s patternSource) parse(ctx context.Context) (*parsedPattern, error) {
	slot := &recentPatterns[xxhash.Sum64String(s.text)%uint64(len(recentPatterns))]
	if p := slot.Load(); p != nil && p.source == s {
		return p, nil
	}
	text, err := convertEscape(s.text, s.escape)
	if err != nil {
		return nil, err
	}
	if s.fold {
		text = foldCase(ctx, text)
	}
	p := new(parsedPattern)
	if p.Pattern, err = NewPattern(text, '\\'); err != nil {
		p.Pattern, _ = NewPattern(strings.TrimSuffix(text, `\`)+"_%", '\\')
		p.unfinished = err // which callers may add to, so they do not share it
	} else if len(s.text) <= maxCachedPatternBytes {
		p.source = patternSource{strings.Clone(s.text), strings.Clone(s.escape), s.fold, s.ascii} // they may be parts of long strings
		slot.Store(p)
	}
	return p, nil
}

// likeBytes implements LIKE for bytea, in which each byte is a character.
func likeBytes(ctx context.Context, a args) (value.Value, error) {
	texts := make(args, len(a))
	for i, v := range a {
		var b []byte
		for _, c := range []byte(v.Text()) {
			b = utf8.AppendRune(b, rune(c))
		}
		texts[i] = value.NewText(string(b))
	}
	return like(false)(ctx, texts)
}

// convertEscape returns the pattern with backslash as the escape character.
func convertEscape(pattern, escape string) (string, error) {
	e, n := utf8.DecodeRuneInString(escape)
	switch {
	case n < len(escape):
		return "", sqlstate.New(sqlstate.InvalidEscape, "invalid escape string").With("", "Escape string must be empty or one character.")
	case n == 0:
		return strings.ReplaceAll(pattern, `\`, `\\`), nil
	case e == '\\':
		return pattern, nil
	}
	var b strings.Builder
	after := false // an escape
	for _, r := range pattern {
		switch {
		case r == e && !after:
			b.WriteByte('\\')
			after = true
			continue
		case r == '\\' && !after:
			b.WriteByte('\\')
		}
		b.WriteRune(r)
		after = false
	}
	return b.String(), nil
}
