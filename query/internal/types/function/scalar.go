package function

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Scalar is a scalar function.
type Scalar struct {
	Name string
	// Args are the kinds of its arguments; Null accepts any. More says that the last argument may be repeated.
	Args []value.Kind
	More bool
	// Result is the kind of the result, Null for that of the first argument.
	Result value.Kind
	// Nulls says that the function accepts nulls. Other functions return null if an argument is null.
	Nulls bool
	// OID is the type of the result if the kind alone does not determine it, and Element the kind of its elements.
	OID     uint32
	Element value.Kind
	// Local says that the function can only be called on this node: it has no encoding.
	Local bool
	// Volatile says that calls with the same arguments return different values, or have an effect. The function is
	// called once for each row for which the statement evaluates it.
	Volatile bool
	// Stable says that PostgreSQL does not promise the same result in a later statement, so no index can store it.
	Stable bool
	// Session says that the session computes the function, on its own node: see exec.Input. Unless it is Volatile, it only reads
	// the state of the session and the snapshot of the statement.
	Session bool
	// ByName says that the statement gives this function of a sequence a name, which needs USAGE on the schema.
	ByName bool
	// User is set for a user-defined function.
	User *UserCall

	call func(args []value.Value) (value.Value, error)
	// slowCall replaces call in a function whose time is not linear in the size of its arguments and result. It polls ctx: see
	// package interrupt.
	slowCall func(ctx context.Context, args []value.Value) (value.Value, error)
	// memory replaces the usual estimate of ExpectedBytes; may be nil.
	memory func(args) int64
}

// Call calls the function. The arguments must have its kinds.
func (f *Scalar) Call(args []value.Value) (value.Value, error) {
	return f.CallContext(context.Background(), args)
}

// CallContext is like Call. A call that takes long stops when ctx ends, and returns its error.
func (f *Scalar) CallContext(ctx context.Context, args []value.Value) (value.Value, error) {
	if !f.Nulls && slices.ContainsFunc(args, value.Value.IsNull) {
		return value.Value{}, nil
	}
	if f.slowCall != nil {
		return f.callSlow(ctx, args)
	}
	if f.Session && f.call == nil {
		return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "function %s cannot be called here: it needs a session", f.Name)
	}
	return f.call(args)
}

func (f *Scalar) callSlow(ctx context.Context, args []value.Value) (_ value.Value, err error) {
	defer interrupt.Catch(&err)
	return f.slowCall(ctx, args)
}

// Local returns a function that can only be called on this node.
func Local(f Scalar, call func(args []value.Value) (value.Value, error)) *Scalar {
	f.Local, f.call, f.slowCall = true, call, nil
	return &f
}

// LocalContext is like Local, for a function that needs the context of CallContext.
func LocalContext(f Scalar, call func(ctx context.Context, args []value.Value) (value.Value, error)) *Scalar {
	f.Local, f.call, f.slowCall = true, nil, call
	return &f
}

// Spread returns the form of a function with More that takes the repeated argument as one array, for VARIADIC. It is Local.
func (f *Scalar) Spread() *Scalar {
	last := len(f.Args) - 1
	return LocalContext(Scalar{Name: f.Name + " of array", Args: append(slices.Clone(f.Args[:last]), value.Null), Result: f.Result, Nulls: true}, func(ctx context.Context, a args) (value.Value, error) {
		if !a[last].IsNull() {
			return f.CallContext(ctx, slices.Concat(a[:last], a[last].Elements()))
		}
		if f.Name == "format" { // the only one for which a null is an empty array
			return f.CallContext(ctx, a[:last])
		}
		return value.Value{}, nil
	})
}

// Kind returns the kind of argument i.
func (f *Scalar) Kind(i int) value.Kind { return f.Args[min(i, len(f.Args)-1)] }

// Takes reports whether the function accepts n arguments.
func (f *Scalar) Takes(n int) bool { return n == len(f.Args) || f.More && n >= len(f.Args) }

// Scalars returns the overloads of a function, in the order in which they are tried.
func Scalars(name string) []*Scalar { return callableScalars[name] }

// callableScalars has the functions that statements can call.
var callableScalars = func() map[string][]*Scalar {
	all := maps.Clone(scalars)
	for symbol, name := range operatorAliases {
		all[symbol] = slices.Concat(all[symbol], all[name])
	}
	return all
}()

var scalars = func() map[string][]*Scalar {
	all := map[string][]*Scalar{}
	for _, list := range [][]Scalar{mathFunctions, moreMathFunctions, textFunctions, stringFunctions, timeFunctions, zoneFunctions, numberFormatFunctions, bitFunctions, arrayFunctions, anyAllComparisons, regexpFunctions, volatileFunctions, sampleFunctions, sequenceFunctions, advisoryFunctions, sessionTableFunctions, jsonFunctions, byteFunctions, degreeFunctions, fromCharFunctions, makeTimeFunctions, jsonOperators, jsonOperatorFunctions, jsonBuilders, jsonAccessors, jsonPathFunctions, networkFunctions, bitStringFunctions, textSearchFunctions, cryptoFunctions, createdTypeFunctions, recordFunctions, orderedSetFunctions, unicodeFunctions, sendFunctions, lexemeFunctions,
		macFunctions, moneyFunctions(), pointFunctions, timeTZFunctions(), operatorImplementations(), extensionFunctions(), rangeFunctions(),
	} {
		for i := range list {
			f := &list[i]
			all[f.Name], f.memory = append(all[f.Name], f), memoryEstimates[f.Name]
		}
	}
	addASCIIVariants(all)
	for name, of := range map[string]string{
		"ceiling": "ceil", "pow": "power", "char_length": "length", "character_length": "length", "substr": "substring",
	} {
		all[name] = all[of]
	}
	return all
}()

// Names returns the sorted names of all functions, without operators and extensions. It includes internal names, which contain a
// blank.
func Names() (list []string) {
	for name := range callableScalars {
		if name[0] >= 'a' && name[0] <= 'z' && !strings.Contains(name, ".") {
			list = append(list, name)
		}
	}
	for name := range aggregates {
		list = append(list, name)
	}
	for name := range windows {
		list = append(list, name)
	}
	slices.Sort(list)
	return list
}
