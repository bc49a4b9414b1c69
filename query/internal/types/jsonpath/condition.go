package jsonpath

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
)

// test evaluates a condition. An error in an operand makes it unknown.
func (r *run) test(e *expr) truth {
	if r.enter() != nil {
		return unknown
	}
	defer r.leave()
	r.testing++
	defer func() { r.testing-- }()
	switch e.op {
	case "&&", "||":
		decides := truthOf(e.op == "||")
		left := r.test(e.left)
		if left == decides {
			return left
		}
		if right := r.test(e.right); right == decides || left != unknown {
			return right
		}
		return unknown
	case "!":
		if t := r.test(e.left); t != unknown {
			return 1 - t
		}
		return unknown
	case "is unknown":
		return truthOf(r.test(e.left) == unknown)
	case "exists":
		found, err := r.exists(e.left)
		if err != nil {
			return unknown
		}
		return truthOf(found)
	}
	return r.compareItems(e)
}

// compareItems applies the comparison e to all pairs of its operands' values. In lax mode a true pair makes the result
// true; in strict mode an unknown pair makes it unknown.
func (r *run) compareItems(e *expr) truth {
	left, err := r.items(e.left, true)
	if err != nil {
		return unknown
	}
	right := []jsonb.Doc{""}
	if e.right != nil {
		if right, err = r.items(e.right, e.op != "starts with"); err != nil {
			return unknown
		}
	}
	result := no
	for _, x := range left {
		for _, y := range right {
			r.Poller.Spend(nodeSteps + len(x) + len(y))
			switch t := r.compareItem(e, x, y); {
			case t == unknown && r.strict, r.failure != nil:
				return unknown
			case t == yes && !r.strict:
				return yes
			case t == unknown || t == yes && result == no:
				result = t
			}
		}
	}
	return result
}

// compareItem applies the comparison, like_regex or starts with of e to one pair of values. A search that fails
// sets r.failure.
func (r *run) compareItem(e *expr, x, y jsonb.Doc) truth {
	switch e.op {
	case "like_regex":
		if x.Type() != jsonb.String {
			return unknown
		}
		found, err := e.match.Match(&r.Poller, x.Text())
		if err != nil {
			r.failure = err
		}
		return truthOf(found)
	case "starts with":
		if x.Type() != jsonb.String || y.Type() != jsonb.String {
			return unknown
		}
		return truthOf(strings.HasPrefix(x.Text(), y.Text()))
	}
	isBool := func(d jsonb.Doc) bool { return d.Type() == jsonb.True || d.Type() == jsonb.False }
	switch {
	case x.Type() != y.Type() && !(isBool(x) && isBool(y)):
		if x.Type() == jsonb.Null || y.Type() == jsonb.Null { // null differs from all others
			return truthOf(e.op == "!=")
		}
		return unknown
	case x.IsContainer():
		return unknown
	}
	if x.Type() != datetimeItem {
		return satisfies(e.op, jsonb.Compare(x, y))
	}
	if c, ok := r.compareDatetimes(datetimeOf(x), datetimeOf(y)); ok {
		return satisfies(e.op, c)
	}
	return unknown
}

// satisfies reports whether a comparison operator holds for operands whose order is c.
func satisfies(op string, c int) truth {
	switch op {
	case "==":
		return truthOf(c == 0)
	case "!=":
		return truthOf(c != 0)
	case "<":
		return truthOf(c < 0)
	case "<=":
		return truthOf(c <= 0)
	case ">":
		return truthOf(c > 0)
	}
	return truthOf(c >= 0)
}
