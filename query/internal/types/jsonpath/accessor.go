package jsonpath

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// evalSteps applies accessors to d, and calls found for each result.
func (r *run) evalSteps(list []step, d jsonb.Doc, found emit) error {
	return r.evalStep(list, d, !r.strict, found)
}

// evalStep applies the accessors in list to d, and calls found for each result. With unwrap, if d is an array, it
// applies them to each element instead, unless the first one works on arrays.
func (r *run) evalStep(list []step, d jsonb.Doc, unwrap bool, found emit) error {
	if len(list) == 0 {
		r.Poller.Spend(nodeSteps)
		return found(d)
	}
	if err := r.enter(); err != nil {
		return err
	}
	defer r.leave()
	s, rest := &list[0], list[1:]
	next := func(d jsonb.Doc) error { return r.evalSteps(rest, d, found) }
	elements := unwrap && d.Type() == jsonb.Array && s.op != "[*]" && s.op != "[]" && s.op != "**" && s.op != "type" && s.op != "size"
	if elements {
		for i := range d.Len() {
			if err := r.evalStep(list, d.Value(i), false, found); err != nil {
				return err
			}
		}
		return nil
	}
	switch s.op {
	case ".":
		v, ok := d.Member(s.key)
		if ok {
			return next(v)
		}
		if d.Type() == jsonb.Object {
			return r.missing(memberNotFound, "JSON object does not contain key %q", s.key)
		}
		return r.missing(memberNotFound, "jsonpath member accessor can only be applied to an object")
	case ".*":
		if d.Type() != jsonb.Object {
			return r.missing(objectNotFound, "jsonpath wildcard member accessor can only be applied to an object")
		}
		return eachValue(d, next)
	case "[*]":
		if d.Type() == jsonb.Array {
			return eachValue(d, next)
		}
		if r.strict {
			return r.missing(arrayNotFound, "jsonpath wildcard array accessor can only be applied to an array")
		}
		return next(d)
	case "[]":
		return r.evalSubscripts(s, d, next)
	case "**":
		return r.levels(s, d, 0, next)
	case "?":
		outer := r.current
		r.current = d
		passes := r.test(s.filter) == yes
		if r.current = outer; !passes {
			return nil
		}
		return next(d)
	case "keyvalue":
		return r.evalKeyValue(d, next)
	case "size":
		if d.Type() != jsonb.Array && r.strict {
			return r.missing(arrayNotFound, "jsonpath item method .size() can only be applied to an array")
		}
	}
	r.Poller.Spend(nodeSteps * len(d))
	v, err := r.evalMethod(s, d)
	if err != nil {
		return err
	}
	return next(v)
}

// missing returns the error for an accessor that finds no member, object or array. It returns nil if the run is lenient.
func (r *run) missing(code sqlstate.Code, format string, args ...any) error {
	if r.lenient {
		return nil
	}
	return sqlstate.New(code, format, args...)
}

// eachValue calls next for each element of an array or value of an object.
func eachValue(d jsonb.Doc, next emit) error {
	for i := range d.Len() {
		if err := next(d.Value(i)); err != nil {
			return err
		}
	}
	return nil
}

// levels evaluates the accessor **: it calls next for d and its descendants whose depth is in the range of s. level
// is the depth of d, 0 at the start.
func (r *run) levels(s *step, d jsonb.Doc, level int, next emit) error {
	if err := r.enter(); err != nil {
		return err
	}
	defer r.leave()
	isLast := s.from < 0 && s.to < 0 && level > 0 && !d.IsContainer()
	if isLast || s.from >= 0 && level >= s.from && (s.to < 0 || level <= s.to) {
		was := r.lenient
		r.lenient = true
		err := next(d)
		// PostgreSQL forgets a silent error of the container itself, and goes on with its values.
		forgotten := level == 0 && d.IsContainer() && (r.Silent || r.testing > 0) && isDataError(err)
		if r.lenient = was; err != nil && !forgotten {
			return err
		}
	}
	if s.to >= 0 && level >= s.to {
		return nil
	}
	return eachValue(d, func(v jsonb.Doc) error { return r.levels(s, v, level+1, next) })
}

// evalSubscripts calls next for the elements of d that the subscripts of s select. In lax mode another value counts as
// an array of one element.
func (r *run) evalSubscripts(s *step, d jsonb.Doc, next emit) error {
	size := 1
	if d.Type() == jsonb.Array {
		size = d.Len()
	} else if r.strict {
		return r.missing(arrayNotFound, "jsonpath array accessor can only be applied to an array")
	}
	for _, pair := range s.indexes {
		from, err := r.index(pair[0], size)
		if err != nil {
			return err
		}
		to := from
		if pair[1] != nil {
			if to, err = r.index(pair[1], size); err != nil {
				return err
			}
		}
		if !r.lenient && (from < 0 || from > to || to >= size) {
			return sqlstate.New(invalidSubscript, "jsonpath array subscript is out of bounds")
		}
		for i := max(from, 0); i <= min(to, size-1); i++ {
			v := d
			if d.Type() == jsonb.Array {
				v = d.Value(i)
			}
			if err := next(v); err != nil {
				return err
			}
		}
	}
	return nil
}

// index evaluates the subscript e for an array of size elements, and truncates it to an integer. It must be a single
// number.
func (r *run) index(e *expr, size int) (int, error) {
	defer func(was int) { r.last = was }(r.last)
	r.last = size - 1
	list, err := r.items(e, false)
	if err != nil {
		return 0, err
	}
	if len(list) != 1 || list[0].Type() != jsonb.Number {
		return 0, sqlstate.New(invalidSubscript, "jsonpath array subscript is not a single numeric value")
	}
	whole, _, _ := strings.Cut(list[0].Text(), ".")
	n, err := value.Parse(whole, value.Type{Kind: value.Int4})
	if err != nil {
		return 0, sqlstate.New(invalidSubscript, "jsonpath array subscript is out of integer range")
	}
	return int(n.Int()), nil
}
