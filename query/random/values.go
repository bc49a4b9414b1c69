package random

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An edgeType is a type with values at and between its limits, as text.
type edgeType struct {
	typ   string
	texts []string
}

var integers = []string{"0", "1", "-1", "2", "7", "-13", "100"}

// edgeTypes are the types of generated values. Texts of one type are also cast to others, so some are invalid.
var edgeTypes = []edgeType{
	{"smallint", append([]string{"32767", "-32768", "32768", " 5 ", "+5"}, integers...)},
	{"int", append([]string{"2147483647", "-2147483648", "-2147483649", "65536", "1e3"}, integers...)},
	{"bigint", append([]string{"9223372036854775807", "-9223372036854775808", "9223372036854775808", "4294967296"}, integers...)},
	{"numeric", append([]string{
		"0.5", "-0.5", "1.50", "2.5", "-2.5", "0.00", "1e10", "1e-10", "1.5e3", "99999.995", "123456789.987654321", "-0.000001", "NaN", "nan", ".5", "5.", "1e37",
		"99999999999999999999", "0.1", "-0", "1_000", "--1", "1e", "",
	}, integers...)},
	{"float8", append([]string{
		"0.1", "-0", "0.5", "1.5", "2.5", "-2.5", "1e15", "1e16", "123456789012345678", "1e308", "-1e308", "1e309", "1e-307", "5e-324", "1e-324", "1e-5", "0.0001", "NaN", "infinity", "-infinity",
		"inf", "9223372036854775807", "9007199254740993", "3.0000000000000004", "1e22", "6.62607015e-34", "100000", "1e-400", "1e400",
	}, integers...)},
	{"real", append([]string{"0.1", "-0", "16777217", "1e38", "1e39", "3.4028235e38", "1e-45", "1e-46", "1.1754944e-38", "NaN", "infinity", "-infinity", "0.3333333333", "1e6", "1234567", "1e7", "1e-5", "2.5"}, integers...)},
	{"text", []string{"", " ", "a", "A", "abc", "a b", "ab  ", "  ab", "%", "a%", "_", `\`, `a\b`, `\\x`, "é", "日本語", "😀x", "a,b", "{a}", "12", "-3.5", "true", "2000-02-29", "1 day", "ß", "straße", "ÀÉ", "a.b.c", "''", "null", "NULL", `"q"`, "\t", "x'y", "aaaa", "Hello World", "foo-bar_baz", "e\u0301"}},
	{"varchar(4)", []string{"", "a", "ab  ", "abcdef", "日本語日本語", "    x", "b", "a   "}},
	{"char(4)", []string{"", "a", "ab  ", "abcdef", "日本", "b", "a   ", " a"}},
	{"bool", []string{"true", "false", "t", "f", "on", "off", "yes", "n", "1", "0", " TRUE ", "tr", "o", "2", ""}},
	{"bytea", []string{"", `\x`, `\x00`, `\xdeadBEEF`, "abc", `a\\b`, `\000\001`, `\xff`, `\x0`, `\xzz`, "é", `\x 61 62`, `\400`}},
	{"date", []string{
		"2000-01-01", "1970-01-01", "1969-12-31", "2000-02-29", "1900-02-28", "1999-02-29", "0001-01-01", "9999-12-31", "2024-12-30", "infinity", "-infinity", "epoch", "2000-13-01",
		"2000-1-1", "20000101", "2021-01-03", "2000-02-30", "", "2000-01-01 12:00", "0044-03-15 BC", "10000-01-01", "1582-10-15", "2400-12-31",
	}},
	{"timestamp", []string{
		"2000-01-01 00:00:00", "1999-12-31 23:59:59.999999", "1970-01-01 00:00:00", "2000-02-29 12:30:00.5", "0001-01-01 00:00:00", "9999-12-31 23:59:59.999999", "infinity", "-infinity",
		"2000-01-01 24:00:00", "2000-01-01 23:59:60", "2000-01-01 25:00", "2000-01-01T10:20:30", "2000-01-01 10:20:30.1234567", "2000-01-01", "2021-03-28 02:30", "epoch", "2000-01-01 01:02:03.000001",
	}},
	{"timestamptz", []string{
		"2000-01-01 00:00:00+00", "1999-12-31 23:59:59.999999+14", "2000-02-29 12:30:00.5-05:30", "0001-01-01 00:00:00+00", "9999-12-31 23:59:59+00", "2000-01-01", "2000-01-01T10:20:30Z",
		"infinity", "-infinity", "2000-01-01 10:00+15:59", "2000-01-01 10:00+16", "2000-01-01 10:00 UTC",
	}},
	{"interval", []string{
		"0", "1 day", "-1 day", "1 month", "1 year 2 months 3 days 04:05:06.789", "-1 year +2 days -03:04", "1 mon -1 day", "P1Y2M3DT4H5M6S", "PT0.5S", "1.5 days", "1.5 months", "0.1 years", "36:00", "25:61", "1:2:3",
		"100000 hours", "1 day ago", "1 week 1 day", "178000000 years", "1e3 seconds", "0.0000005 seconds", "-0.000001 seconds", "1 decade", "1 century", "1 millennium", "5", "1 12:59:10", "1-2", "1-2 3 4:5:6", "-1-2", "1 year 13 months",
		"2147483647 days", "2147483648 days", "30 days", "1 fortnight", "", "@ 1 minute", "1 us", "1 ms",
	}},
	{"uuid", []string{
		"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "{a0eebc99-9c0b4ef8-bb6d6bb9-bd380a11}", "a0eebc999c0b4ef8bb6d6bb9bd380a11", "a0ee-bc99-9c0b-4ef8-bb6d-6bb9-bd38-0a11",
		"00000000-0000-0000-0000-000000000000", "ffffffff-ffff-ffff-ffff-ffffffffffff", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a1", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a111", "{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "a0ee-bc99--9c0b-4ef8-bb6d-6bb9bd380a11",
		" a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11-", "g0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "",
	}},
	{"json", []string{`{"a": 1, "b": [1, "x", null]}`, `[1, 2.50, {"a": {"b": true}}]`, `"a"`, "12", "null", "{}", "[]", " true ", `{"a":1,"a":2}`, "{a}", "[1,]", ""}},
	{"jsonb", []string{`{"a": 1, "b": [1, "x", null]}`, `[1, 2.50, {"a": {"b": true}}]`, `"a"`, "12", "null", "{}", "[]", " true ", `{"bb":1,"a":2}`, "{a}", "-0.0", "1e3", `"\u0000"`}},
	{"inet", []string{"192.168.1.5", "192.168.1.0/24", "10.1.2.3/8", "::1", "2001:db8::1/64", "::ffff:1.2.3.4", "10.1/16", "1.2.3", "1.2.3.4/33", "::/0", ""}},
	{"cidr", []string{"192.168.1.0/24", "10", "10.1", "10.0.0.0/8", "::/0", "2001:db8::/32", "10.1.2.3/8", "1.2.3.4"}},
	{"uuid[]", []string{"{}", "{a0eebc999c0b4ef8bb6d6bb9bd380a11,NULL}", "{A}"}},
	{"int[]", []string{"{}", "{1}", "{1,2,3}", "{1,NULL,3}", "{-5, 7}", "{a}", "{{1,2},{3,4}}", "{1,}", "{", "[0:1]={1,2}"}},
	{"text[]", []string{"{}", "{a}", `{a,"b c",NULL}`, `{"NULL"}`, `{""}`, `{"a\"b"}`, "{日本}", "{a,b}"}},
	{"oid", []string{"0", "1", "4294967295", "4294967296", "-1", "25"}},
}

// numerals are unquoted numeric constants in all notations.
var numerals = []string{
	"0", "1", "007", "2147483647", "2147483648", "9223372036854775807", "9223372036854775808", ".5", "5.", "0.50", "1e3", "1E3", "1e+3", "1e-3", ".5e1", "5.e1", "1e400", "1e-400", "1e308", "1e-324", "5e-324",
	"6.62607015e-34", "1.7976931348623157e308", "0.1234567890123456789012345678901234567890123", "123456789012345678901234567890.5", "1e-10", "1e37", "3.14159265358979323846", "100000000000000000000",
	"1e22", "1e23", "0.1", "0.3", "1e0", "00.10", "99999999999999999999999999999999999999", "1e15", "1.0e-7",
}

// operators are binary operators.
var operators = []string{"+", "-", "*", "/", "%", "^", "||", "=", "<>", "<", "<=", ">", ">=", "&", "|", "#", "<<", ">>", "like", "ilike", "~", "~*", "!~", "is distinct from", "is not distinct from", "+", "-", "*", "/"}

// untestedFunctions are functions that Values does not call. The result of some depends on more than their
// arguments, and PostgreSQL lacks others.
var untestedFunctions = []string{"version", "json_build_object", "like", "ilike", "like_escape", "similar_to_escape", "element", "item", "step", "cbrt", "gcd", "lcm", "substr", "right", "repeat", "random", "gen_random_uuid", "uuid_generate_v4", "timezone", "clock_timestamp",
	"sinh", "cosh", "tanh", "asinh", "acosh", "atanh", "width_bucket",
	"crypt", "digest", "gen_random_bytes", "gen_salt", "hmac", "to_tsvector", "to_tsquery", "plainto_tsquery", "phraseto_tsquery", "websearch_to_tsquery",
	"json_to_tsvector", "jsonb_to_tsvector"}

// A call is a function with the kinds of its arguments.
type call struct {
	name string
	args []value.Kind
}

var testedCalls = func() (list []call) {
	for _, name := range function.Names() {
		if slices.Contains(untestedFunctions, name) || strings.HasPrefix(name, "pg_") || strings.Contains(name, " ") {
			continue // those of pg_ are about the server, and statements cannot call those with a blank
		}
		for _, f := range function.Scalars(name) {
			if slices.ContainsFunc(f.Args, func(k value.Kind) bool { return k.BitString() || k == value.TSVector || k == value.TSQuery }) {
				continue // edgeTypes has no such values
			}
			list = append(list, call{name, f.Args})
			if f.More {
				list = append(list, call{name, append(slices.Clone(f.Args), f.Args[len(f.Args)-1])})
			}
		}
	}
	return list
}()

// typesOfKind has the types that an argument of a kind may have.
var typesOfKind = map[value.Kind][]string{
	value.Int2: {"smallint"}, value.Int4: {"int", "smallint"}, value.Int8: {"bigint", "int"}, value.Numeric: {"numeric", "int", "bigint"}, value.Float8: {"float8", "real", "numeric", "int"},
	value.Text: {"text", "text", "varchar(4)", "char(4)"}, value.Bool: {"bool"}, value.Bytea: {"bytea"}, value.Date: {"date"}, value.Timestamp: {"timestamp", "date"}, value.TimestampTZ: {"timestamptz", "timestamp"}, value.Interval: {"interval"}, value.UUID: {"uuid"},
	value.JSON: {"json"}, value.JSONB: {"jsonb"}, value.Inet: {"inet", "cidr"}, value.CIDR: {"cidr"},
}

// functionWords has the keywords and formats that functions accept as text.
var functionWords = map[string][]string{
	"date_part":  {"year", "month", "day", "hour", "minute", "second", "epoch", "dow", "isodow", "doy", "week", "isoyear", "quarter", "century", "decade", "millennium", "microseconds", "milliseconds", "julian", "timezone", "nothing"},
	"date_trunc": {"year", "month", "day", "hour", "minute", "second", "week", "quarter", "century", "decade", "millennium", "microseconds", "milliseconds", "nothing"},
	"encode":     {"hex", "base64", "escape", "nothing"},
	"decode":     {"hex", "base64", "escape"},
	"to_char":    {"YYYY-MM-DD", "HH24:MI:SS.US", "999.99", "S999", "Day Mon", "DDD WW IW Q", "0000", "9.9EEEE", "999PR", "RN", "HH12 PM", "Y,YYY", "BC", "TH"},
}

// valueStatement generates a SELECT of one expression without a table.
func valueStatement(r *rand.Rand) string {
	form, args := valueExpression(r)
	if r.IntN(3) == 0 { // as columns, so that the plan does not fold the expression
		names := make([]string, len(args))
		for i := range args {
			names[i] = string(rune('a' + i))
		}
		if len(args) == 0 {
			return "select " + form
		}
		return "select " + substitute(form, names) + " from (values (" + strings.Join(args, ", ") + ")) v(" + strings.Join(names, ", ") + ")"
	}
	return "select " + substitute(form, args)
}

// valueExpression generates an expression with an @ for each of its constant arguments.
func valueExpression(r *rand.Rand) (form string, args []string) {
	switch r.IntN(10) {
	case 0:
		args, form = append(args, pick(r, numerals)), pick(r, []string{"@", "-@", "@::float8", "@::numeric", "@::text", "@::real", "@::int", "-@::bigint", "@ + 1", "@ = @", "@::numeric(10,3)"})
		for strings.Count(form, "@") > len(args) {
			args = append(args, pick(r, numerals))
		}
	case 1, 2, 3: // casts
		args, form = append(args, anyConstant(r)), "@::"+pick(r, edgeTypes).typ
		if r.IntN(2) == 0 {
			form += "::" + pick(r, edgeTypes).typ
		}
	case 4, 5, 6: // operators, half of them between equal types
		x, y := pick(r, edgeTypes[:len(edgeTypes)-1]).typ, pick(r, edgeTypes[:len(edgeTypes)-1]).typ // without oid, which is a plain number in PhantomDB
		if r.IntN(2) == 0 {
			y = x
		}
		args, form = append(args, edgeConstant(r, x), edgeConstant(r, y)), "@ "+pick(r, operators)+" @"
		if r.IntN(10) == 0 {
			args[r.IntN(2)] = anyConstant(r)
		}
	default:
		c := pick(r, testedCalls)
		for i, k := range c.args {
			if list := functionWords[c.name]; list != nil && k == value.Text && (i == 0) == strings.HasPrefix(c.name, "date") && r.IntN(10) > 0 {
				args = append(args, quoteText(pick(r, list)))
			} else {
				args = append(args, constantOfKind(r, k))
			}
		}
		form = c.name + "(" + strings.TrimSuffix(strings.Repeat("@, ", len(args)), ", ") + ")"
	}
	return form, args
}

// quoteText returns a string literal.
func quoteText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// edgeConstant returns the SQL of a random edge case of a type with its cast, or rarely of a null.
func edgeConstant(r *rand.Rand, typ string) string {
	i := slices.IndexFunc(edgeTypes, func(e edgeType) bool { return e.typ == typ })
	if r.IntN(15) == 0 {
		return "null::" + typ
	}
	return quoteText(pick(r, edgeTypes[i].texts)) + "::" + typ
}

// anyConstant returns a constant of any type, sometimes without a cast.
func anyConstant(r *rand.Rand) string {
	switch r.IntN(12) {
	case 0:
		return pick(r, []string{"", "", "- ", "-"}) + pick(r, numerals)
	case 1:
		return quoteText(pick(r, pick(r, edgeTypes).texts))
	}
	return edgeConstant(r, pick(r, edgeTypes).typ)
}

// constantOfKind returns a constant that usually has the kind k.
func constantOfKind(r *rand.Rand, k value.Kind) string {
	if list := typesOfKind[k]; list != nil && r.IntN(25) > 0 {
		if k.Number() && r.IntN(10) == 0 {
			return pick(r, numerals)
		}
		return edgeConstant(r, pick(r, list))
	}
	return anyConstant(r)
}

// substitute replaces each @ of a template by an argument. Arguments may contain a @.
func substitute(form string, args []string) string {
	parts := strings.Split(form, "@")
	for i, a := range args {
		parts[i] += a
	}
	return strings.Join(parts, "")
}

// Values generates expressions of constants and reports all that PhantomDB and PostgreSQL answer differently, except for
// known differences: see the package comment. It returns the counts of the others.
func Values(t testing.TB, seed uint64, statements int, ask Ask, run Run) (c Counts) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 2))
	list := make([]string, statements)
	for i := range list {
		list[i] = valueStatement(r)
	}
	for i, want := range ask(list) {
		rows, err := run(list[i])
		code := ""
		if err != nil {
			code = string(codeOf(err))
		}
		switch {
		case code == "" && want.Error == "" && slices.Equal(corpus.FormatCopy(rows), want.Rows):
			c.Rows++
		case isDocumentedDifference(list[i]), want.Error == canceled:
			c.Open++
		case code == string(sqlstate.FeatureNotSupported), code == string(sqlstate.DatetimeOutOfRange) && want.Error == "":
			c.Refused++ // also overflows that PostgreSQL 15 does not notice, such as the age of infinity
		case (code == "") != (want.Error == "") && (strings.Contains(list[i], "::oid") || arrayToDate.MatchString(list[i])),
			slices.Contains(typeErrors, code) != slices.Contains(typeErrors, want.Error) && mappedTypes.MatchString(list[i]):
			c.Open++
		case code != "" && want.Error != "" && (slices.Contains(typeErrors, code) || slices.Contains(typeErrors, want.Error)):
			c.Errors++
		case code != want.Error:
			t.Errorf("%s\nis       %q %v\nexpected %q %s", list[i], corpus.FormatCopy(rows), err, want.Rows, want.Error)
		case code != "":
			c.Errors++
		default:
			t.Errorf("%s\nis       %q\nexpected %q", list[i], corpus.FormatCopy(rows), want.Rows)
		}
	}
	return c
}

// typeErrors are the errors of types and literals. Either side may report another one of them first.
var typeErrors = []string{
	string(sqlstate.UndefinedFunction), string(sqlstate.DatatypeMismatch), string(sqlstate.CannotCoerce), string(sqlstate.InvalidText), string(sqlstate.InvalidDatetime), string(sqlstate.AmbiguousFunction), string(sqlstate.DatetimeOutOfRange),
}

// isDocumentedDifference reports whether the answer may differ as documented: the reference PostgreSQL's collation has no
// upper case for letters outside ASCII.
func isDocumentedDifference(sql string) bool {
	foreign := strings.ContainsFunc(sql, func(c rune) bool { return c >= utf8.RuneSelf })
	return foreign && foldsCase.MatchString(sql)
}

var (
	// mappedTypes finds types that PhantomDB represents as numbers or text. It therefore accepts more values and
	// supports fewer functions.
	mappedTypes = regexp.MustCompile(`::(oid|bytea|int\[\]|text\[\])|array_|to_char.*interval`)
	// arrayToDate finds an array that PostgreSQL parses as a date.
	arrayToDate = regexp.MustCompile(`\{[^']*'::(date|timestamp)`)
	foldsCase   = regexp.MustCompile(`upper|lower|initcap|ilike|~\*`)
)
