package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// A parameter is an argument of a statement in the extended protocol.
type parameter struct {
	typ    string // empty: the server infers it
	text   string
	binary bool
}

// A typedStatement is a statement about values of one family of types, while it is generated and afterwards.
type typedStatement struct {
	*rand.Rand
	family *family
	tables map[*sampleType]string

	sql     string
	changes bool
	params  []parameter
	// from and where join one row of a table for each operand that is a column.
	from, where []string
}

var comparisons = []string{"=", "=", "=", "<>", "<", ">=", "is distinct from"}

// generate sets the SQL of the statement.
func (g *typedStatement) generate() {
	t := g.anyType()
	switch table, n := g.tables[t], g.IntN(20); {
	case g.family == &clockFamily, n < 4 && g.family.expressions != nil:
		g.selects(strings.ReplaceAll(pick(g.Rand, g.family.expressions), "@", g.operand(t, 2)))
	case n < 7:
		g.selects(strings.ReplaceAll(pick(g.Rand, append([]string{"@", "@", "@", "pg_typeof(@)::text"}, outputs...)), "@", g.operand(t, 2)))
	case n < 8 && !t.domain:
		g.selects(strings.ReplaceAll(pick(g.Rand, []string{"@", "jsonb_build_object('list', @)", "@::text[]", "(select count(distinct e) from unnest(@) e)"}), "@", g.array(t)))
	case n < 11:
		g.selects(g.condition(g.operand(t, 2), t))
	case n < 14, n >= 16 && g.family == &operatorFamily: // which can use the index; PostgreSQL has no full join by a created operator
		g.from, g.where = append(g.from, table+" t"), append(g.where, "")
		g.where[0] = g.condition("t.v", t)
		g.selects("t.id")
	case n < 15:
		g.changes = true
		g.sql = "delete from " + table + " t where " + g.condition("t.v", t) + " returning t.id, t.v"
		if len(g.from) > 0 {
			g.sql = strings.Replace(g.sql, " t where ", " t using "+strings.Join(g.from, ", ")+" where "+strings.Join(g.where, " and ")+" and ", 1)
		}
	case n < 16:
		g.changes = true
		g.selects("100, " + g.operand(g.anyType(), 1))
		g.sql = "with added as (insert into " + table + " (id, v) " + g.sql + " returning v) select v, (select count(*) from " + table + " t where t.v = added.v) from added"
	default:
		g.combines(t, g.anyType())
	}
}

// selects makes the statement a query of a select list.
func (g *typedStatement) selects(list string) {
	if g.sql = "select " + list; len(g.from) > 0 {
		g.sql += " from " + strings.Join(g.from, ", ") + " where " + strings.Join(g.where, " and ")
	}
}

// combines makes the statement one that joins, groups or sorts the values of two tables. None shows which of equal values stands for a group.
func (g *typedStatement) combines(a, b *sampleType) {
	both := "(select id, v from A union all select id + 10, v from B) u"
	g.selects(strings.NewReplacer("A", g.tables[a], "B", g.tables[b]).Replace(pick(g.Rand, []string{
		"(select count(*) from (select v from A union select v from B) u)", "(select count(*) from (select v from A intersect select v from B) u)",
		"(select count(*) from (select v from A except all select v from B) u)", "(select count(distinct v) from " + both + ")",
		"array(select count(*) from " + both + " group by v order by min(id))", "array(select concat(v, '|') from " + both + " order by v, id)",
		"array(select rank() over (order by v) from " + both + " order by id)", "array(select count(*) over (partition by v) from " + both + " order by id)",
		"(select count(*) from A a join B b on a.v = b.v)", "array(select concat(v, '|') from A a full join B b using (v) order by a.id, b.id)",
		"(select count(*) from A where v in (select v from B))", "(select count(*) from A a, B b where row(a.v)::text <> '' and (a.v, 1) <= (b.v, 1))",
		"array(select distinct on (v) id from " + both + " order by v, id)",
	})))
}

func (g *typedStatement) anyType() *sampleType { return pick(g.Rand, g.family.types) }

// condition returns a comparison of x, which has type t, with other values.
func (g *typedStatement) condition(x string, t *sampleType) string {
	other := g.anyType()
	switch n := g.IntN(12); {
	case n >= 10:
		forms := []string{"%s = any(array[%s, %s])", "%s <> all(array[%s, %s])", "%s between %s and %s", "case %s when %s then true when %s then false end"}
		return fmt.Sprintf(pick(g.Rand, forms), x, g.operand(other, 1), g.operandOrUntyped(other))
	case n < 4:
		return x + " " + pick(g.Rand, comparisons) + " " + g.operandOrUntyped(other)
	case n < 6 || other.domain:
		return fmt.Sprintf("%s %s (%s, %s)", x, pick(g.Rand, []string{"in", "not in"}), g.operandOrUntyped(other), g.operandOrUntyped(other))
	case n < 7 && !t.domain && t.name != "pair":
		return x + pick(g.Rand, []string{" = any(", " <> all("}) + g.untyped(arrayText(pick(g.Rand, t.values), pick(g.Rand, t.values))) + ")"
	case n < 8 && !t.domain:
		return fmt.Sprintf(pick(g.Rand, []string{"array_position(%[2]s, %[1]s) = 1", "array[%s::%[3]s] <@ %[2]s", "array[%s::%[3]s] <= %[2]s"}), x, g.array(t), t.name)
	}
	return x + pick(g.Rand, []string{" = any(", " <> all(", " < any("}) + g.array(other) + ")"
}

