package function

import "github.com/phantomdb/phantomdb/query/value"

var macFunctions = []Scalar{
	macFunction("&", kind{value.MACAddr, value.MACAddr}, func(_ int, x, y byte) byte { return x & y }),
	macFunction("|", kind{value.MACAddr, value.MACAddr}, func(_ int, x, y byte) byte { return x | y }),
	macFunction("~", kind{value.MACAddr}, func(_ int, x, _ byte) byte { return ^x }),
	macFunction("trunc", kind{value.MACAddr}, func(i int, x, _ byte) byte { return x & "\xff\xff\xff\x00\x00\x00"[i] }),
}

// macFunction returns a function that computes each byte from those of its first and its last argument.
func macFunction(name string, parameters kind, combine func(i int, x, y byte) byte) Scalar {
	return Scalar{Name: name, Args: parameters, Result: value.MACAddr, call: func(a args) (value.Value, error) {
		var x, y [6]byte
		copy(x[:], a[0].Text())
		copy(y[:], a[len(a)-1].Text())
		for i := range x {
			x[i] = combine(i, x[i], y[i])
		}
		return value.NewString(value.MACAddr, string(x[:])), nil
	}}
}
