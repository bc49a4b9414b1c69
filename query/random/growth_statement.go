package random

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// A subqueryGenerator composes the statements of Growth from independent choices: the compared columns, the rows of the subquery, its
// kind, the expression around it, and its place in a statement. The statement reads or changes the table o, and the subquery reads s.
type subqueryGenerator struct{ *rand.Rand }

func (g *subqueryGenerator) oneOf(list ...string) string { return list[g.IntN(len(list))] }

// sharding returns the SHARD BY clauses of o and s.
func (g *subqueryGenerator) sharding() (clauses [2]string) {
	for i := range clauses {
		clauses[i] = g.oneOf("", "", " shard by range", " shard by hash (id)")
	}
	return clauses
}

// subqueryTables returns the statements that create the tables with a number of rows. A value of a column in selectiveColumns has the same few
// rows at each size, so the size of a join on it is linear. About half of the rows of o have a match in s.
func subqueryTables(rows int, sharding [2]string) (script []string) {
	for i, name := range []string{"o", "s"} {
		script = append(script,
			"drop table if exists "+name+" cascade",
			"create table "+name+" (id int primary key, indexed int not null, plain int not null, nullable int, wide bigint not null, label text, "+
				"part int not null, sparse int, v int not null)"+sharding[i],
			fmt.Sprintf("insert into %s select n, n / 3, n / 2, nullif(n, n / 50 * 50), n, 'l' || nullif(n, n / 70 * 70), n %% 3, nullif(n %% 40, 7), n %% 97 "+
				"from (select g * %d as n from generate_series(1, %d) g) g", name, i+1, rows),
			"create index on "+name+" (indexed, part)")
	}
	return append(script, "analyze")
}

// The columns of o and s that can be compared, as pairs. Only the first of a row needs to be selective.
var (
	selectiveColumns = [][2]string{
		{"o.id", "s.id"}, {"o.indexed", "s.indexed"}, {"o.plain", "s.plain"}, {"o.nullable", "s.nullable"}, {"o.label", "s.label"},
		{"o.nullable", "s.id"}, {"o.id", "s.nullable"}, {"o.id", "s.wide"}, {"o.wide", "s.plain"}, {"o.plain + 1", "s.plain"}, {"o.label", "lower(s.label)"},
	}
	furtherColumns = append([][2]string{{"o.part", "s.part"}, {"o.part", "s.part"}, {"o.sparse", "s.sparse"}, {"1", "s.part"}, {"o.part", "1 + 0"}}, selectiveColumns...)
)

// columns returns one to three expressions of o, and those of s that they are compared with.
func (g *subqueryGenerator) columns() (outer, inner []string) {
	pairs := selectiveColumns
	for range 1 + g.IntN(3) {
		pair := pairs[g.IntN(len(pairs))]
		outer, inner, pairs = append(outer, pair[0]), append(inner, pair[1]), furtherColumns
	}
	return outer, inner
}

// from returns the FROM and WHERE clauses of a subquery, to which conditions can be added.
func (g *subqueryGenerator) from() string {
	return " from " + g.oneOf("s", "s", "s", "s join o p on "+g.oneOf("p.id = s.plain", "p.id = s.plain + 1", "p.plain * 2 = s.id", "p.id between s.plain and s.plain + 1 and p.id >= s.part"),
		"(select * from s union all select * from s where v = 1) s") +
		" where " + g.oneOf("true", "s.v < 60", "s.nullable > 0 and s.label > ''")
}

// rows returns a query for some expressions of s. correlation is added to its WHERE clause.
func (g *subqueryGenerator) rows(columns []string, correlation string) string {
	list := strings.Join(columns, ", ")
	body := list + g.from() + correlation
	return g.oneOf("select "+body, "select "+body, "select distinct "+body, "select "+body+" group by "+list+" having count(*) > 0",
		"select "+body+" order by s.id limit 100000", "select "+body+" union select "+list+g.from())
}

// predicate returns a condition on o with a subquery.
func (g *subqueryGenerator) predicate() string {
	outer, inner := g.columns()
	row, equalities := "("+strings.Join(outer, ", ")+")", ""
	for i := range outer {
		equalities += " and " + inner[i] + " = " + outer[i]
	}
	switch g.IntN(10) {
	case 0, 1, 2, 3:
		return row + g.oneOf(" in (", " not in (") + g.rows(inner, "") + ")"
	case 4:
		return row + g.oneOf(" in (", " not in (") + g.rows(inner, g.oneOf(" and s.indexed = o.indexed", " and s.id = o.id", " and s.plain = o.plain")) + ")"
	case 5:
		return row + g.oneOf(" = ", " <> ", " < ", " >= ") + g.oneOf("any (", "all (") + g.rows(inner, "") + ")"
	case 6:
		return g.oneOf("", "not ") + "exists (select" + g.from() + equalities + ")"
	case 7:
		return "o.v > (select " + g.oneOf("count(*)", "max(s.v)", "sum(s.v)") + g.from() + g.oneOf(equalities, equalities, "") + ")"
	case 8:
		return row + g.oneOf(" = ", " > ") + "(select " + strings.Join(inner, ", ") + g.from() + g.oneOf("", " and s.indexed = o.indexed") + " order by s.id limit 1)"
	}
	return outer[0] + g.oneOf(" = any", " <> all") + " (array(" + g.rows(inner[:1], "") + "))"
}

// failingKeyQueries returns queries whose subquery is correlated by an equality that can fail, behind a guard or another key.
func (g *subqueryGenerator) failingKeyQueries() (list []string) {
	for _, form := range []string{
		"select o.id from o where o.v = 3 or exists (select from s where %s)",
		"select o.id, coalesce(nullif(o.part, 1), (select max(s.id) from s where %s)) from o",
		"select o.id, (select count(*) from s where s.part = o.part and %s) from o",
		"select o.id, q.id from o left join s q on q.id = o.id and (o.v = 3 or exists (select from s where %s))",
	} {
		list = append(list, fmt.Sprintf(form, g.oneOf("s.id + 1 = o.id", "s.id * 2 = o.id", "s.plain * 2 = o.plain + 1")))
	}
	return list
}

// statement returns a query or a change that returns rows.
func (g *subqueryGenerator) statement() string {
	condition := fmt.Sprintf(g.oneOf("%s", "%s", "%s", "not (%s)", "o.v < 80 and %s", "o.id = 8 and %s",
		"o.v = 3 or %s", "(%s) is not false", "case when o.part > 0 then %s end"), g.predicate())
	return fmt.Sprintf(g.oneOf(
		"select o.id from o where %s",
		"select o.id from o where %s",
		"select o.id, %s from o",
		"select o.id, count(*) from o group by o.id having %s",
		"select o.id, q.id from o left join s q on q.id = o.id and (%s)",
		"update o set v = v + 1 where %s returning o.id",
		"update o set v = case when %s then 1 else 2 end where o.v < 10 returning o.id, o.v",
		"delete from o where %s returning o.id",
	), condition)
}
