package value

import (
	"math"

	"github.com/phantomdb/phantomdb/query/internal/libm"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// addInts returns a+b, and false if that overflows.
func addInts(a, b int64) (int64, bool) {
	sum := a + b
	return sum, (sum > a) == (b > 0)
}

// mulInts returns a*b, and false if that overflows.
func mulInts(a, b int64) (int64, bool) {
	if a == 0 || b == 0 {
		return 0, true
	}
	p := a * b
	return p, p/b == a && !(a == -1 && b == math.MinInt64) && !(b == -1 && a == math.MinInt64)
}

// An Op is an arithmetic operator.
type Op byte

// The operators.
const (
	Add Op = '+'
	Sub Op = '-'
	Mul Op = '*'
	Div Op = '/'
	Mod Op = '%'
	Pow Op = '^'
)

func (o Op) String() string { return string(rune(o)) }

// Result returns the kinds to which an operator's operands must be converted, and the kind of its result. It returns false
// if there is no such operator.
func Result(o Op, a, b Kind) (left, right, result Kind, ok bool) {
	if a.Number() && b.Number() {
		k := max(a, b)
		if k == Float4 && a != b || o == Pow && (k.Integer() || k == Float4) {
			k = Float8
		}
		return k, k, k, o != Mod || k != Float8 && k != Float4
	}
	if a == Time || b == Time {
		return resultOfTimes(o, a, b)
	}
	none := func() (Kind, Kind, Kind, bool) { return Null, Null, Null, false }
	switch o {
	case Add:
		switch {
		case a.Integer() && b == Date, a == Interval && b.Day():
			right, left, result, ok = Result(o, b, a)
			return left, right, result, ok
		case a == Date && (b == Int2 || b == Int4):
			return Date, Int4, Date, true
		case a.Day() && b == Interval:
			k := max(a, Timestamp)
			return k, Interval, k, true
		case a == Interval && b == Interval:
			return Interval, Interval, Interval, true
		}
	case Sub:
		switch {
		case a == Date && (b == Int2 || b == Int4):
			return Date, Int4, Date, true
		case a == Date && b == Date:
			return Date, Date, Int4, true
		case a.Day() && b == Interval:
			k := max(a, Timestamp)
			return k, Interval, k, true
		case a.Day() && b.Day():
			k := max(a, b)
			return k, k, Interval, true
		case a == Interval && b == Interval:
			return Interval, Interval, Interval, true
		}
	case Mul:
		switch {
		case a == Interval && b.Number():
			return Interval, Float8, Interval, true
		case b == Interval && a.Number():
			return Float8, Interval, Interval, true
		}
	case Div:
		if a == Interval && b.Number() {
			return Interval, Float8, Interval, true
		}
	}
	return none()
}

// Calculate applies an operator to two values of the kinds that Result returns. Neither may be null.
func Calculate(o Op, a, b Value) (Value, error) {
	if a.kind == Time || b.kind == Time {
		return calculateTimes(o, a, b)
	}
	if b.kind >= Date && a.kind != b.kind && (o == Add && b.kind != Interval || o == Mul) {
		a, b = b, a // these operators are commutative
	}
	switch a.kind {
	case Int2, Int4, Int8:
		return calculateInts(o, a, b)
	case Float8:
		return calculateFloats(o, a.Float(), b.Float())
	case Float4:
		v, err := calculateFloats(o, a.Float(), b.Float())
		if err != nil {
			return v, err
		}
		return toReal(v.Float())
	case Numeric:
		if d, ok := a.d.tryCalculate(o, b.d); ok {
			return NewDecimal(d), nil
		}
		return calculateNumbers(o, a.Number(), b.Number())
	case Date, Timestamp, TimestampTZ:
		if isInfinite(a.n) || b.Infinite() {
			return calculateInfinite(a, b)
		}
	}
	switch a.kind {
	case Date:
		switch {
		case b.kind == Date:
			return NewInt(Int4, a.n-b.n), nil
		case o == Sub:
			return checkedDate(a.n - b.n)
		}
		return checkedDate(a.n + b.n)
	case Timestamp, TimestampTZ:
		if b.kind == a.kind {
			us, err := subtractTimestamps(a.n, b.n)
			return NewInterval(Period{Days: int32(us / microsPerDay), Micros: us % microsPerDay}), err
		}
		p := b.Period()
		if o == Sub {
			var err error
			if p, err = p.Neg(); err != nil {
				return Value{}, err
			}
		}
		return addPeriod(a.n, p, a.kind)
	case Interval:
		p, err := calculatePeriods(o, a.Period(), b)
		return NewInterval(p), err
	}
	return Value{}, sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %v %v %v", a.kind, o, b.kind)
}

// calculateInts applies o to two integers. The result has a's kind; an overflow of it and a division by zero are errors.
func calculateInts(o Op, a, b Value) (Value, error) {
	n, ok := int64(0), true
	switch o {
	case Add:
		n, ok = addInts(a.n, b.n)
	case Sub:
		n = a.n - b.n
		ok = (n < a.n) == (b.n > 0)
	case Mul:
		n, ok = mulInts(a.n, b.n)
	case Div, Mod:
		switch {
		case b.n == 0:
			return Value{}, errDivisionByZero()
		case o == Mod && b.n != -1:
			n = a.n % b.n
		case o == Div:
			n = a.n / b.n
			ok = b.n != -1 || a.n != math.MinInt64
		}
	}
	if !ok || n != wrapTo(a.kind, n) {
		return Value{}, errIntegerRange(a.kind)
	}
	return NewInt(a.kind, n), nil
}

// calculateFloats applies o to two floats. Overflow, underflow and a division by zero are errors.
func calculateFloats(o Op, a, b float64) (Value, error) {
	var f float64
	switch o {
	case Add:
		f = a + b
	case Sub:
		f = a - b
	case Mul:
		f = a * b
		if f == 0 && a != 0 && b != 0 {
			return Value{}, errFloatRange("underflow")
		}
	case Div:
		if b == 0 && !math.IsNaN(a) {
			return Value{}, errDivisionByZero()
		}
		f = a / b
		if f == 0 && a != 0 && !math.IsInf(b, 0) {
			return Value{}, errFloatRange("underflow")
		}
	case Pow:
		return floatPower(a, b)
	}
	if math.IsInf(f, 0) && !math.IsInf(a, 0) && !math.IsInf(b, 0) {
		return Value{}, errFloatRange("overflow")
	}
	return NewFloat(f), nil
}

// floatPower returns a to the power of b. The result is infinite only if an operand is.
func floatPower(a, b float64) (Value, error) {
	switch {
	case math.IsNaN(a) || math.IsNaN(b): // 1^NaN and NaN^0 are 1
		return NewFloat(libm.Pow(a, b)), nil
	case a == 0 && b < 0:
		return Value{}, sqlstate.New(sqlstate.InvalidPower, "zero raised to a negative power is undefined")
	case a < 0 && b != math.Floor(b):
		return Value{}, sqlstate.New(sqlstate.InvalidPower, "a negative number raised to a non-integer power yields a complex result")
	}
	f := libm.Pow(a, b)
	switch {
	case math.IsInf(a, 0) || math.IsInf(b, 0):
	case math.IsInf(f, 0):
		return Value{}, errFloatRange("overflow")
	case f == 0 && a != 0:
		return Value{}, errFloatRange("underflow")
	}
	return NewFloat(f), nil
}

func errFloatRange(what string) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: %s", what)
}

// calculatePeriods adds or subtracts the interval b, or multiplies or divides the interval a by the float b.
func calculatePeriods(o Op, a Period, b Value) (Period, error) {
	switch o {
	case Add:
		return a.Add(b.Period())
	case Sub:
		return a.Sub(b.Period())
	case Mul:
		return a.Mul(b.Float())
	}
	if b.Float() == 0 {
		return Period{}, errDivisionByZero()
	}
	return a.scale(func(part float64) float64 { return part / b.Float() })
}

// Negate returns a number or an interval with the opposite sign.
func Negate(v Value) (Value, error) {
	switch v.kind {
	case Int2, Int4, Int8:
		return calculateInts(Sub, NewInt(v.kind, 0), v)
	case Float8, Float4:
		return NewFloatOf(v.kind, -v.Float()), nil
	case Numeric:
		if v.d.Wide() {
			return NewNumber(v.Number().Neg())
		}
		return NewDecimal(v.d.Neg()), nil
	case Interval:
		p, err := v.Period().Neg()
		return NewInterval(p), err
	}
	return Value{}, sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: - %v", v.kind)
}

func errDivisionByZero() error { return sqlstate.New(sqlstate.DivisionByZero, "division by zero") }
