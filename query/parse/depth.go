package parse

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
)

// A nestingLevel has the depth of the syntax tree within a pair of parentheses or a CASE: at the current token, and the
// maximum.
type nestingLevel struct {
	now, most int
	isCase    bool
	between   bool // the next AND belongs to a BETWEEN
}

// endOperand records the depth of the current operand in the maximum, and starts the next one.
func (l *nestingLevel) endOperand() { l.most, l.now = max(l.most, l.now), 0 }

// nestingLevels are the open levels, the innermost last. There is at least one.
type nestingLevels []nestingLevel

func (l nestingLevels) top() *nestingLevel { return &l[len(l)-1] }

// closeTop ends the innermost level, unless it is the only one.
func (l nestingLevels) closeTop() nestingLevels {
	if len(l) == 1 {
		return l
	}
	inner, out := l.top(), l[:len(l)-1]
	out.top().now = max(out.top().now, inner.most, inner.now) + 1
	return out
}

// closeCases ends the levels of CASE at a token that no CASE can contain. They are open if the word was the name of a column.
func (l nestingLevels) closeCases() nestingLevels {
	for l.top().isCase {
		l = l.closeTop()
	}
	return l
}

// after returns the levels after a token in lower case.
func (l nestingLevels) after(word string) nestingLevels {
	switch top := l.top(); word {
	case "(", "[", "case":
		return append(l, nestingLevel{isCase: word == "case"})
	case ")", "]":
		return l.closeCases().closeTop()
	case "end":
		if top.isCase {
			return l.closeTop()
		}
	case "between":
		top.now, top.between = top.now+1, true
	case "and":
		if !top.between {
			top.endOperand()
		}
		top.between = false
	case ",", ";":
		l = l.closeCases()
		l.top().endOperand()
	case "or", "when", "then", "else":
		top.endOperand()
	case "union", "intersect", "except", "join": // the left operand is one level deeper
		l = l.closeCases()
		l.top().endOperand()
		l.top().most++
	default:
		top.now++
	}
	return l
}

// maxRescanBytes is what PostgreSQL's scanner reads in a fraction of a second.
const maxRescanBytes = 1 << 27

// A rescanCounter estimates what PostgreSQL's scanner reads repeatedly. At each sign and each /* in a run of operator characters,
// as in deeply nested comments, it reads the rest of the run. That is quadratic, and cannot be canceled.
type rescanCounter struct{ run, bytes int }

// add counts the next token.
func (c *rescanCounter) add(token string) {
	if charClasses[token[0]] != operator || strings.HasPrefix(token, "--") {
		c.run = 0
		return
	}
	isComment := strings.HasPrefix(token, "/*")
	for i := 0; i < len(token) && c.bytes <= maxRescanBytes; i++ {
		if c.run++; charClasses[token[i]] != operator {
			c.run = 0
		} else if !isComment || strings.HasPrefix(token[i:], "/*") {
			c.bytes += c.run
		}
	}
}

// exceedsMaxDepth reports whether the syntax tree of a statement may be deeper than nesting.Syntax allows. A chain of
// operators gives a tree that is as deep as the chain is long, but lists and chains of AND or OR are flat.
func exceedsMaxDepth(sql string) bool {
	limit := nesting.Syntax.Levels
	if len(sql) <= limit {
		return false
	}
	var s Scanner
	levels, isName := make(nestingLevels, 1, 16), false
	var rescans rescanCounter
	for i := 0; i < len(sql); {
		s.text = s.text[:0]
		start := i
		i = s.token(sql, i)
		if rescans.add(sql[start:i]); rescans.bytes > maxRescanBytes {
			return true
		}
		if len(s.text) == 0 { // white space, or a comment
			continue
		}
		word := strings.ToLower(sql[start:min(i, start+10)])
		if isName && word[0] >= 'a' && word[0] <= 'z' {
			word = "name"
		}
		levels, isName = levels.after(word), word == "." || word == "as" // after these a keyword is a name
		if t := levels.top(); len(levels) > limit || max(t.now, t.most) > limit {
			return true
		}
	}
	return false
}
