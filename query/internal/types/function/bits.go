package function

import "github.com/phantomdb/phantomdb/query/value"

// bitOperator converts an operator on integers to a function on values of kind k.
func bitOperator(k value.Kind, f func(a, b int64) int64) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		n := f(a[0].Int(), a[1].Int())
		if k == value.Int4 {
			n = int64(int32(n)) // truncates to 32 bits
		}
		return value.NewInt(k, n), nil
	}
}

// bitFunctions are the bitwise operators, as functions of the same name. Shifts use the distance modulo the size of
// the integer.
var bitFunctions = func() (list []Scalar) {
	for _, k := range (kind{value.Int4, value.Int8}) {
		round := map[value.Kind]int64{value.Int4: 31, value.Int8: 63}[k]
		list = append(list,
			Scalar{Name: "&", Args: kind{k, k}, Result: k, call: bitOperator(k, func(a, b int64) int64 { return a & b })},
			Scalar{Name: "|", Args: kind{k, k}, Result: k, call: bitOperator(k, func(a, b int64) int64 { return a | b })},
			Scalar{Name: "#", Args: kind{k, k}, Result: k, call: bitOperator(k, func(a, b int64) int64 { return a ^ b })},
			Scalar{Name: "<<", Args: kind{k, int4}, Result: k, call: bitOperator(k, func(a, b int64) int64 { return a << (b & round) })},
			Scalar{Name: ">>", Args: kind{k, int4}, Result: k, call: bitOperator(k, func(a, b int64) int64 { return a >> (b & round) })},
		)
	}
	return list
}()
