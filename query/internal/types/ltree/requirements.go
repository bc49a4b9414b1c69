package ltree

import "strings"

// Requirements translates queries to conditions of type T that each matching path satisfies. And of nothing must always hold.
type Requirements[T any] struct {
	And, Or  func(...T) T
	Ancestor func(Path) T
	Label    func(name string, isPrefix bool) T
}

// OfPattern translates an lquery.
func (r Requirements[T]) OfPattern(text string) T {
	q, err := ParsePattern(text)
	if err != nil {
		return r.And()
	}
	var head []string
	var list []T
	for i, l := range q.levels {
		switch isSingle := len(l.terms) == 1 && l.high == 1; {
		case l.terms == nil, l.negated, l.low == 0:
		case isSingle && i == len(head) && l.terms[0] == term{text: l.terms[0].text}:
			head = append(head, l.terms[0].text)
		default:
			var alternatives []T
			for _, t := range l.terms {
				alternatives = append(alternatives, r.ofTerm(t))
			}
			list = append(list, r.Or(alternatives...))
		}
	}
	return r.And(append(list, r.Ancestor(Path(strings.Join(head, separator))))...)
}

// OfSearch translates an ltxtquery.
func (r Requirements[T]) OfSearch(text string) T {
	q, err := ParseSearch(text)
	if err != nil {
		return r.And()
	}
	return r.ofSearch(q)
}

func (r Requirements[T]) ofSearch(q *Search) T {
	switch q.operator {
	case '!':
		return r.And()
	case '&':
		return r.And(r.ofSearch(q.left), r.ofSearch(q.right))
	case '|':
		return r.Or(r.ofSearch(q.left), r.ofSearch(q.right))
	}
	return r.ofTerm(q.term)
}

func (r Requirements[T]) ofTerm(t term) T {
	if t.byWords || t.ignoreCase {
		return r.And()
	}
	return r.Label(t.text, t.prefix)
}
