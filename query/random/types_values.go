package random

import (
	"fmt"
	"strings"
)

// A sampleType is a type with a few values, some of which are equal to one another or to values of the other types in its family.
type sampleType struct {
	name   string
	values []string
	// collation is the COLLATE clause of its column.
	collation string
	// domain says that there are no arrays of the type, and keyless that no index can have it.
	domain, keyless bool
}

// A family has types that can be compared with each other, and templates of expressions on one of their values.
type family struct {
	types       []*sampleType
	expressions []string
}

// outputs are templates that convert a value of any type to text or JSON.
var outputs = []string{
	"concat(@, '|')", "to_jsonb(@)", "@::text", "row(@)::text", "'|'::text || @", "@ || '|'::varchar", "json_build_object('v', @)::text",
	"(select jsonb_agg(u) from (select @ as v) u)", "concat_ws('|', variadic array[@])", "format('%L', @)", "raised(@)",
}

var (
	shortStrings = []string{"a", "a ", "ab", "ab ", "", " a", "É", "é"}
	wholeNumbers = []string{"0", "1", "2", "5"}
)

var stringFamily = family{
	types: []*sampleType{
		{name: "text", values: shortStrings}, {name: "varchar", values: shortStrings}, {name: "varchar(3)", values: shortStrings},
		{name: "bpchar", values: shortStrings}, {name: "char(3)", values: shortStrings}, {name: "char(5)", values: shortStrings},
		{name: "text", values: shortStrings, collation: `collate "C"`}, {name: "char(3)", values: shortStrings, collation: `collate "C"`},
		{name: "code", values: shortStrings, domain: true}, {name: "word", values: shortStrings, domain: true},
	},
	expressions: []string{
		"length(@)", "octet_length(@)", "@ || '|'", "upper(@)", "lower(@)", "initcap(@ || 'x')", "@ like 'a_'", "@ like 'a__'", "@ ilike 'é%'", "@ ~ 'a $'", "@ ~* '^é'",
		`@ ~ '^\w'`, `regexp_replace(@, '[[:alpha:]]', '*', 'g')`, `@ similar to 'a_*'`, "format('%s|%L', @, @)", "quote_literal(@)", "@::bytea", "@::char(2)", "@::varchar(2)",
		"shout(@)", "(select string_agg(upper(part), '|') from unnest(array[@]) part)",
	},
}

// clockFamily has the texts of times that depend on the transaction.
var clockFamily = family{
	types: []*sampleType{{name: "text", values: []string{"now", "today", "tomorrow", "yesterday 10:00"}}, {name: "char(9)", values: []string{"now", "today"}}},
	expressions: []string{
		"@::timestamptz = now()", "@::timestamp = localtimestamp", "@::date - current_date", "(array[@]::text[]::timestamptz[])[1] = now()",
		"to_time(@) = now()", "(json_populate_record(null::event, json_build_object('at', @))).at = now()", "('(' || @ || ')')::event = row(now())::event",
	},
}

// operatorFamily has a domain whose operators ignore case, and its base type.
var operatorFamily = family{types: []*sampleType{mailType, mailType, mailType, {name: "text", values: mailType.values}}}

var mailType = &sampleType{name: "mail", values: []string{"a", "A", "b", "B"}, domain: true}

