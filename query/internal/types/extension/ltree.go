package extension

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/ltree"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func ltreeMembers() []Member {
	list := append(comparisons("ltree", ""), []Member{
		{Signature: "nlevel(ltree) int4", Call: func(a args) (value.Value, error) { return integer(pathOf(a[0]).Len()) }},
		{Signature: "subltree(ltree, int4, int4) ltree", Call: func(a args) (value.Value, error) {
			return newPath(pathOf(a[0]).Slice(int(a[1].Int()), int(a[2].Int())))
		}},
		{Signature: "subpath(ltree, int4, int4) ltree", Call: func(a args) (value.Value, error) {
			return newPath(pathOf(a[0]).Subpath(int(a[1].Int()), int(a[2].Int())))
		}},
		{Signature: "subpath(ltree, int4) ltree", Call: func(a args) (value.Value, error) { return newPath(pathOf(a[0]).Suffix(int(a[1].Int()))) }},
		{Signature: "index(ltree, ltree, int4) int4", Call: func(a args) (value.Value, error) { return integer(pathOf(a[0]).Index(pathOf(a[1]), int(a[2].Int()))) }},
		{Signature: "index(ltree, ltree) int4", SQL: "ltree.index($1, $2, 0)"},
		{Signature: "ltree2text(ltree) text", SQL: "$1::text"},
		{Signature: "text2ltree(text) ltree", Call: func(a args) (value.Value, error) { return newPath(ltree.ParsePath(a[0].Text())) }},
		{Signature: "ltree_addltree(ltree, ltree) ltree", Operators: "||", Call: func(a args) (value.Value, error) { return newPath(pathOf(a[0]).Concat(pathOf(a[1]))) }},
		{Signature: "ltree_addtext(ltree, text) ltree", Operators: "||", SQL: "ltree.ltree_addltree($1, ltree.text2ltree($2))"},
		{Signature: "ltree_textadd(text, ltree) ltree", Operators: "||", SQL: "ltree.ltree_addltree(ltree.text2ltree($1), $2)"},
		{Signature: "lca(ltree[]) ltree", Call: func(a args) (value.Value, error) {
			paths, err := itemsOf(a[:1])
			if err != nil {
				return value.Value{}, err
			}
			return commonAncestor(paths)
		}},
		{Signature: "_ltree_extract_isparent(ltree[], ltree) ltree", Operators: "?@>", SlowCall: pathTest(isAncestor).first},
		{Signature: "_ltree_extract_risparent(ltree[], ltree) ltree", Operators: "?<@", SlowCall: pathTest(isDescendant).first},
		{Signature: "_ltq_extract_regex(ltree[], lquery) ltree", Operators: "?~", SlowCall: matchesPattern.first},
		{Signature: "_ltxtq_extract_exec(ltree[], ltxtquery) ltree", Operators: "?@", SlowCall: matchesSearch.first},
	}...)
	for more := 1; more < 8; more++ {
		list = append(list, Member{Signature: "lca(ltree" + strings.Repeat(", ltree", more) + ") ltree", Call: commonAncestor})
	}
	for _, o := range []struct {
		name, commuted, left, right, symbol, commutator string
		test                                            pathTest
	}{
		{"ltree_isparent", "ltree_risparent", "ltree", "ltree", "@>", "<@", isAncestor},
		{"ltq_regex", "ltq_rregex", "ltree", "lquery", "~", "~", matchesPattern},
		{"lt_q_regex", "lt_q_rregex", "ltree", "lquery[]", "?", "?", matchesPattern},
		{"ltxtq_exec", "ltxtq_rexec", "ltree", "ltxtquery", "@", "@", matchesSearch},
		{"_ltree_isparent", "_ltree_r_isparent", "ltree[]", "ltree", "@>", "<@", isAncestor},
		{"_ltree_risparent", "_ltree_r_risparent", "ltree[]", "ltree", "<@", "@>", isDescendant},
		{"_ltq_regex", "_ltq_rregex", "ltree[]", "lquery", "~", "~", matchesPattern},
		{"_lt_q_regex", "_lt_q_rregex", "ltree[]", "lquery[]", "?", "?", matchesPattern},
		{"_ltxtq_exec", "_ltxtq_rexec", "ltree[]", "ltxtquery", "@", "@", matchesSearch},
	} {
		list = append(list,
			Member{Signature: fmt.Sprintf("%s(%s, %s) bool", o.name, o.left, o.right), Operators: o.symbol + " ^" + o.symbol, SlowCall: o.test.holds},
			Member{Signature: fmt.Sprintf("%s(%s, %s) bool", o.commuted, o.right, o.left), Operators: o.commutator + " ^" + o.commutator, SQL: "ltree." + o.name + "($2, $1)"})
	}
	return list
}

