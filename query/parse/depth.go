package parse

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxDepth bounds the depth of a syntax tree. The parser is recursive, and a stack overflow would end the process, at
// a depth somewhere above 20,000.
const maxDepth = 10_000

func errDepth() error {
	return sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").With("The statement has too many nested expressions or queries.", "")
}

// A nestingLevel has the depth of the syntax tree within a pair of parentheses: at the current token, and the
// maximum.
type nestingLevel struct{ now, most int }

// endOperand records the depth of the current operand in the maximum, and starts the next one.
func (l *nestingLevel) endOperand() { l.most, l.now = max(l.most, l.now), 0 }

// exceedsMaxDepth reports whether the syntax tree of a statement may be deeper than maxDepth. A chain of
// operators gives a tree that is as deep as the chain is long, but lists and chains of AND or OR are flat.
func exceedsMaxDepth(sql string) bool {
	if len(sql) <= maxDepth {
		return false
	}
	var s Scanner
	levels := make([]nestingLevel, 1, 16)
	for i := 0; i < len(sql); {
		s.text = s.text[:0]
		start := i
		i = s.token(sql, i)
		if len(s.text) == 0 { // white space, or a comment
			continue
		}
		top := &levels[len(levels)-1]
		switch word := sql[start:i]; strings.ToLower(word[:min(len(word), 10)]) {
		case "(", "[", "case":
			levels = append(levels, nestingLevel{})
		case ")", "]", "end":
			top.endOperand()
			if len(levels) > 1 {
				levels = levels[:len(levels)-1]
				out := &levels[len(levels)-1]
				out.now = max(out.now, top.most) + 1
			}
		case ",", ";", "and", "or", "when", "then", "else":
			top.endOperand()
		case "union", "intersect", "except", "join": // the left operand is one level deeper
			top.endOperand()
			top.most++
		default:
			top.now++
		}
		if t := levels[len(levels)-1]; len(levels) > maxDepth || max(t.now, t.most) > maxDepth {
			return true
		}
	}
	return false
}
