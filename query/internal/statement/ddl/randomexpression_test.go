package ddl_test

import (
	"math/rand/v2"
	"regexp"
	"strings"
)

// An operandKind is a type of the expressions in random definitions.
type operandKind struct {
	typeName string
	// constants are the values of columns, and the leaves that are no columns.
	constants []string
	// forms are immutable operations with a result of the type. $ and a key of operandKinds stand for an operand.
	forms []string
}

// operandKeys are the keys of operandKinds. The table of operands has two columns for each, such as b1 and b2.
const operandKeys = "bintvcsaj"

var operandKinds = map[byte]operandKind{
	'b': {"boolean", []string{"true", "false", "'t'::boolean", "'no'::bool"}, []string{
		"not $b", "$b and $b", "$b or $b", "$b = $b", "$b <> $b", "$b < $b", "$b is null", "$b notnull", "$b is true", "$b is not false", "$b is unknown",
		"$b is distinct from $b", "$b is not distinct from $b", "$b in ($b, $b)", "$b not in ($b)", "$b between $b and $b", "$b = any (array[$b, $b])",
		"$b <> all (array[$b])", "($b, $i) < ($b, $i)", "($b, $t) is null", "nullif($b, $b)", "case $b when $b then $b end",
		"$i > $n", "$i not between symmetric $i and $n", "$i in (1, 2.0)", "$i not in (-1, '2')", "$i = any ($a)", "$i < all ('{2,3}')", "$i::boolean",
		"$t like $t", "$v not ilike 'A!%' escape '!'", "$t similar to '(a|b)%'", "$c ~ 'a $'", "$v in ('a', 'b')", "$c = $v", "$c = $t", "$c in ('a ', 'b')",
		"$t is nfc normalized", "$s >= '2024-01-02'", "($s, $s) overlaps ($s, $s)", "$a @> '{1}'", "$j ? $t", `$j @> '{"b":3}'`, "$j @? '$.a'",
	}},
	'i': {"integer", []string{"0", "1", "2", "-1", "-3"}, []string{
		"- $i", "~ $i", "@ $i", "$i + $i", "$i - $i", "$i * $i", "$i / 2", "$i % 3", "$i & $i", "$i # $i", "$i << 1", "$i operator(pg_catalog.*) $i",
		"$b::int", "$n::int", "$a[$i]", "position($t in $t)", "length($c)", "octet_length($c)", "greatest($i, $i)", "case when $b then $i else $i end",
	}},
	'n': {"numeric", []string{"1.5", "-0.50", "2e0"}, []string{
		"- $n", "$n - $i", "$i * $n", "$n ^ 2", "$i::numeric(9,1)", "round($n, 1)", "coalesce($i, $n)", "extract(hour from $s)",
	}},
	't': {"text", []string{"text 'a'", "text 'b'", "text 'a%'", `text 'it''s \d'`}, []string{
		"$t || $t", "$v || 'b'", "'a' || $c", "$i::text", "$b::text", `$t collate "C"`, "$j ->> $t", "$j #>> '{a,b}'", "upper($v)",
		"trim(leading $t from $t)", "substring($t from $i for 2)", "overlay($t placing $t from 1)", "case $i when 1 then 'a' else $t end",
	}},
	'v': {"varchar", []string{"varchar 'a'", "varchar 'a '"}, []string{"$t::varchar(2)", "coalesce($v, 'b')"}},
	'c': {"char(3)", []string{"'a'::char(3)", "'b'::char(3)"}, []string{"$t::char(3)", "$v::pg_catalog.bpchar::char(3)"}},
	's': {"timestamp", []string{"timestamp '2024-01-01 12:00'", "timestamp '2024-01-02'"}, []string{
		"$s + '13 hours'", "$s - $i * interval '1' day", "$s + make_interval(hours => $i)", "$s::date::timestamp(0)", "date_trunc('day', $s)",
		"$s at time zone ('Asia/' || 'Tokyo') at time zone 'UTC'",
	}},
	'a': {"integer[]", []string{"array[1, 2]", "'{2,-1}'::int[]", "array[]::int[]"}, []string{
		"$a || $i", "$a || $a", "array[$i, $i]", "array[$n]::int[]", "$a[$i:]", "coalesce($a, '{3}')", "case when $b then $a end",
	}},
	'j': {"jsonb", []string{`jsonb '{"a":{"a":{},"b":2},"b":3}'`, `jsonb '{"b":1}'`}, []string{"$j -> 'a'", "$j['a']", "$j - $t", "$j || $j", "nullif($j, '{}')"}},
}

var (
	operandMark   = regexp.MustCompile(`\$[a-z]`)
	operandColumn = regexp.MustCompile(`\b[a-z][12]\b`)
)

// randomOperation returns an expression of a kind with at most depth levels of operators, and with each operand in parentheses.
func randomOperation(rng *rand.Rand, key byte, depth int) string {
	forms := operandKinds[key].forms
	return operandMark.ReplaceAllStringFunc(forms[rng.IntN(len(forms))], func(mark string) string {
		switch {
		case depth > 1 && rng.IntN(4) > 0:
			return "(" + randomOperation(rng, mark[1], depth-1) + ")"
		case rng.IntN(5) == 0:
			return randomOperand(rng, mark[1])
		}
		return mark[1:] + []string{"1", "2"}[rng.IntN(2)]
	})
}

// randomOperand returns a constant of a kind, which can be null.
func randomOperand(rng *rand.Rand, key byte) string {
	kind := operandKinds[key]
	if rng.IntN(6) == 0 {
		return "(null::" + kind.typeName + ")"
	}
	return "(" + kind.constants[rng.IntN(len(kind.constants))] + ")"
}

// operandTable returns the statements that create and fill the table of operands.
func operandTable(rng *rand.Rand) []string {
	var columns []string
	for _, key := range []byte(operandKeys) {
		columns = append(columns, string(key)+"1 "+operandKinds[key].typeName, string(key)+"2 "+operandKinds[key].typeName)
	}
	list := []string{"create table operands (id serial, " + strings.Join(columns, ", ") + ")"}
	for range 6 {
		row := "default"
		for _, column := range columns {
			row += ", " + randomOperand(rng, column[0])
		}
		list = append(list, "insert into operands values ("+row+")")
	}
	return list
}
