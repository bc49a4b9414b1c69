package function

import "github.com/phantomdb/phantomdb/query/value"

// A Window is the signature of a window function. Package exec implements it.
type Window struct {
	Name string
	// Args are the kinds of its arguments; Null accepts any.
	Args []value.Kind
	// Result is the kind of the result, Null for that of the first argument.
	Result value.Kind
}

// Windows returns the overloads of a window function, those with fewer arguments first.
func Windows(name string) []*Window { return windows[name] }

var windows = func() map[string][]*Window {
	all := map[string][]*Window{}
	add := func(result value.Kind, args []value.Kind, names ...string) {
		for _, name := range names {
			all[name] = append(all[name], &Window{name, args, result})
		}
	}
	add(value.Int8, nil, "row_number", "rank", "dense_rank")
	add(value.Float8, nil, "percent_rank", "cume_dist")
	add(value.Int4, kind{value.Int4}, "ntile")
	add(value.Null, kind{value.Null}, "lag", "lead", "first_value", "last_value")
	add(value.Null, kind{value.Null, value.Int4}, "lag", "lead", "nth_value")
	add(value.Null, kind{value.Null, value.Int4, value.Null}, "lag", "lead")
	return all
}()
