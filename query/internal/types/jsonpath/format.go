package jsonpath

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
)

// Text returns the path as PostgreSQL writes it.
func (p *Path) Text(poller *interrupt.Poller) string {
	var b []byte
	if p.strict {
		b = append(b, "strict "...)
	}
	return string(p.root.plain(poller).appendText(poller, b, true))
}

// priorities says how tightly operators bind. All other expressions have tightest.
var priorities = map[string]int{
	"||": 1, "&&": 2, "==": 3, "!=": 3, "<": 3, "<=": 3, ">": 3, ">=": 3, "starts with": 3, "like_regex": 3,
	"+": 4, "-": 4, "*": 5, "/": 5, "%": 5, "unary +": 6, "unary -": 6,
}

const tightest = 7

// plain returns the expression without its outer parentheses, and with the sign of a number as part of it.
func (e *expr) plain(poller *interrupt.Poller) *expr {
	poller.Spend(nodeSteps)
	switch e.op {
	case "()":
		inner := *e.left.plain(poller)
		inner.steps = slices.Concat(inner.steps, e.steps)
		return &inner
	case "unary +", "unary -":
		of := e.left.plain(poller)
		if of.op != "literal" || of.value.Type() != jsonb.Number || len(of.steps) > 0 {
			break
		}
		poller.Spend(len(of.value))
		digits, negative := strings.CutPrefix(of.value.Text(), "-")
		if negative != (e.op == "unary -") {
			digits = "-" + digits
		}
		if d, err := jsonb.Parse(digits); err == nil {
			return &expr{op: "literal", value: d, steps: e.steps}
		}
	}
	return e
}

// appendText appends a plain expression. bracket puts an operator with its operands in parentheses.
func (e *expr) appendText(poller *interrupt.Poller, b []byte, bracket bool) []byte {
	operator := priorities[e.op] > 0
	isNumber := e.op == "literal" && e.value.Type() == jsonb.Number
	bracket = operator && bracket || len(e.steps) > 0 && (operator || isNumber || e.op == "!" || e.op == "exists" || e.op == "is unknown")
	if bracket {
		b = append(b, '(')
	}
	if b = e.appendHead(poller, b); bracket {
		b = append(b, ')')
	}
	for i := range e.steps {
		b = e.steps[i].appendText(poller, b)
	}
	return b
}

// appendHead appends the expression without its accessors.
func (e *expr) appendHead(poller *interrupt.Poller, b []byte) []byte {
	operand := func(b []byte, of *expr, around int) []byte {
		of = of.plain(poller)
		return of.appendText(poller, b, priorities[of.op] <= around)
	}
	switch e.op {
	case "literal":
		return e.value.Append(b)
	case "variable":
		return jsonb.AppendQuoted(append(b, '$'), e.name)
	case "$", "@", "last":
		return append(b, e.op...)
	case "!":
		return append(operand(append(b, "!("...), e.left, 0), ')')
	case "exists":
		return append(operand(append(b, "exists ("...), e.left, 0), ')')
	case "is unknown":
		return append(operand(append(b, '('), e.left, 0), ") is unknown"...)
	case "unary +", "unary -":
		return operand(append(b, e.op[len(e.op)-1]), e.left, priorities[e.op])
	case "like_regex":
		b = jsonb.AppendQuoted(append(operand(b, e.left, tightest), " like_regex "...), e.name)
		if e.flags != "" {
			b = jsonb.AppendQuoted(append(b, " flag "...), e.flagsAmong(regexFlags))
		}
		return b
	}
	b = append(operand(b, e.left, priorities[e.op]), " "+e.op+" "...)
	return operand(b, e.right, priorities[e.op])
}

func (s *step) appendText(poller *interrupt.Poller, b []byte) []byte {
	switch s.op {
	case ".":
		return jsonb.AppendQuoted(append(b, '.'), s.key)
	case ".*", "[*]":
		return append(b, s.op...)
	case "?":
		return append(s.filter.plain(poller).appendText(poller, append(b, "?("...), false), ')')
	case "**":
		return append(b, ".**"+s.levelsText()...)
	case "[]":
		separator := byte('[')
		for _, pair := range s.indexes {
			if b, separator = pair[0].plain(poller).appendText(poller, append(b, separator), false), ','; pair[1] != nil {
				b = pair[1].plain(poller).appendText(poller, append(b, " to "...), false)
			}
		}
		return append(b, ']')
	}
	if b = append(b, "."+s.op+"("...); s.hasTemplate {
		b = jsonb.AppendQuoted(b, s.key)
	}
	return append(b, ')')
}

// levelsText returns what follows **.
func (s *step) levelsText() string {
	level := func(n int) string {
		if n < 0 {
			return "last"
		}
		return strconv.Itoa(n)
	}
	switch {
	case s.from == 0 && s.to < 0:
		return ""
	case s.from == s.to:
		return "{" + level(s.from) + "}"
	}
	return "{" + level(s.from) + " to " + level(s.to) + "}"
}
