package function

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Ranges, multiranges and their elements are all lists of edges, so each operator is written once.

type edges []value.Edge

// edgesOf returns the edges of a range or a multirange, or those around an element.
func edgesOf(v value.Value) edges {
	if v.Kind().Subtype() == value.Null {
		return edges{{Value: v}, {Value: v, After: true}}
	}
	return v.Edges()
}

func (e edges) last() value.Edge { return e[len(e)-1] }

// intersect returns the parts that two lists have in common.
func (e edges) intersect(o edges) (common edges) {
	for len(e) > 0 && len(o) > 0 {
		start, end := slices.MaxFunc(edges{e[0], o[0]}, value.Edge.Compare), e[1]
		if end.Compare(o[1]) <= 0 {
			e = e[2:]
		} else {
			end, o = o[1], o[2:]
		}
		if start.Compare(end) < 0 {
			common = append(common, start, end)
		}
	}
	return common
}

// minus intersects a list with the gaps of another.
func (e edges) minus(o edges) edges {
	return e.intersect(slices.Concat(edges{{Infinity: -1}}, o, edges{{Infinity: 1}}))
}

// hull returns the smallest range that contains all edges of a list, which need not be sorted.
func (e edges) hull() edges {
	if len(e) == 0 {
		return nil
	}
	return edges{slices.MinFunc(e, value.Edge.Compare), slices.MaxFunc(e, value.Edge.Compare)}
}

// ofPositions returns a test that is false if an operand is empty.
func ofPositions(test func(a, b edges) bool) func(a, b edges) bool {
	return func(a, b edges) bool { return len(a) > 0 && len(b) > 0 && test(a, b) }
}

var rangeTests = []struct {
	name string
	test func(a, b edges) bool
}{
	{"@>", func(a, b edges) bool { return b.minus(a) == nil }},
	{"<@", func(a, b edges) bool { return a.minus(b) == nil }},
	{"&&", func(a, b edges) bool { return a.intersect(b) != nil }},
	{"<<", ofPositions(func(a, b edges) bool { return a.last().Compare(b[0]) <= 0 })},
	{">>", ofPositions(func(a, b edges) bool { return b.last().Compare(a[0]) <= 0 })},
	{"&<", ofPositions(func(a, b edges) bool { return a.last().Compare(b.last()) <= 0 })},
	{"&>", ofPositions(func(a, b edges) bool { return a[0].Compare(b[0]) >= 0 })},
	{"-|-", ofPositions(func(a, b edges) bool { return a.last().Compare(b[0]) == 0 || b.last().Compare(a[0]) == 0 })},
}

// multirangeKinds returns the kinds of all multiranges.
func multirangeKinds() []value.Kind {
	return slices.DeleteFunc(slices.Collect(value.Kinds()), func(k value.Kind) bool { return !k.IsMultirange() })
}

func rangeFunctions() (list []Scalar) {
	for _, multi := range multirangeKinds() {
		single, _ := multi.RangeKinds()
		subtype := multi.Subtype()
		construct := func(a args) (value.Value, error) { return constructRange(single, a) }
		unite := func(a args) (value.Value, error) { return uniteRanges(multi, a) }
		merge := func(a args) (value.Value, error) {
			return value.NewRange(single, append(edgesOf(a[0]), edgesOf(a[len(a)-1])...).hull()...)
		}
		list = append(list,
			Scalar{Name: single.String(), Args: kind{subtype, subtype}, Result: single, Nulls: true, call: construct},
			Scalar{Name: single.String(), Args: kind{subtype, subtype, text}, Result: single, Nulls: true, call: construct},
			Scalar{Name: multi.String(), Result: multi, call: unite},
			Scalar{Name: multi.String(), Args: kind{single}, More: true, Result: multi, Nulls: true, call: unite},
			Scalar{Name: "multirange", Args: kind{single}, Result: multi, call: unite},
			Scalar{Name: "range_merge", Args: kind{single, single}, Result: single, call: merge},
			Scalar{Name: "range_merge", Args: kind{multi}, Result: single, call: merge},
			Scalar{Name: "ranges of", Args: kind{multi}, Result: value.Array, Element: single, call: splitMultirange},
		)
		list = slices.Concat(list, rangeOperators(single), rangeOperators(multi), rangeAccessors(single), rangeAccessors(multi))
	}
	return list
}

