package function_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// sequenceOf joins the numbers from 1 to n, each with a prefix.
func sequenceOf(prefix string, n int, separator string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = prefix + strconv.Itoa(i+1)
	}
	return strings.Join(list, separator)
}

// Each function whose time is not linear in its arguments polls the context.
func TestSlowFunctionsStop(t *testing.T) {
	many, text := strings.Repeat, value.NewText
	parsed := func(of value.Type) func(string) value.Value {
		return func(s string) value.Value {
			v, err := value.Parse(s, of)
			require.NoError(t, err)
			return v
		}
	}
	jsonb, json := parsed(value.Type{Kind: value.JSONB}), parsed(value.Type{Kind: value.JSON})
	vector, query := parsed(value.Type{Kind: value.TSVector}), parsed(value.Type{Kind: value.TSQuery})
	texts := parsed(value.ArrayOf(value.Type{Kind: value.Text}))

	long, numbers := text(many("a", 3000)), jsonb("["+sequenceOf("", 1000, ",")+"]")
	deep := json(many("[", 1000) + many("]", 1000))
	these, others := texts("{"+sequenceOf("a", 1000, ",")+"}"), texts("{"+sequenceOf("b", 1000, ",")+"}")
	words, anyWord := vector(sequenceOf("a", 500, ":1 ")), query(sequenceOf("b", 500, "|"))
	backtracks := text(`^(a*)(a*)(a*)\1\2\3\3\3b*a{7}\2$`)
	for _, c := range []struct {
		name string
		args []value.Value
	}{
		{"like", []value.Value{long, text("%" + many("a_", 100) + "b%")}},
		{"ilike", []value.Value{long, text("%" + many("A_", 100) + "b%"), text("!")}},
		{"like", []value.Value{value.NewBytes(long.Text()), value.NewBytes("%" + many("a_", 100) + "b%")}},
		{"crypt", []value.Value{text("secret"), text("$2a$10$" + many("a", 22))}},
		{"format", []value.Value{text(many("%1$s", 1000)), text("")}},
		{"~", []value.Value{long, backtracks}},
		{"~", []value.Value{text(many("é", 100_000)), text(".*x")}},
		{"regexp_match", []value.Value{long, backtracks}},
		{"regexp_count", []value.Value{long, text("a|a.*b")}},
		{"regexp_replace", []value.Value{text(many("a", 100)), text("a"), text(many(`\1`, 1000)), text("g")}},
		{"regexp_split_to_array", []value.Value{long, text("a|a.*b")}},
		{"substring", []value.Value{text(many("ab", 100_000)), text(`%#"b#"%c`), text("#")}},
		{"jsonb_path_exists", []value.Value{numbers, text("$[*] ? (@ > 1000 + $[last])")}},
		{"jsonb_path_query_array", []value.Value{numbers, text("$" + many("[0,0]", 15))}},
		{"@@", []value.Value{numbers, text("$[*] > $.size()")}},
		{"@?", []value.Value{jsonb(`"` + long.Text() + `"`), text(`$ ? (@ like_regex "(a*)(a*)\\1\\2\\2a{7}b*$")`)}},
		{function.NormalPath, []value.Value{text(many("-", 200) + "$")}},
		{"@>", []value.Value{numbers, numbers}},
		{"?|", []value.Value{numbers, these}},
		{"#>", []value.Value{deep, texts("{0" + many(",0", 900) + "}")}},
		{"json_strip_nulls", []value.Value{deep}},
		{"@>", []value.Value{these, these}},
		{"&&", []value.Value{these, others}},
		{"to_tsvector", []value.Value{text(many("<a ", 1000))}},
		{"websearch_to_tsquery", []value.Value{text(many("word ", 3000))}},
		{"@@", []value.Value{words, anyWord}},
		{"ts_rank", []value.Value{words, anyWord}},
		{"ts_rank_cd", []value.Value{words, anyWord}},
		{"ts_headline", []value.Value{text(many("a ", 300)), anyWord}},
	} {
		overloads := function.Scalars(c.name)
		i := slices.IndexFunc(overloads, func(f *function.Scalar) bool {
			return slices.EqualFunc(f.Args, c.args, func(k value.Kind, v value.Value) bool { return k == v.Kind() || k == value.Null })
		})
		require.NotEqual(t, -1, i, c.name)
		_, err := overloads[i].CallContext(interrupt.Expired, c.args)
		require.ErrorIs(t, err, context.Canceled, "%s(%.20s, ...)", c.name, c.args[0].String())
	}
}
