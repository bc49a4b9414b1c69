package extension

import "github.com/phantomdb/phantomdb/query/value"

func citextMembers() []Member {
	const (
		flags   = `'i' || ` // a later c overrides it
		literal = `'***=' || $2::text`
	)
	list := append(comparisons("citext", ""), []Member{
		{Signature: "min(citext) citext", IsAggregate: true, Nulls: true},
		{Signature: "max(citext) citext", IsAggregate: true, Nulls: true},
		{Signature: "citext_smaller(citext, citext) citext", Call: firstIfItCompares(-1)},
		{Signature: "citext_larger(citext, citext) citext", Call: firstIfItCompares(1)},
		{Signature: "citext_pattern_lt(citext, citext) bool", Operators: "~<~", Comparison: "<"},
		{Signature: "citext_pattern_le(citext, citext) bool", Operators: "~<=~", Comparison: "<="},
		{Signature: "citext_pattern_gt(citext, citext) bool", Operators: "~>~", Comparison: ">"},
		{Signature: "citext_pattern_ge(citext, citext) bool", Operators: "~>=~", Comparison: ">="},
		{Signature: "regexp_replace(citext, citext, text) text", SQL: "regexp_replace($1::text, $2::text, $3, 'i')"},
		{Signature: "regexp_replace(citext, citext, text, text) text", SQL: "regexp_replace($1::text, $2::text, $3, " + flags + "$4)"},
		{Signature: "strpos(citext, citext) int4", SQL: "strpos(lower($1::text), lower($2::text))"},
		{Signature: "replace(citext, citext, citext) text", SQL: "regexp_replace($1::text, " + literal + ", $3::text, 'gi')"},
		{Signature: "split_part(citext, citext, int4) text", SQL: "(regexp_split_to_array($1::text, " + literal + ", 'i'))[$3]"},
		{Signature: "translate(citext, citext, text) text", SQL: "translate(translate($1::text, lower($2::text), $3), upper($2::text), $3)"},
	}...)
	for _, o := range [][2]string{{"texticlike", "~~"}, {"texticnlike", "!~~"}, {"texticregexeq", "~"}, {"texticregexne", "!~"}} {
		name, symbol := o[0], o[1]
		for _, pattern := range []string{"citext", "text"} {
			list = append(list, Member{Signature: name + "(citext, " + pattern + ") bool", Operators: symbol + " " + symbol + "*", SQL: "$1::text " + symbol + "* $2::text"})
		}
	}
	for _, f := range [][2]string{{"regexp_match", "text[]"}, {"regexp_matches", "setof text[]"}, {"regexp_split_to_array", "text[]"}, {"regexp_split_to_table", "setof text"}} {
		name, result := f[0], f[1]
		list = append(list,
			Member{Signature: name + "(citext, citext) " + result, SQL: name + "($1::text, $2::text, 'i')"},
			Member{Signature: name + "(citext, citext, text) " + result, SQL: name + "($1::text, $2::text, " + flags + "$3)"})
	}
	return list
}

func firstIfItCompares(sign int) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		if value.Compare(a[0], a[1]) == sign {
			return a[0], nil
		}
		return a[1], nil
	}
}
