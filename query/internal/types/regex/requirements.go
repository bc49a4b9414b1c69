package regex

import "unicode"

// Requirements translates patterns to conditions of type T that each matching text satisfies. And of nothing must always hold.
type Requirements[T any] struct {
	And, Or func(...T) T
	// Literal requires a part of the text, when both are in lower case. It may have to begin or end the text.
	Literal func(part string, begins, ends bool) T
}

// Of translates a pattern, whether it is matched with or without regard to case.
func (r Requirements[T]) Of(pattern string) T {
	p := parser{rest: pattern}
	e, err := p.parse()
	if err != nil {
		return r.And()
	}
	return r.ofExpr(e)
}

func (r Requirements[T]) ofExpr(root *expr) T {
	var list []T
	var part []rune
	begins := false
	endPart := func(ends bool) {
		list = append(list, r.Literal(string(part), begins, ends))
		part, begins = nil, false
	}
	var visit func(e *expr)
	visit = func(e *expr) {
		switch {
		case e.op == opSequence, e.op == opGroup, e.op == opChoice && len(e.subs) == 1:
			for _, sub := range e.subs {
				visit(sub)
			}
		case e.op == opChar && e.set.hasOneLowerCase():
			part = append(part, e.set.ranges[0][0])
		case e.op == opConstraint:
			endPart(e.condition == textEnds)
			begins = e.condition == textBegins
		case e.op == opChoice, e.op == opRepeat && e.min > 0:
			endPart(false)
			var alternatives []T
			for _, sub := range e.subs {
				alternatives = append(alternatives, r.ofExpr(sub))
			}
			list = append(list, r.Or(alternatives...))
		default:
			endPart(false)
		}
	}
	visit(root)
	endPart(false)
	return r.And(list...)
}

// hasOneLowerCase reports whether the set has one character, whose upper case has the same lower case. That of a final sigma has not.
func (s *charSet) hasOneLowerCase() bool {
	sensitive := *s
	sensitive.insensitive = false
	r, ok := sensitive.literal()
	return ok && unicode.ToLower(unicode.ToUpper(r)) == unicode.ToLower(r)
}
