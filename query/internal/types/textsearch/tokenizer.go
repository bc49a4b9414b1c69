package textsearch

import (
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// A tokenKind determines which dictionary a token goes to. PostgreSQL has 23 kinds; its built-in configurations treat them
// in three ways.
type tokenKind byte

const (
	blank    tokenKind = iota // blanks, punctuation, tags, entities and protocols, which are not indexed
	word                      // letters only, which are stemmed
	verbatim                  // numbers, words with digits, paths and addresses, which are only folded to lower case
	host                      // a verbatim token that can follow the @ of an address
)

// A tokenizer runs the automaton of states over a text.
type tokenizer struct {
	text     string
	at       int
	resume   stateID // in which the next token begins
	accepted stateID // in which the last token ended
	inScript bool    // between <script> or <style> and their end tags
	wantHost bool    // a host ends before a slash
	nesting  int     // of tokenizers that look ahead
	choices  []choice
	poller   *interrupt.Poller
}

// A choice is the backtracking point at which the automaton continues if the transition that it has tried leads to no token.
type choice struct {
	state      stateID
	transition int
	at         int
}

// maxNesting bounds the lookahead in texts such as a@b@c@d, which takes exponential time otherwise.
const maxNesting = 4

// transitionSteps is the price of a transition, for interrupt.Poller. Backtracking can make their number quadratic.
const transitionSteps = 16

// tokens returns the tokens of a text that are indexed. A URL or a hyphenated word is followed by its parts.
func tokens(p *interrupt.Poller, text string) iter.Seq2[tokenKind, string] {
	return func(yield func(tokenKind, string) bool) {
		for t := (tokenizer{text: text, poller: p}); t.at < len(text); {
			if kind, token := t.next(); kind != blank && !yield(kind, token) {
				return
			}
		}
	}
}

// next returns the next token. The token is empty if there is none, which only happens in a lookahead.
func (t *tokenizer) next() (tokenKind, string) {
	start, c := t.at, choice{state: t.resume, at: t.at}
	t.resume, t.choices = base, t.choices[:0]
	for {
		t.poller.Spend(transitionSteps)
		r, size := utf8.DecodeRuneInString(t.text[c.at:])
		list := states[c.state]
		for c.transition < len(list) && !t.allows(&list[c.transition], r, size, &c) {
			c.transition++
		}
		if c.transition == len(list) {
			if len(t.choices) == 0 {
				return blank, ""
			}
			c, t.choices = t.choices[len(t.choices)-1], t.choices[:len(t.choices)-1]
			continue
		}
		x := &list[c.transition]
		switch x.action {
		case try:
			t.choices = append(t.choices, choice{c.state, c.transition + 1, c.at})
		case endTagName:
			t.noteScript(t.text[start:c.at])
		case restart:
			c = choice{state: x.to, at: start}
			continue
		case accept:
			t.at, t.resume, t.accepted = c.at, x.to, c.state
			return x.kind, t.text[start:c.at]
		case acceptCompound:
			t.at, t.resume, t.accepted, t.wantHost = start, x.to, c.state, x.lookahead == aURLPath
			return x.kind, t.text[start:c.at]
		}
		c = choice{state: x.to, at: c.at + size}
	}
}

// allows reports whether a transition applies to the next character, whose size is 0 at the end. A lookahead that succeeds
// moves c past the text that it has read. The condition hostWanted clears t.wantHost when it applies.
func (t *tokenizer) allows(x *transition, r rune, size int, c *choice) bool {
	switch x.lookahead {
	case inScript:
		return t.inScript && size > 0
	case hostWanted:
		wanted := t.wantHost && size > 0
		t.wantHost = t.wantHost && !wanted
		return wanted
	case aHost, aURLPath:
		if t.nesting == maxNesting {
			return false
		}
		ahead := tokenizer{text: t.text, at: c.at, wantHost: true, nesting: t.nesting + 1, poller: t.poller}
		if x.lookahead == aURLPath {
			ahead.resume = urlPathFirst
		}
		if kind, token := ahead.next(); token == "" || x.lookahead == aHost && kind != host {
			return false
		}
		c.at = ahead.at
		return true
	case atEnd:
		return size == 0
	}
	return x.on == nil || size > 0 && x.on(r)
}

// noteScript notes the beginning or the end of an element whose content is not indexed. tag is the tag up to the end of its name.
func (t *tokenizer) noteScript(tag string) {
	switch strings.ToLower(tag) {
	case "<script", "<style":
		t.inScript = true
	case "</script", "</style":
		t.inScript = false
	}
}
