package function

import (
	"cmp"
	"math"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// pointTolerance is the difference up to which PostgreSQL takes two coordinates for equal.
const pointTolerance = 1e-6

type point struct{ x, y float64 }

var pointFunctions = []Scalar{
	{Name: "point", Args: kind{value.Float8, value.Float8}, Result: value.Point, call: func(a args) (value.Value, error) {
		return value.NewPoint(a[0].Float(), a[1].Float()), nil
	}},
	pointTest("<<", func(p, q point) bool { return p.x+pointTolerance < q.x }),
	pointTest(">>", func(p, q point) bool { return p.x > q.x+pointTolerance }),
	pointTest("<<|", func(p, q point) bool { return p.y+pointTolerance < q.y }),
	pointTest("|>>", func(p, q point) bool { return p.y > q.y+pointTolerance }),
	pointTest("?-", func(p, q point) bool { return isNear(p.y, q.y) }),
	pointTest("?|", func(p, q point) bool { return isNear(p.x, q.x) }),
	pointTest("~=", isSamePoint),
	pointTest("<>", func(p, q point) bool { return !isSamePoint(p, q) }),
	pointOperator("+", value.Point, func(c checkedFloats, p, q point) value.Value {
		return value.NewPoint(c(p.x, '+', q.x), c(p.y, '+', q.y))
	}),
	pointOperator("-", value.Point, func(c checkedFloats, p, q point) value.Value {
		return value.NewPoint(c(p.x, '-', q.x), c(p.y, '-', q.y))
	}),
	pointOperator("*", value.Point, func(c checkedFloats, p, q point) value.Value { return value.NewPoint(c.complexProduct(p, q)) }),
	pointOperator("/", value.Point, func(c checkedFloats, p, q point) value.Value {
		norm := c(c(q.x, '*', q.x), '+', c(q.y, '*', q.y))
		x, y := c.complexProduct(p, point{q.x, -q.y})
		return value.NewPoint(c(x, '/', norm), c(y, '/', norm))
	}),
	pointOperator("<->", value.Float8, func(c checkedFloats, p, q point) value.Value {
		dx, dy := math.Abs(c(p.x, '-', q.x)), math.Abs(c(p.y, '-', q.y))
		long, short := math.Max(dx, dy), min(dx, dy)
		if short == 0 || math.IsInf(long, 0) {
			return value.NewFloat(long)
		}
		ratio := short / long
		return value.NewFloat(c(long, '*', math.Sqrt(1+float64(ratio*ratio)))) // math.Hypot depends on the processor
	}),
	{Name: "point.subscript", Args: kind{value.Point, int4}, Result: value.Float8, call: func(a args) (value.Value, error) {
		if x, y := a[0].Point(); uint64(a[1].Int()) < 2 {
			return value.NewFloat([]float64{x, y}[a[1].Int()]), nil
		}
		return value.Value{}, nil
	}},
	{Name: "point.with_subscript", Args: kind{value.Point, value.Float8, int4}, Result: value.Point, Nulls: true, call: func(a args) (value.Value, error) {
		part, index := a[1], a[2]
		switch x, y := a[0].Point(); {
		case index.IsNull():
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "array subscript in assignment must not be null")
		case a[0].IsNull() || part.IsNull():
			return a[0], nil
		case index.Int() == 0:
			return value.NewPoint(part.Float(), y), nil
		case index.Int() == 1:
			return value.NewPoint(x, part.Float()), nil
		}
		return value.Value{}, sqlstate.New(sqlstate.ArraySubscript, "array subscript out of range")
	}},
}

func isNear(a, b float64) bool { return a == b || math.Abs(a-b) <= pointTolerance }

func isSamePoint(p, q point) bool {
	return (isNear(p.x, q.x) && isNear(p.y, q.y)) || (value.CompareFloats(p.x, q.x) == 0 && value.CompareFloats(p.y, q.y) == 0)
}

// checkedFloats computes as SQL does. Its first error, such as an overflow, becomes that of the operator.
type checkedFloats func(a float64, op value.Op, b float64) float64

func (c checkedFloats) complexProduct(p, q point) (x, y float64) {
	return c(c(p.x, '*', q.x), '-', c(p.y, '*', q.y)), c(c(p.x, '*', q.y), '+', c(p.y, '*', q.x))
}

func pointTest(name string, test func(p, q point) bool) Scalar {
	return pointOperator(name, value.Bool, func(_ checkedFloats, p, q point) value.Value { return value.NewBool(test(p, q)) })
}

func pointOperator(name string, result value.Kind, compute func(c checkedFloats, p, q point) value.Value) Scalar {
	return Scalar{Name: name, Args: kind{value.Point, value.Point}, Result: result, call: func(a args) (_ value.Value, failure error) {
		var p, q point
		p.x, p.y = a[0].Point()
		q.x, q.y = a[1].Point()
		v := compute(func(a float64, op value.Op, b float64) float64 {
			v, err := value.Calculate(op, value.NewFloat(a), value.NewFloat(b))
			failure = cmp.Or(failure, err)
			return v.Float()
		}, p, q)
		return v, failure
	}}
}