// parameter adds a parameter, and returns the reference to it.
func (g *typedStatement) parameter(p parameter) string {
	g.params = append(g.params, p)
	return fmt.Sprintf("$%d", len(g.params))
}

// untyped returns a literal or a parameter whose type follows from its place.
func (g *typedStatement) untyped(text string) string {
	if g.IntN(2) == 0 {
		return g.parameter(parameter{text: text})
	}
	return quoteText(text)
}

func (g *typedStatement) operandOrUntyped(t *sampleType) string {
	if g.IntN(3) == 0 && t.name != "pair" {
		return g.untyped(pick(g.Rand, t.values))
	}
	return g.operand(t, 1)
}

// column returns a column in a random row of the table of a type.
func (g *typedStatement) column(t *sampleType, name string) string {
	alias := fmt.Sprintf("c%d", len(g.from))
	g.from, g.where = append(g.from, g.tables[t]+" "+alias), append(g.where, fmt.Sprintf("%s.id = %d", alias, g.IntN(len(t.values)+1)))
	return alias + "." + name
}

// operand returns a value of a type in a random position. Below it are up to depth more.
func (g *typedStatement) operand(t *sampleType, depth int) string {
	v := pick(g.Rand, t.values)
	if depth == 0 || g.IntN(3) == 0 {
		switch g.IntN(5) {
		case 0:
			return "(" + quoteText(v) + "::" + t.name + ")"
		case 1, 2:
			return g.parameter(parameter{typ: t.name, text: v, binary: g.IntN(2) == 0})
		}
		return g.column(t, "v")
	}
	forms := []string{
		"(case when true then @ else # end)", "(case when false then # else @ end)", "coalesce(@, #)", "greatest(@, #)", "nullif(@, #)", "(select @)",
		"(select x from (values (1, @), (2, #)) v(n, x) where n = 1)", "(select lag(@, 0) over ())", "(select x from (select 1, @ union all select 2, #) u(n, x) where n = 1)",
		g.tables[t] + "_sql(@::" + t.name + ")", g.tables[t] + "_pl(@::" + t.name + ")", "(row(?)).f1", "same(@)",
	}
	if !t.domain {
		forms = append(forms, "(array[@, #])[1]", "(%)[1]", "(select e from unnest(%) with ordinality u(e, n) where n = 2)")
	}
	if g.family == &stringFamily {
		forms = append(forms, `(@ collate "C")`, "(select max(x) from (select @) m(x))", "@::"+g.anyType().name)
	}
	if t.domain { // here, a polymorphic function takes the base type of a domain, and a row does not have it
		forms = slices.DeleteFunc(forms, func(f string) bool {
			return f == "same(@)" || strings.Contains(f, "lag(") || strings.HasPrefix(f, "(row")
		})
	}
	var b strings.Builder
	for _, c := range pick(g.Rand, forms) {
		switch c {
		case '@':
			b.WriteString(g.operand(t, depth-1))
		case '#':
			b.WriteString(g.operandOrUntyped(g.anyType()))
		case '?': // PostgreSQL loses the collation of a computed field
			b.WriteString(g.operand(t, 0))
		case '%':
			b.WriteString(g.array(t))
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}

// array returns an array of a type in a random position.
func (g *typedStatement) array(t *sampleType) string {
	text := arrayText(pick(g.Rand, t.values), pick(g.Rand, t.values))
	switch g.IntN(7) {
	case 0:
		return "(" + quoteText(text) + "::" + t.name + "[])"
	case 1, 2:
		return g.parameter(parameter{typ: t.name + "[]", text: text, binary: g.IntN(2) == 0})
	case 3:
		return "array(select v from " + g.tables[t] + " where id < 2 order by id)"
	case 4:
		return "(array[" + g.operand(t, 0) + ", " + g.operand(t, 0) + "])"
	case 5:
		return "array_append(" + g.column(t, "list") + ", " + g.operand(t, 0) + ")"
	}
	return g.column(t, "list")
}

func (g *typedStatement) String() string {
	var b strings.Builder
	b.WriteString(g.sql)
	for i, p := range g.params {
		fmt.Fprintf(&b, "\n  $%d %s = %q", i+1, p.typ, p.text)
		if p.binary {
			b.WriteString(" in binary")
		}
	}
	return b.String()
}
