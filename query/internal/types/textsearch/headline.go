package textsearch

import (
	"iter"
	"strings"

	"github.com/blevesearch/snowballstem"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A role is what a token means for a headline.
type role byte

const (
	plainWord role = iota
	weakWord       // a number, an entity or a protocol, which counts as a word but should not end a headline
	separator      // blanks and punctuation
	markup         // a tag, which a headline replaces by a blank
	compound       // a URL or a hyphenated word, which its parts follow
)

// roleOf returns the role of the token that t has just returned.
func (t *tokenizer) roleOf(kind tokenKind, token string) role {
	switch t.accepted {
	case url, asciiHyphenated, wordHyphenated, numberHyphenated:
		return compound
	case unsigned, signed, decimal, signedDecimal, version, exponent:
		return weakWord
	}
	switch {
	case kind != blank:
		return plainWord
	case t.accepted != blankEnd || token == "-" || token == "+":
		return separator
	case token[0] == '<':
		return markup
	}
	return weakWord
}

// A headlineToken is a token of a document. As in PostgreSQL, one that matches several operands occurs once for each.
type headlineToken struct {
	text     string
	role     role
	position int
	operand  *Query // that it matches, or nil
	repeated bool   // it is the token before it, for another operand
	shown    bool
}

// A headline selects the parts of a document that show its matches.
type headline struct {
	HeadlineOptions
	query  *Query
	tokens []headlineToken
	steps  int // the work so far, roughly in tokens and query nodes visited
	poller *interrupt.Poller
}

// Limits of a headline. Its work is the product of matches, MaxWords and the size of the query.
const (
	maxHeadlineSteps   = 1 << 27
	maxRepeatedMatches = 1 << 20
)

func errHeadlineTooComplex() error {
	return sqlstate.New(sqlstate.ProgramLimit, "headline is too complex").With("", "Use a shorter document or query, or lower MaxWords and MaxFragments.")
}

// spend counts steps, and reports whether the headline is still within maxHeadlineSteps.
func (h *headline) spend(steps int) bool {
	h.poller.Spend(steps)
	h.steps += steps
	return h.steps <= maxHeadlineSteps
}

// Headline implements ts_headline: it returns an excerpt of a text in which the words of a query are marked.
func (c *Configuration) Headline(poller *interrupt.Poller, text string, q *Query, o HeadlineOptions) (string, error) {
	tokens, err := c.headlineTokens(poller, text, q.appendOperands(nil))
	if err != nil {
		return "", err
	}
	h := headline{HeadlineOptions: o, query: q, tokens: tokens, poller: poller}
	switch {
	case o.maxFragments != 0:
		h.showFragments()
	case o.highlightAll:
		h.show(0, len(h.tokens)-1)
	default:
		h.showBestExcerpt()
	}
	if h.steps > maxHeadlineSteps {
		return "", errHeadlineTooComplex()
	}
	return h.String(), nil
}

// headlineTokens returns all tokens of a text, with the operands that they match.
func (c *Configuration) headlineTokens(poller *interrupt.Poller, text string, operands []*Query) (list []headlineToken, _ error) {
	poller.Spend(len(operands))
	position, repeats, env := 0, 0, snowballstem.NewEnv("")
	for t := (tokenizer{text: text, poller: poller}); t.at < len(text); {
		kind, token := t.next()
		if len(token) > maxLexemeBytes {
			continue
		}
		next := headlineToken{text: token, role: t.roleOf(kind, token)}
		if kind != blank {
			position++
			lexeme := c.lexeme(kind, token, env)
			poller.Spend(len(operands))
			for _, q := range operands {
				if lexeme == q.word || q.prefix && strings.HasPrefix(lexeme, q.word) {
					if next.repeated {
						repeats++
					}
					next.operand, next.position = q, min(position, maxPosition)
					list, next.repeated = append(list, next), true
				}
			}
		}
		if !next.repeated {
			list = append(list, next)
		} else if repeats > maxRepeatedMatches {
			return nil, errHeadlineTooComplex()
		}
	}
	return list, nil
}

// covers returns, for each matching token, the shortest range of tokens that begins there and satisfies the query. Ranges are
// inclusive, and much longer ones than a headline are left out. The sequence ends early at maxHeadlineSteps.
func (h *headline) covers() iter.Seq2[int, int] {
	var matching []int
	for i := range h.tokens {
		if h.tokens[i].operand != nil {
			matching = append(matching, i)
		}
	}
	longest := max(10*h.maxWords, 100) * min(max(h.maxFragments, 1), len(h.tokens))
	nodes := h.query.Nodes()
	return func(yield func(int, int) bool) {
		for i, first := range matching {
			positions := map[*Query][]int{}
			for n, last := range matching[i:] {
				if last-first >= longest {
					break
				}
				if !h.spend(nodes + n/64) { // a phrase reads the positions
					return
				}
				t := &h.tokens[last]
				if list := positions[t.operand]; len(list) == 0 || list[len(list)-1] != t.position {
					positions[t.operand] = append(list, t.position)
				}
				if h.query.matchesAt(h.poller, positions) {
					if !yield(first, last) {
						return
					}
					break
				}
			}
		}
	}
}

// matchesAt is Matches for a text in which each operand occurs at the given positions.
func (q *Query) matchesAt(poller *interrupt.Poller, positions map[*Query][]int) bool {
	switch q.op {
	case Or:
		return q.left.matchesAt(poller, positions) || q.right.matchesAt(poller, positions)
	case And:
		return q.left.matchesAt(poller, positions) && q.right.matchesAt(poller, positions)
	case Not:
		return !q.right.matchesAt(poller, positions)
	}
	o := q.occurrences(poller, func(q *Query) occurrences { return occurrences{ends: positions[q]} })
	return o.mayMatch()
}

// isMatch reports whether token i is a word of the query, and not its repetition.
func (h *headline) isMatch(i int) bool { return h.tokens[i].operand != nil && !h.tokens[i].repeated }

// isBadEnd reports whether a headline should not begin or end with token i.
func (h *headline) isBadEnd(i int) bool {
	return (h.tokens[i].role != plainWord || len(h.tokens[i].text) <= h.shortWord) && !h.isMatch(i)
}

// show adds an inclusive range of tokens to the headline.
func (h *headline) show(first, last int) {
	for i := first; i <= last; i++ {
		h.tokens[i].shown = !h.tokens[i].repeated
	}
}

// String returns the shown tokens, with the marks around matches and the delimiter between fragments.
func (h *headline) String() string {
	var b strings.Builder
	began, within := false, false
	for _, t := range h.tokens {
		if t.repeated {
			continue
		}
		if t.shown && !within && began {
			b.WriteString(h.delimiter)
		}
		switch began, within = began || t.shown, t.shown; {
		case !t.shown || t.role == compound:
		case t.role == markup && !h.highlightAll:
			b.WriteByte(' ')
		case t.operand != nil:
			b.WriteString(h.startMark + t.text + h.stopMark)
		default:
			b.WriteString(t.text)
		}
	}
	return b.String()
}
