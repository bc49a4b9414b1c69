package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A cached plan that reads no table follows changes of the types that it names.
func TestPlansFollowRowTypes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		const ofTable, ofType = `select json_populate_record(null::t, '{"a": 1}')`, `select json_populate_record(null::c, '{"a": 1}')`
		play(t, s, []step{
			{"create table t (a int)", nil},
			{ofTable, []string{"(1)"}},
			{"alter table t add b int", nil},
			{ofTable, []string{"(1,)"}},
			{"create type c as (a int)", nil},
			{ofType, []string{"(1)"}},
			{"drop type c", nil},
			{"create type c as (b int, a int)", nil},
			{ofType, []string{"(,1)"}},
		})
	})
}

// Records whose fields differ are refused where their bytes, or the type of just one of them, would give a wrong answer.
func TestDissimilarRecords(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		for _, sql := range []string{
			"select row('a'::char(3)) union select row('a'::char(5))",
			"select greatest(row(2), row(1::bigint))",
			"select array_position(array[row(1)], row(1::bigint))",
			"select to_json(lag(row(1), 1, row(2, 3)) over ())",
			"select to_json(x) from (select row(1) x) a full join (select s x from (select 2 k) s) b using (x)",
		} {
			play(t, s, []step{{sql, []string{"!0A000"}}})
		}
	})
}

// The text of a nested record, and the definition of its type, can double with each level.
func TestNestedRecordsAreLimited(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		nest := func(n int, before, inside, after string) string {
			return strings.Repeat(before, n) + inside + strings.Repeat(after, n)
		}
		play(t, s, []step{
			{"select length(" + nest(10, "row(", "1", ")") + "::text)", []string{"1043"}},
			{"select num_nulls(" + nest(30, "row(", "1", ")") + ")", []string{"!54000"}},
			{"select num_nulls(" + nest(10, "row(array[", `repeat('"', 100)`, "])") + ")", []string{"!54000"}},
			{"select 1 from " + nest(18, "(select row(x, x) x from ", "(select 1 x) s", ") s") + " where false", []string{"!54000"}},
			{"select 1 from " + nest(18, "(select s x, s y from ", "(select 1 x) s", ") s") + " where false", []string{"!54000"}},
		})
		play(t, s, []step{{"create type c0 as (a int)", nil}})
		for i := range 30 {
			play(t, s, []step{{fmt.Sprintf("create type c%d as (a c%d)", i+1, i), nil}})
		}
		play(t, s, []step{
			{"select num_nulls(json_populate_record(null::c30, '" + nest(31, `{"a":`, "1", "}") + "'))", []string{"!54000"}},
		})
		wide := func(name, of string) string {
			fields := make([]string, 100)
			for i := range fields {
				fields[i] = fmt.Sprintf("f%d %s", i, of)
			}
			return fmt.Sprintf("create type %s as (%s)", name, strings.Join(fields, ", "))
		}
		play(t, s, []step{{wide("w1", "c30"), nil}, {wide("w2", "w1"), []string{"!54000"}}})
	})
}
