package jsonpath

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
)

// Requirements translates paths to conditions of type T that each matching document satisfies. And of nothing must always hold.
type Requirements[T any] struct {
	And, Or func(...T) T
	// Scalar requires that some keys, with any arrays between them, lead to a scalar that is equal to the operand ("="), at most that ("<")
	// or at least that (">").
	Scalar func(keys []string, comparison string, operand jsonb.Doc) T
}

// A place has the keys that lead to the items of an expression.
type place struct {
	keys    []string
	isKnown bool
}

// Of translates a path whose result must be true, or that must only have a result.
func (r Requirements[T]) Of(p *Path, mustBeTrue bool) T {
	if mustBeTrue {
		return r.ofPredicate(p.root, place{})
	}
	filters, _ := r.ofItems(p.root, place{})
	return filters
}

// comparisons has what each operator requires of its left and of its right operand.
var comparisons = map[string][2]string{"==": {"=", "="}, "<": {"<", ">"}, "<=": {"<", ">"}, ">": {">", "<"}, ">=": {">", "<"}}

func (r Requirements[T]) ofPredicate(e *expr, current place) T {
	switch sides, compares := comparisons[e.op]; {
	case e.op == "&&":
		return r.And(r.ofPredicate(e.left, current), r.ofPredicate(e.right, current))
	case e.op == "||":
		return r.Or(r.ofPredicate(e.left, current), r.ofPredicate(e.right, current))
	case e.op == "exists":
		filters, _ := r.ofItems(e.left, current)
		return filters
	case compares:
		return r.And(r.ofComparison(e.left, sides[0], e.right, current), r.ofComparison(e.right, sides[1], e.left, current))
	case e.isPredicate():
		return r.And()
	}
	truth, _ := literalExpr(jsonb.Bool(true))
	return r.ofComparison(e, "=", truth, current)
}

func (r Requirements[T]) ofComparison(e *expr, comparison string, operand *expr, current place) T {
	filters, at := r.ofItems(e, current)
	if constant := operand.constant(); at.isKnown && constant != "" {
		return r.And(filters, r.Scalar(at.keys, comparison, constant))
	}
	return filters
}

// constant returns the value of a literal, which can have a sign. It is empty for other expressions.
func (e *expr) constant() (d jsonb.Doc) {
	switch {
	case e.steps != nil:
	case e.op == "literal":
		d = e.value
	case e.op == "unary -" && e.left.op == "literal" && e.left.steps == nil:
		d, _ = jsonb.Parse("-" + e.left.value.String())
	}
	return d
}

// ofItems returns what the filters of an expression require if it is to have an item, and where the items are.
func (r Requirements[T]) ofItems(e *expr, current place) (filters T, at place) {
	filters = r.And()
	switch e.op {
	case "$":
		at.isKnown = true
	case "@":
		at = current
	case "()":
		filters, at = r.ofItems(e.left, current)
	}
	for _, s := range e.steps {
		switch s.op {
		case ".":
			at.keys = append(slices.Clip(at.keys), s.key)
		case "?":
			filters = r.And(filters, r.ofPredicate(s.filter, at))
		case "[]", "[*]":
		default:
			at.isKnown = false
		}
	}
	return filters, at
}
