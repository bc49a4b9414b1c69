package pgbench

import (
	"errors"
	"fmt"
	"math"
)

// A function is a built-in function or an operator. Its arguments are never null, except those of debug.
type function struct {
	least, most int  // arguments
	seeded      bool // the last argument is a seed, by default the variable default_seed
	compute     func(c *Client, args []value) (value, error)
}

// expectedArguments describes the number of arguments, for an error message.
func (f function) expectedArguments() string {
	switch {
	case f.least == f.most:
		return fmt.Sprint(f.least)
	case f.most == maxArguments:
		return fmt.Sprintf("%d or more", f.least)
	}
	return fmt.Sprintf("%d or %d", f.least, f.most)
}

const maxArguments = 16

var functions map[string]function

// init fills the table of pgbench's operators and functions.
func init() { // functions refer to themselves through the client
	functions = map[string]function{
		"+":   arithmetic(func(a, b float64) float64 { return a + b }, addIntegers),
		"-":   arithmetic(func(a, b float64) float64 { return a - b }, subtractIntegers),
		"*":   arithmetic(func(a, b float64) float64 { return a * b }, multiplyIntegers),
		"/":   arithmetic(func(a, b float64) float64 { return a / b }, divideIntegers),
		"mod": integerOperator(moduloIntegers),
		"=":   comparison(func(order int) bool { return order == 0 }),
		"<>":  comparison(func(order int) bool { return order != 0 }),
		"<":   comparison(func(order int) bool { return order == -1 }),
		"<=":  comparison(func(order int) bool { return order == 0 || order == -1 }),
		"&":   integerOperator(func(a, b int64) (int64, error) { return a & b, nil }),
		"|":   integerOperator(func(a, b int64) (int64, error) { return a | b, nil }),
		"#":   integerOperator(func(a, b int64) (int64, error) { return a ^ b, nil }),
		"<<":  integerOperator(func(a, b int64) (int64, error) { return a << (uint64(b) & 63), nil }),
		">>":  integerOperator(func(a, b int64) (int64, error) { return a >> (uint64(b) & 63), nil }),
		"not": {1, 1, false, func(_ *Client, args []value) (value, error) {
			b, err := args[0].asBoolean()
			return newBoolean(!b), err
		}},
		"abs": {1, 1, false, absoluteValue},
		"int": {1, 1, false, func(_ *Client, args []value) (value, error) {
			i, err := args[0].asInteger()
			return newInteger(i), err
		}},
		"double": doubleFunction(func(f float64) float64 { return f }),
		"sqrt":   doubleFunction(math.Sqrt),
		"ln":     doubleFunction(math.Log),
		"exp":    doubleFunction(math.Exp),
		"pi":     {0, 0, false, func(*Client, []value) (value, error) { return newDouble(math.Pi), nil }},
		"pow":    power, "power": power,
		"least":    extremum(math.Min, func(a, b int64) int64 { return min(a, b) }),
		"greatest": extremum(math.Max, func(a, b int64) int64 { return max(a, b) }),
		"debug": {1, 1, false, func(c *Client, args []value) (value, error) {
			c.debug(args[0])
			return args[0], nil
		}},
		"random":             randomFunction(0, 0, 0, "", func(r *Rand, low, high int64, _ float64) int64 { return r.uniform(low, high) }),
		"random_exponential": randomFunction(1, math.SmallestNonzeroFloat64, math.Inf(1), "more than 0", (*Rand).exponential),
		"random_gaussian":    randomFunction(1, 2, math.Inf(1), "2 or more", (*Rand).gaussian),
		"random_zipfian":     randomFunction(1, 1.001, 1000, "1.001 to 1000", (*Rand).zipfian),
		"hash":               hashFunction(hashMurmur2), "hash_murmur2": hashFunction(hashMurmur2), "hash_fnv1a": hashFunction(hashFNV1a),
		"random_popular": popularFunction(false), "random_latest": popularFunction(true), "random_ycsb": randomYCSB,
		"next_id": {0, 0, false, func(c *Client, _ []value) (value, error) { return newInteger(c.ids.id(c.ids.given.Add(1))), nil }},
		"last_id": {0, 0, false, func(c *Client, _ []value) (value, error) { return newInteger(c.ids.id(c.ids.given.Load())), nil }},
		"permute": {2, 3, true, permuteValue},
	}
}

var (
	errDivision = errors.New("division by zero")
	errRange    = errors.New("the result is out of the range of an integer")
)

func absoluteValue(_ *Client, args []value) (value, error) {
	if args[0].kind == integer {
		return newInteger(max(args[0].int, -args[0].int)), nil
	}
	f, err := args[0].asDouble()
	return newDouble(math.Abs(f)), err
}

// permuteValue computes permute(value, size, seed).
func permuteValue(_ *Client, args []value) (value, error) {
	n, err := asIntegers(args)
	if err == nil && n[1] <= 0 {
		err = fmt.Errorf("a size of %d: expected 1 or more", n[1])
	}
	if err != nil {
		return value{}, err
	}
	return newInteger(permute(n[0], n[1], n[2])), nil
}

func moduloIntegers(a, b int64) (int64, error) {
	if b == 0 {
		return 0, errDivision
	}
	if b == -1 {
		return 0, nil
	}
	return a % b, nil
}

func addIntegers(a, b int64) (int64, error) {
	if s := a + b; (s > a) == (b > 0) {
		return s, nil
	}
	return 0, errRange
}