// rangeOperators returns the operators whose left operand, or whose only range, has the kind k.
func rangeOperators(k value.Kind) (list []Scalar) {
	single, multi := k.RangeKinds()
	for _, t := range rangeTests {
		for _, operands := range []kind{{k, single}, {k, multi}, map[string]kind{"@>": {k, k.Subtype()}, "<@": {k.Subtype(), k}}[t.name]} {
			if operands != nil {
				list = append(list, Scalar{Name: t.name, Args: operands, Result: value.Bool, call: func(a args) (value.Value, error) {
					return value.NewBool(t.test(edgesOf(a[0]), edgesOf(a[1]))), nil
				}})
			}
		}
	}
	for name, combine := range map[string]func(a, b edges) edges{"*": edges.intersect, "-": edges.minus, "+": func(a, b edges) edges { return append(a, b...) }} {
		list = append(list, Scalar{Name: name, Args: kind{k, k}, Result: k, call: func(a args) (value.Value, error) {
			return value.NewRange(k, combine(edgesOf(a[0]), edgesOf(a[1]))...)
		}})
	}
	return list
}

func rangeAccessors(k value.Kind) []Scalar {
	list := []Scalar{{Name: "isempty", Args: kind{k}, Result: value.Bool, call: func(a args) (value.Value, error) { return value.NewBool(a[0].Text() == ""), nil }}}
	for side, name := range []string{"lower", "upper"} {
		add := func(suffix string, result value.Kind, get func(e value.Edge) value.Value) {
			list = append(list, Scalar{Name: name + suffix, Args: kind{k}, Result: result, call: func(a args) (value.Value, error) {
				return get(append(edgesOf(a[0]).hull(), value.Edge{}, value.Edge{})[side]), nil
			}})
		}
		add("", k.Subtype(), func(e value.Edge) value.Value { return e.Value })
		add("_inc", value.Bool, func(e value.Edge) value.Value { return value.NewBool(!e.Value.IsNull() && e.After == (side == 1)) })
		add("_inf", value.Bool, func(e value.Edge) value.Value { return value.NewBool(e.Infinity != 0) })
	}
	return list
}

func constructRange(k value.Kind, a args) (value.Value, error) {
	brackets := "[)"
	if len(a) > 2 && a[2].IsNull() {
		return value.Value{}, sqlstate.New("22000", "range constructor flags argument must not be null")
	} else if len(a) > 2 {
		brackets = a[2].Text()
	}
	if !slices.Contains([]string{"[]", "[)", "(]", "()"}, brackets) {
		return value.Value{}, sqlstate.New(sqlstate.SyntaxError, "invalid range bound flags").With("", `Valid values are "[]", "[)", "(]", and "()".`)
	}
	bounds := edges{{Value: a[0], After: brackets[0] == '('}, {Value: a[1], After: brackets[1] == ']'}}
	for i := range bounds {
		if a[i].IsNull() {
			bounds[i].Infinity = 2*i - 1
		}
	}
	return value.NewRange(k, bounds...)
}

func uniteRanges(k value.Kind, a args) (value.Value, error) {
	var all edges
	for _, v := range a {
		if v.IsNull() && len(a) == 1 {
			return v, nil
		} else if v.IsNull() {
			return v, sqlstate.New(sqlstate.NullNotAllowed, "multirange values cannot contain null members")
		}
		all = append(all, v.Edges()...)
	}
	return value.NewRange(k, all...)
}

func splitMultirange(a args) (value.Value, error) {
	var list []value.Value
	single, _ := a[0].Kind().RangeKinds()
	for part := range slices.Chunk(a[0].Edges(), 2) {
		v, _ := value.NewRange(single, part...) // never fails
		list = append(list, v)
	}
	return value.NewArray(list), nil
}

// A rangeAggregate is the state of range_agg or range_intersect_agg.
type rangeAggregate struct {
	result              value.Kind
	intersects, hasRows bool
	edges               edges
	merged              int // the length of edges when they were last merged
}

func (s *rangeAggregate) Add(a []value.Value) error {
	if s.intersects && s.hasRows {
		s.edges = s.edges.intersect(a[0].Edges())
		return nil
	}
	s.hasRows = true
	s.edges = append(s.edges, a[0].Edges()...)
	if len(s.edges) < 4*s.merged {
		return nil
	}
	v, err := s.Result()
	s.edges = v.Edges()
	s.merged = len(s.edges)
	return err
}

func (s *rangeAggregate) Result() (value.Value, error) {
	if !s.hasRows {
		return value.Value{}, nil
	}
	return value.NewRange(s.result, s.edges...)
}