func pathOf(v value.Value) ltree.Path { return ltree.Path(v.Text()) }

func newPath(p ltree.Path, err error) (value.Value, error) {
	return value.NewString(value.LTree, string(p)), err
}

func commonAncestor(a args) (value.Value, error) {
	paths := make([]ltree.Path, len(a))
	for i, v := range a {
		paths[i] = pathOf(v)
	}
	if p, found := ltree.CommonAncestor(paths); found {
		return newPath(p, nil)
	}
	return value.Value{}, nil
}

// itemsOf returns the elements of one argument, or the argument if it is no array.
func itemsOf(one args) (args, error) {
	if one[0].Kind() != value.Array {
		return one, nil
	}
	items := one[0].Elements()
	switch {
	case len(one[0].Dimensions()) > 1:
		return nil, sqlstate.New(sqlstate.ArraySubscript, "array must be one-dimensional")
	case slices.ContainsFunc(items, value.Value.IsNull):
		return nil, sqlstate.New(sqlstate.NullNotAllowed, "array must not contain nulls")
	}
	return items, nil
}

// A pathTest compares a path with another one, or with a query.
type pathTest func(p *interrupt.Poller, path, operand value.Value) (bool, error)

// first returns the first path in a[0] that passes the test with an item of a[1], or null.
func (test pathTest) first(p *interrupt.Poller, a args) (value.Value, error) {
	paths, err := itemsOf(a[:1])
	if err != nil {
		return value.Value{}, err
	}
	operands, err := itemsOf(a[1:])
	for _, operand := range operands {
		for _, path := range paths {
			p.Spend(1)
			if passes, err := test(p, path, operand); passes || err != nil {
				return path, err
			}
		}
	}
	return value.Value{}, err
}

func (test pathTest) holds(p *interrupt.Poller, a args) (value.Value, error) {
	path, err := test.first(p, a)
	return value.NewBool(!path.IsNull()), err
}

func isAncestor(_ *interrupt.Poller, path, other value.Value) (bool, error) {
	return pathOf(path).Contains(pathOf(other)), nil
}

func isDescendant(p *interrupt.Poller, path, other value.Value) (bool, error) {
	return isAncestor(p, other, path)
}

var (
	matchesPattern = queryTest(ltree.ParsePattern)
	matchesSearch  = queryTest(ltree.ParseSearch)
)

type pathQuery interface {
	Matches(*interrupt.Poller, ltree.Path) bool
}

// queryTest keeps the last query that it has parsed, because most statements have the same one for all rows.
func queryTest[Q pathQuery](parse func(string) (Q, error)) pathTest {
	type parsed struct {
		text  string
		query Q
	}
	var last atomic.Pointer[parsed]
	return func(p *interrupt.Poller, path, query value.Value) (_ bool, err error) {
		q := last.Load()
		if q == nil || q.text != query.Text() {
			q = &parsed{text: strings.Clone(query.Text())}
			if q.query, err = parse(q.text); err != nil {
				return false, err
			}
			last.Store(q)
		}
		return q.query.Matches(p, pathOf(path)), nil
	}
}
