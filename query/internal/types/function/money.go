package function

import (
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func moneyFunctions() []Scalar {
	operator := func(op value.Op, right value.Kind) Scalar {
		return Scalar{Name: string(rune(op)), Args: kind{value.Money, right}, Result: value.Money, call: func(a args) (value.Value, error) { return calculateMoney(op, a[0], a[1]) }}
	}
	list := []Scalar{
		operator(value.Add, value.Money), operator(value.Sub, value.Money),
		{Name: "/", Args: kind{value.Money, value.Money}, Result: value.Float8, call: func(a args) (value.Value, error) {
			return value.Calculate(value.Div, value.NewFloat(float64(a[0].Int())), value.NewFloat(float64(a[1].Int())))
		}},
	}
	for _, k := range (kind{value.Int2, int4, value.Int8, value.Float4, value.Float8}) {
		list = append(list, operator(value.Mul, k), commuted(operator(value.Mul, k)), operator(value.Div, k))
	}
	return list
}

// calculateMoney computes in cents. A division by an integer truncates, and an operation with a float rounds.
func calculateMoney(op value.Op, amount, operand value.Value) (value.Value, error) {
	x, y := value.NewInt(value.Int8, amount.Int()), value.NewInt(value.Int8, operand.Int())
	if operand.Kind().Layout() == value.LayoutFloats {
		x, y = value.NewFloat(float64(amount.Int())), value.NewFloat(operand.Float())
	}
	cents, err := value.Calculate(op, x, y)
	if err == nil {
		cents, err = value.Cast(cents, value.Type{Kind: value.Int8})
	}
	if err != nil && sqlstate.Of(err) == sqlstate.NumericOutOfRange {
		err = sqlstate.New(sqlstate.NumericOutOfRange, "money out of range")
	}
	return value.NewInt(value.Money, cents.Int()), err
}

type moneySum struct{ sum value.Value }

func (s *moneySum) Add(a []value.Value) (err error) {
	s.sum, err = calculateMoney(value.Add, s.sum, a[0])
	return err
}

func (s *moneySum) Result() (value.Value, error) { return s.sum, nil }
