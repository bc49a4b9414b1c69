package function

import (
	"github.com/phantomdb/phantomdb/query/value"
)

// operatorAliases has the operators that are also other names of functions.
var operatorAliases = map[string]string{"@": "abs", "|/": FloatRoot, "||/": "cbrt", "+": AddToAddress, "-": SubtractFromAddress}

// commuted returns a binary operator with its operands exchanged.
func commuted(f Scalar) Scalar {
	return Scalar{Name: f.Name, Args: kind{f.Args[1], f.Args[0]}, Result: f.Result, call: func(a args) (value.Value, error) { return f.call(args{a[1], a[0]}) }}
}

// operatorImplementations returns PostgreSQL's functions behind the operators of numbers and strings, such as int4pl. Created aggregates
// and operators are often made of them.
func operatorImplementations() (list []Scalar) {
	add := func(name string, k, result value.Kind, call func(a args) (value.Value, error)) {
		list = append(list, Scalar{Name: name, Args: kind{k, k}, Result: result, call: call})
	}
	extreme := func(sign int) func(a args) (value.Value, error) {
		return func(a args) (value.Value, error) {
			if value.Compare(a[0], a[1]) == sign {
				return a[0], nil
			}
			return a[1], nil
		}
	}
	equals := func(a args) (value.Value, error) { return value.NewBool(value.Compare(a[0], a[1]) == 0), nil }
	for _, k := range (kind{value.Int2, int4, value.Int8, value.Float4, value.Float8, value.Numeric}) {
		prefix, plus, minus := k.Info().Name, "pl", "mi"
		if k == value.Numeric {
			prefix, plus, minus = "numeric_", "add", "sub"
		}
		for suffix, op := range map[string]value.Op{plus: value.Add, minus: value.Sub, "mul": value.Mul, "div": value.Div} {
			add(prefix+suffix, k, k, func(a args) (value.Value, error) { return value.Calculate(op, a[0], a[1]) })
		}
		add(prefix+"larger", k, k, extreme(1))
		add(prefix+"smaller", k, k, extreme(-1))
		add(prefix+"eq", k, value.Bool, equals)
	}
	list = append(list, Scalar{Name: "int8inc", Args: kind{value.Int8}, Result: value.Int8, call: func(a args) (value.Value, error) {
		return value.Calculate(value.Add, a[0], value.NewInt(value.Int8, 1))
	}})
	add("texteq", text, value.Bool, equals)
	add("textcat", text, text, func(a args) (value.Value, error) {
		if len(a[0].Text())+len(a[1].Text()) > MaxTextBytes {
			return value.Value{}, errTooLong()
		}
		return value.NewText(a[0].Text() + a[1].Text()), nil
	})
	return list
}
