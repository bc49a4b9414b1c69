package jsonpath

import (
	"errors"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The codes of SQL/JSON.
const (
	invalidSubscript   sqlstate.Code = "22033"
	nonNumericItem     sqlstate.Code = "22036"
	singletonRequired  sqlstate.Code = "22038"
	arrayNotFound      sqlstate.Code = "22039"
	memberNotFound     sqlstate.Code = "2203A"
	jsonNumberNotFound sqlstate.Code = "2203B"
	objectNotFound     sqlstate.Code = "2203C"
)

// A run evaluates a path for one document.
type run struct {
	*Path
	root, vars jsonb.Doc
	// lenient says that missing members and elements are not errors: in lax mode, and after **.
	lenient bool
	failure error // of a variable that is missing, which no condition hides
	last    int   // the last index of the array whose subscripts are evaluated
}

// errStop ends an evaluation that has enough values.
var errStop = errors.New("jsonpath: enough")

// Values calls visit for each value that the path finds, until that returns false. vars is an object with the variables.
func (p *Path) Values(d, vars jsonb.Doc, visit func(jsonb.Doc) bool) error {
	r := &run{Path: p, root: d, vars: vars, lenient: !p.strict}
	err := r.evalExpr(p.root, d, func(d jsonb.Doc) error {
		if !visit(d) {
			return errStop
		}
		return nil
	})
	switch {
	case r.failure != nil:
		return r.failure
	case errors.Is(err, errStop):
		return nil
	}
	return err
}

// An emit receives each value that an expression finds.
type emit func(jsonb.Doc) error

// A truth is the value of a condition.
type truth int8

const (
	no truth = iota
	yes
	unknown
)

func truthOf(b bool) truth {
	if b {
		return yes
	}
	return no
}

// evalExpr evaluates an expression, and calls found for each value. at is the item that @ means.
func (r *run) evalExpr(e *expr, at jsonb.Doc, found emit) error {
	next := func(d jsonb.Doc) error { return r.evalSteps(e.steps, d, found) }
	switch {
	case e.isPredicate():
		t := r.test(e, at)
		n := jsonb.Bool(t == yes)
		if t == unknown {
			n = jsonb.Scalar(jsonb.Null)
		}
		d, err := n.Encode()
		if err != nil {
			return err
		}
		return next(d)
	case e.op == "()":
		return r.evalExpr(e.left, at, next)
	case e.op == "literal":
		return next(e.value)
	case e.op == "$":
		return next(r.root)
	case e.op == "@":
		return next(at)
	case e.op == "last":
		return next(intToDoc(int64(r.last)))
	case e.op == "variable":
		d, ok := r.vars.Member(e.name)
		if !ok {
			r.failure = sqlstate.New(sqlstate.UndefinedObject, "could not find jsonpath variable %q", e.name)
			return r.failure
		}
		return next(d)
	case strings.HasPrefix(e.op, "unary "):
		return r.sign(e, at, next)
	}
	return r.calculate(e, at, next)
}

func intToDoc(n int64) jsonb.Doc { return decimalToDoc(value.DecimalOf(n, 0)) }

func decimalToDoc(d value.Decimal) jsonb.Doc {
	n := jsonb.NumberOf(d.String())
	doc, _ := n.Encode() // a number is not too large
	return doc
}

// items returns the values of an expression. With unwrap, in lax mode, it replaces arrays by their elements.
func (r *run) items(e *expr, at jsonb.Doc, unwrap bool) (list []jsonb.Doc, err error) {
	err = r.evalExpr(e, at, func(d jsonb.Doc) error {
		if unwrap && !r.strict && d.Type() == jsonb.Array {
			for i := range d.Len() {
				list = append(list, d.Value(i))
			}
			return nil
		}
		list = append(list, d)
		return nil
	})
	return list, err
}

// sign evaluates a unary + or -, and calls next with the result for each value of the operand. All must be numbers.
func (r *run) sign(e *expr, at jsonb.Doc, next emit) error {
	list, err := r.items(e.left, at, true)
	if err != nil {
		return err
	}
	for _, d := range list {
		n, err := docToDecimal(d)
		if err != nil {
			return err
		}
		if d.Type() != jsonb.Number {
			return sqlstate.New(jsonNumberNotFound, "operand of unary jsonpath operator %s is not a numeric value", strings.TrimPrefix(e.op, "unary "))
		}
		if e.op == "unary -" {
			v, err := value.Negate(value.NewDecimal(n))
			if err != nil {
				return err
			}
			n = v.Decimal()
		}
		if err := next(decimalToDoc(n)); err != nil {
			return err
		}
	}
	return nil
}

// docToDecimal returns the value of a number, and zero for any other document.
func docToDecimal(d jsonb.Doc) (value.Decimal, error) {
	if d.Type() != jsonb.Number {
		return value.Decimal{}, nil
	}
	v, err := value.Parse(d.Text(), value.Type{Kind: value.Numeric})
	return v.Decimal(), err
}

// calculate evaluates an arithmetic operator, whose operands must be single numbers.
func (r *run) calculate(e *expr, at jsonb.Doc, next emit) error {
	var operands [2]value.Value
	for i, of := range []*expr{e.left, e.right} {
		list, err := r.items(of, at, true)
		if err != nil {
			return err
		}
		if len(list) != 1 || list[0].Type() != jsonb.Number {
			side := [2]string{"left", "right"}[i]
			return sqlstate.New(singletonRequired, "%s operand of jsonpath operator %s is not a single numeric value", side, e.op)
		}
		n, err := docToDecimal(list[0])
		if err != nil {
			return err
		}
		operands[i] = value.NewDecimal(n)
	}
	v, err := value.Calculate(value.Op(e.op[0]), operands[0], operands[1])
	if err != nil {
		return err
	}
	return next(decimalToDoc(v.Decimal()))
}

// evalSteps applies accessors to d, and calls found for each result.
func (r *run) evalSteps(list []step, d jsonb.Doc, found emit) error {
	return r.evalStep(list, d, !r.strict, found)
}

// evalStep applies the accessors in list to d, and calls found for each result. With unwrap, if d is an array, it
// applies them to each element instead, unless the first one works on arrays.
func (r *run) evalStep(list []step, d jsonb.Doc, unwrap bool, found emit) error {
	if len(list) == 0 {
		return found(d)
	}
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
		if r.test(s.filter, d) != yes {
			return nil
		}
		return next(d)
	}
	v, err := r.evalMethod(s.op, d)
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
	isLast := s.from < 0 && !d.IsContainer()
	if isLast || s.from >= 0 && level >= s.from && (s.to < 0 || level <= s.to) {
		was := r.lenient
		r.lenient = true
		err := next(d)
		if r.lenient = was; err != nil {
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
		from, err := r.index(pair[0], d, size)
		if err != nil {
			return err
		}
		to := from
		if pair[1] != nil {
			if to, err = r.index(pair[1], d, size); err != nil {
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
func (r *run) index(e *expr, d jsonb.Doc, size int) (int, error) {
	defer func(was int) { r.last = was }(r.last)
	r.last = size - 1
	list, err := r.items(e, d, false)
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

// evalMethod applies an item method, such as size or floor, to d.
func (r *run) evalMethod(name string, d jsonb.Doc) (jsonb.Doc, error) {
	switch name {
	case "type":
		names := [...]string{jsonb.Null: "null", jsonb.String: "string", jsonb.Number: "number", jsonb.False: "boolean", jsonb.True: "boolean", jsonb.Array: "array", jsonb.Object: "object"}
		n := jsonb.StringOf(names[min(int(d.Type()), len(names)-1)])
		return n.Encode()
	case "size":
		if d.Type() == jsonb.Array {
			return intToDoc(int64(d.Len())), nil
		}
		if r.strict && !r.lenient {
			return "", sqlstate.New(arrayNotFound, "jsonpath item method .size() can only be applied to an array")
		}
		return intToDoc(1), nil
	case "double":
		return evalDouble(d)
	}
	if d.Type() != jsonb.Number {
		return "", sqlstate.New(nonNumericItem, "jsonpath item method .%s() can only be applied to a numeric value", name)
	}
	n, err := docToDecimal(d)
	if err != nil {
		return "", err
	}
	negative := strings.HasPrefix(d.Text(), "-")
	if name == "abs" {
		return decimalToDoc(n.Abs()), nil
	}
	whole, fraction, _ := strings.Cut(d.Text(), ".")
	v, err := value.Parse(whole, value.Type{Kind: value.Numeric})
	if up := name == "ceiling"; err == nil && up != negative && strings.Trim(fraction, "0") != "" {
		by := value.NewDecimal(value.DecimalOf(map[bool]int64{true: 1, false: -1}[up], 0))
		v, err = value.Calculate(value.Add, v, by)
	}
	return decimalToDoc(v.Decimal()), err
}

// evalDouble implements the item method double.
func evalDouble(d jsonb.Doc) (jsonb.Doc, error) {
	if d.Type() != jsonb.Number && d.Type() != jsonb.String {
		return "", sqlstate.New(nonNumericItem, "jsonpath item method .double() can only be applied to a string or numeric value")
	}
	f, err := value.Parse(d.Text(), value.Type{Kind: value.Float8})
	if err != nil || math.IsInf(f.Float(), 0) || math.IsNaN(f.Float()) {
		return "", sqlstate.New(nonNumericItem, "%s argument of jsonpath item method .double() is invalid for type double precision", map[bool]string{true: "numeric", false: "string"}[d.Type() == jsonb.Number])
	}
	if d.Type() == jsonb.Number {
		return d, nil
	}
	return jsonb.Parse(f.String())
}