var families = []*family{
	&stringFamily, &stringFamily, &stringFamily, &stringFamily, &clockFamily, &operatorFamily, &operatorFamily,
	{types: []*sampleType{
		{name: "smallint", values: wholeNumbers}, {name: "int", values: wholeNumbers}, {name: "bigint", values: wholeNumbers},
		{name: "numeric", values: []string{"0", "1", "1.0", "2.50"}}, {name: "numeric(4,1)", values: []string{"0", "1", "2.5"}},
		{name: "real", values: []string{"0", "1", "2.5"}}, {name: "float8", values: []string{"0", "1", "2.5", "0.1234567890123456"}}, {name: "digit", values: []string{"0", "1", "2"}, domain: true},
	}, expressions: []string{"@ + 1", "-@", "abs(@)", "@::digit", "as_digit(@::int)", "to_flag(@)"}},
	{types: []*sampleType{
		{name: "date", values: []string{"2000-01-01", "2000-01-02", "infinity"}},
		{name: "timestamp", values: []string{"2000-01-01", "2000-01-01 10:00:00.5"}}, {name: "timestamp(0)", values: []string{"2000-01-01", "2000-01-01 10:00"}},
		{name: "timestamptz", values: []string{"2000-01-01", "2000-01-01 10:00:00.5+00"}},
	}, expressions: []string{"@ + interval '1 day'", "@::date"}},
	{types: []*sampleType{{name: "time", values: []string{"00:00", "10:00:00.5"}}}},
	{types: []*sampleType{{name: "interval", values: []string{"1 month", "30 days", "10:00"}, keyless: true}}, expressions: outputs},
	{types: []*sampleType{{name: "bool", values: []string{"true", "false"}}}, expressions: []string{"to_flag(@)"}},
	{types: []*sampleType{{name: "bytea", values: []string{"", `\x00`, "a "}}}, expressions: []string{"@ || @", "@ || 'a'", "@ || 'a'::text", "'a'::char(2) || @"}},
	{types: []*sampleType{{name: "uuid", values: []string{"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "00000000-0000-0000-0000-000000000000"}}}},
	{types: []*sampleType{{name: "jsonb", values: []string{"1", "1.0", `{"a": "b "}`}}}, expressions: []string{"to_flag(@)"}},
	{types: []*sampleType{{name: "inet", values: []string{"10.0.0.0/8", "10.0.0.1"}}, {name: "cidr", values: []string{"10.0.0.0/8", "::/0"}}}},
	{types: []*sampleType{{name: "bit(2)", values: []string{"01", "10"}}, {name: "varbit", values: []string{"01", "10"}}}},
	{types: []*sampleType{{name: "tsvector", values: []string{"a b", "a:1"}}}},
	{types: []*sampleType{{name: "timetz", values: []string{"10:00+01", "09:00+00", "24:00-03:30"}}}},
	{types: []*sampleType{{name: "macaddr", values: []string{"08:00:2b:01:02:03", "ffff.ffff.ffff"}}}},
	{types: []*sampleType{{name: "money", values: []string{"0", "-1000.5"}}}, expressions: []string{"@ * 2", "@::numeric"}},
	{types: []*sampleType{{name: "oid", values: []string{"0", "4294967295"}}}},
	{types: []*sampleType{{name: "name", values: shortStrings}}, expressions: []string{"upper(@)", "@ ilike 'é'"}},
	{types: []*sampleType{{name: "mood", values: []string{"sad", "ok"}}}},
	{types: []*sampleType{{name: "pair", values: []string{"(1,a)", `(1,"a ")`, "(2,)"}, keyless: true}}, expressions: []string{"(@).c", "concat((@).c, '|')"}},
}

// typeDefinitions create what the samples need.
var typeDefinitions = []string{
	"create domain code as char(4)", // of another length than varchar(3), which PostgreSQL would convert without padding
	`create domain word as text collate "C" check (length(value) < 9)`, "create domain digit as int check (value < 5)",
	"create type mood as enum ('sad', 'ok')", "create type pair as (n int, c char(3))", "create type event as (at timestamptz)",
	"create function shout(s text) returns text language plpgsql as $$ begin return upper(s); end $$",
	"create function as_digit(d digit) returns int language plpgsql as 'begin return 1; end'",
	"create function to_time(s text) returns timestamptz language plpgsql as $$ begin return s; end $$",
	"create function to_flag(v anyelement) returns bool language plpgsql as $$ declare b bool; begin b := v; return b; end $$",
	"create function same(v anyelement) returns anyelement language plpgsql as $$ begin return v; end $$",
	"create function raised(v anyelement) returns text language plpgsql as $$ begin raise '%', v; exception when others then return sqlerrm; end $$",
	"create domain mail as text",
	"create function mail_eq(a mail, b mail) returns bool language sql immutable as 'select lower(a) = lower(b)'",
	"create function mail_ne(a mail, b mail) returns bool language plpgsql immutable as 'begin return lower(a) <> lower(b); end'",
	"create function mail_ge(a mail, b mail) returns bool language sql immutable as 'select lower(a) >= lower(b)'",
	"create operator = (leftarg = mail, rightarg = mail, function = mail_eq)",
	"create operator <> (leftarg = mail, rightarg = mail, function = mail_ne)",
	"create operator >= (leftarg = mail, rightarg = mail, function = mail_ge)",
}

// definitions returns the table of a type, with a row for each value and one for null, and two functions that return their argument.
func (t *sampleType) definitions(table string) []string {
	list := t.name + "[]"
	if t.domain {
		list = "int"
	}
	script := []string{
		fmt.Sprintf("create table %s (id int primary key, v %s %s, list %s)", table, t.name, t.collation, list),
		fmt.Sprintf("create function %s_sql(v %s) returns %[2]s language sql immutable as 'select v'", table, t.name),
		fmt.Sprintf("create function %s_pl(v %s) returns %[2]s language plpgsql as $$ declare w %[2]s := v; begin return w; end $$", table, t.name),
	}
	if !t.keyless {
		script = append(script, fmt.Sprintf("create index on %s (v)", table))
	}
	rows := []string{fmt.Sprintf("(%d, null, null)", len(t.values))}
	for i, v := range t.values {
		array := quoteText(arrayText(v, t.values[(i+2)%len(t.values)]))
		if t.domain {
			array = "null"
		}
		rows = append(rows, fmt.Sprintf("(%d, %s, %s)", i, quoteText(v), array))
	}
	return append(script, "insert into "+table+" values "+strings.Join(rows, ", "))
}

// arrayText returns the text form of an array.
func arrayText(elements ...string) string {
	quoted := make([]string, len(elements))
	for i, e := range elements {
		quoted[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(e) + `"`
	}
	return "{" + strings.Join(quoted, ",") + "}"
}