func subtractIntegers(a, b int64) (int64, error) {
	if d := a - b; (d < a) == (b > 0) {
		return d, nil
	}
	return 0, errRange
}

func multiplyIntegers(a, b int64) (int64, error) {
	p := a * b
	if a != 0 && (p/a != b || a == -1 && b == math.MinInt64) {
		return 0, errRange
	}
	return p, nil
}

func divideIntegers(a, b int64) (int64, error) {
	switch {
	case b == 0:
		return 0, errDivision
	case b == -1 && a == math.MinInt64:
		return 0, errRange
	}
	return a / b, nil
}

// asIntegers converts all arguments to integers, or returns the first error.
func asIntegers(args []value) ([]int64, error) {
	all := make([]int64, len(args))
	for i, a := range args {
		var err error
		if all[i], err = a.asInteger(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func asDoubles(args []value) ([]float64, error) {
	all := make([]float64, len(args))
	for i, a := range args {
		var err error
		if all[i], err = a.asDouble(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// hasDouble reports whether any argument is a double.
func hasDouble(args []value) bool {
	for _, a := range args {
		if a.kind == double {
			return true
		}
	}
	return false
}

// integerOperator returns a function of two integers that computes f.
func integerOperator(f func(a, b int64) (int64, error)) function {
	return function{2, 2, false, func(_ *Client, args []value) (value, error) {
		n, err := asIntegers(args)
		if err != nil {
			return value{}, err
		}
		i, err := f(n[0], n[1])
		return newInteger(i), err
	}}
}

// doubleFunction returns a function of one double that computes f.
func doubleFunction(f func(float64) float64) function {
	return function{1, 1, false, func(_ *Client, args []value) (value, error) {
		x, err := args[0].asDouble()
		return newDouble(f(x)), err
	}}
}

// arithmetic returns a binary operator that computes f if an operand is a double, and otherwise g.
func arithmetic(f func(a, b float64) float64, g func(a, b int64) (int64, error)) function {
	whole := integerOperator(g)
	return function{2, 2, false, func(c *Client, args []value) (value, error) {
		if !hasDouble(args) {
			return whole.compute(c, args)
		}
		x, err := asDoubles(args)
		if err != nil {
			return value{}, err
		}
		return newDouble(f(x[0], x[1])), nil
	}}
}

// comparison returns a comparison operator. It passes the order of its operands to accept: -1, 0, 1, or 2 if one is
// NaN.
func comparison(accept func(order int) bool) function {
	return function{2, 2, false, func(_ *Client, args []value) (value, error) {
		if hasDouble(args) {
			x, err := asDoubles(args)
			if err != nil {
				return value{}, err
			}
			return newBoolean(accept(order(x[0], x[1]))), nil
		}
		n, err := asIntegers(args)
		if err != nil {
			return value{}, err
		}
		return newBoolean(accept(order(n[0], n[1]))), nil
	}}
}

// order returns -1, 0 or 1 if a is less than, equal to or greater than b, and 2 if one is NaN.
func order[T int64 | float64](a, b T) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	case a == b:
		return 0
	}
	return 2
}

var power = function{2, 2, false, func(_ *Client, args []value) (value, error) {
	x, err := asDoubles(args)
	if err != nil {
		return value{}, err
	}
	return newDouble(math.Pow(x[0], x[1])), nil
}}

// extremum returns least or greatest: a function that folds its arguments with f if one is a double, and otherwise with
// g.
func extremum(f func(a, b float64) float64, g func(a, b int64) int64) function {
	return function{1, maxArguments, false, func(_ *Client, args []value) (value, error) {
		if hasDouble(args) {
			x, err := asDoubles(args)
			if err != nil {
				return value{}, err
			}
			for _, other := range x[1:] {
				x[0] = f(x[0], other)
			}
			return newDouble(x[0]), nil
		}
		n, err := asIntegers(args)
		if err != nil {
			return value{}, err
		}
		for _, other := range n[1:] {
			n[0] = g(n[0], other)
		}
		return newInteger(n[0]), nil
	}}
}

// randomFunction returns a function that draws from the range of its first two arguments. If parameters is 1, a third
// argument shapes the distribution; it must lie from least to most, which expected says in words.
func randomFunction(parameters int, least, most float64, expected string, draw func(r *Rand, low, high int64, parameter float64) int64) function {
	return function{2 + parameters, 2 + parameters, false, func(c *Client, args []value) (value, error) {
		n, err := asIntegers(args[:2])
		if err != nil {
			return value{}, err
		}
		if n[0] > n[1] {
			return value{}, fmt.Errorf("%d to %d is an empty range", n[0], n[1])
		}
		if width, err := subtractIntegers(n[1], n[0]); err != nil || width == math.MaxInt64 {
			return value{}, fmt.Errorf("%d to %d is too large a range", n[0], n[1])
		}
		parameter := 0.0
		if parameters > 0 {
			if parameter, err = args[2].asDouble(); err != nil {
				return value{}, err
			}
			if !(parameter >= least && parameter <= most) {
				return value{}, fmt.Errorf("a parameter of %v: expected %s", args[2], expected)
			}
		}
		return newInteger(draw(&c.rand, n[0], n[1], parameter)), nil
	}}
}

// hashFunction returns a function that hashes an integer with an optional seed.
func hashFunction(f func(v int64, seed uint64) int64) function {
	return function{1, 2, true, func(_ *Client, args []value) (value, error) {
		n, err := asIntegers(args)
		if err != nil {
			return value{}, err
		}
		return newInteger(f(n[0], uint64(n[1]))), nil
	}}
}
