package differential_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// columnNames has the names of columns and parameters by the class of their type. They are few, so that they meet: in a parent and
// a child, in a subquery, in a function. A change of a type or a name stays within the class.
var columnNames = map[string][]string{
	"int": {"id", "k", "n", "m"}, "text": {"tag", "body", "note"}, "time": {"due", "seen"}, "bool": {"ok", "paid"},
	"json": {"doc"}, "array": {"words"}, "bytes": {"bin"},
}

// classes is weighted by repetition.
var classes = []string{"int", "int", "int", "text", "text", "text", "time", "bool", "json", "array", "bytes"}

// classOf returns the class of a column, such as "x.tag" or its alias "tag_2".
func classOf(column string) string {
	name, _, _ := strings.Cut(column[strings.IndexByte(column, '.')+1:], "_")
	return classes[slices.IndexFunc(classes, func(class string) bool { return slices.Contains(columnNames[class], name) })]
}

// A scope has what a part of a statement can refer to.
type scope struct {
	relation string
	from     string   // the relation as FROM has it, with aliases and joins
	columns  []string // of from
	outer    []string // the parameters, and the columns of the queries around
	// isPlain excludes subqueries and whatever depends on the session, as in an index.
	isPlain bool
	depth   int // of the expression
	// callsBefore is the number of the function whose body this is, or 0. It only calls older ones, so that none recurses.
	callsBefore int
}

// A mixer generates the statements of a session one by one, from mixedGrammar and the objects that exist. It tends to stay with a
// relation, a column and a function, so that commands meet each other's effects.
type mixer struct {
	generator
	scope
	session                                  *lockstep
	lastRelation, column, lastFunction, home string
	// largeIn is how many constants there are for each large one, 0 if none is large.
	largeIn int
	// isStuck says that the statement needs an object that does not exist.
	isStuck bool
}

func newMixer(seed uint64, l *lockstep) *mixer {
	m := &mixer{generator: generator{Rand: rand.New(rand.NewPCG(seed, 1))}, session: l}
	m.largeIn = []int{0, 12, 3}[m.IntN(3)]
	m.rules = map[string]func(string) string{
		"this":       func(string) string { return m.from },
		"me":         func(string) string { return m.names("role")[0] },
		"column":     func(string) string { return m.chooseColumn(m.columns) },
		"any column": func(string) string { return m.oneOf(m.columns, "id") },
		"writable":   func(string) string { return m.chooseColumn(m.names("writable " + m.relation)) },
		"same":       func(string) string { return m.column },
		"other name": func(string) string { return m.pick(columnNames[classOf(m.column)]) },
		"new column": m.newColumn,
		"type":       func(string) string { return m.expand("{" + classOf(m.column) + " type}") },
		"constant":   func(string) string { return m.constant(classOf(m.column)) },
		"value":      func(string) string { return m.expression(classOf(m.column)) },
		"rows":       m.rows,
		"bounds":     func(string) string { return m.expand("{bounds " + m.oneOf(m.names("bounds "+m.relation), "h N") + "}") },
		"latest":     func(string) string { return strconv.Itoa(m.unique) },
		"home":       m.chooseHome,
		"same home":  func(string) string { return m.home },
		"subquery": func(template string) string {
			return m.expand("{" + m.pick([]string{"relation", "relation", "joined", "renamed"}) + ": " + template + "}")
		},
		"body":          func(result string) string { return fmt.Sprintf(m.pick(bodyForms), m.expand(result)) },
		"joined":        m.joined,
		"renamed":       m.renamed,
		"function body": m.functionBody,
		"call":          m.call,
		"function":      func(string) string { return m.chooseFunction(m.mostlyOwned("function", "owned function")) },
		"large":         func(string) string { return m.expand("{2100|2100|3000|3000|9000|9000|40000|270000}") },
		"new table":     func(template string) string { return m.within(scope{columns: []string{"id"}}, template) },
		"without columns": func(template string) string {
			return m.within(scope{isPlain: true}, template)
		},
		"immutable": func(template string) string {
			in := m.scope
			in.isPlain = true
			return m.within(in, template)
		},
	}
	for _, kind := range []string{"relation", "table", "partitioned", "plain", "unattached", "view", "materialized"} {
		m.rules[kind] = func(template string) string { return m.onRelation(m.names(kind), template) }
		m.rules["own "+kind] = func(template string) string { return m.onRelation(m.mostlyOwned(kind, "owned"), template) }
	}
	for _, kind := range []string{"child", "parent"} {
		m.rules[kind] = func(template string) string { return m.onRelation(m.names(kind+" "+m.relation), template) }
	}
	for _, kind := range []string{"constraint", "index", "trigger", "policy"} {
		m.rules["its "+kind] = func(string) string { return m.oneOf(m.names(kind+" "+m.relation), "") }
	}
	for class := range columnNames {
		m.rules[class] = func(string) string { return m.expression(class) }
		m.rules[class+" column"] = func(string) string { return m.chooseColumn(ofClass(m.columns, class)) }
	}
	for name, alternatives := range mixedGrammar {
		m.rules[name] = func(string) string { return m.expand(m.pick(alternatives)) }
	}
	return m
}

// run generates a statement and runs it. It gives up if the objects for it do not exist.
func (m *mixer) run(template string) {
	for range 5 {
		m.scope, m.isStuck, m.column = scope{}, false, ""
		if sql := strings.Join(strings.Fields(m.expand(template)), " "); !m.isStuck {
			m.session.run(sql)
			m.fillNewTable(sql)
			return
		}
	}
}

// fillNewTable inserts rows if a statement has created a table. Most faults of DDL need some.
func (m *mixer) fillNewTable(sql string) {
	name := fmt.Sprint("t", m.unique)
	if strings.HasPrefix(sql, "create table") && slices.Contains(m.names("stored"), name) {
		m.scope, m.isStuck = scope{}, false
		if insert := m.onRelation([]string{name}, "insert into {this} {rows} on conflict do nothing"); !m.isStuck {
			m.session.run(insert)
		}
	}
}

func (m *mixer) names(kind string) []string { return m.session.catalog()[kind] }

// mostlyOwned returns the names of a kind, usually without those that the role does not own.
func (m *mixer) mostlyOwned(kind, owned string) []string {
	own := slices.DeleteFunc(slices.Clone(m.names(kind)), func(name string) bool { return !slices.Contains(m.names(owned), name) })
	if len(own) == 0 || m.IntN(4) == 0 {
		return m.names(kind)
	}
	return own
}

// oneOf picks a name. Without any the statement is stuck, and goes on with the stand-in.
func (m *mixer) oneOf(names []string, standIn string) string {
	if len(names) == 0 {
		m.isStuck = true
		return standIn
	}
	return m.pick(names)
}

// preferring is oneOf, but picks the last choice two times in three.
func (m *mixer) preferring(last string, names []string, standIn string) string {
	if slices.Contains(names, last) && m.IntN(3) > 0 {
		return last
	}
	return m.oneOf(names, standIn)
}

func (m *mixer) chooseColumn(columns []string) string {
	m.column = m.preferring(m.column, columns, "id")
	return m.column
}

func (m *mixer) chooseFunction(names []string) string {
	m.lastFunction = m.preferring(m.lastFunction, names, "")
	return m.lastFunction
}

// chooseHome returns a schema in which the role may create objects.
func (m *mixer) chooseHome(string) string {
	m.home = m.names("role")[0]
	if m.home != "ann" && m.home != "bob" {
		m.home = m.expand("{ann|bob}")
	}
	return m.home
}

func ofClass(columns []string, class string) []string {
	return slices.DeleteFunc(slices.Clone(columns), func(c string) bool { return classOf(c) != class })
}

// within expands a template in another scope.
func (m *mixer) within(in scope, template string) string {
	outside := m.scope
	m.scope = in
	defer func() { m.scope = outside }()
	return m.expand(template)
}

// enter returns the scope of one of some relations, inside of the present scope.
func (m *mixer) enter(relations []string) scope {
	in := m.scope
	if in.relation == "" {
		m.lastRelation = m.preferring(m.lastRelation, relations, "")
		in.relation = m.lastRelation
	} else {
		others := slices.DeleteFunc(slices.Clone(relations), func(name string) bool { return name == m.relation && m.IntN(4) > 0 })
		in.relation = m.oneOf(others, "")
	}
	in.from, in.columns, in.outer = in.relation, slices.Clone(m.names("column "+in.relation)), slices.Concat(m.outer, m.columns)
	return in
}

func (m *mixer) onRelation(relations []string, template string) string {
	return m.within(m.enter(relations), template)
}

// joined expands a template for a join of two relations.
func (m *mixer) joined(template string) string {
	in, right := m.enter(m.names("relation")), m.oneOf(m.names("relation"), "")
	left := in.columns
	in.columns = nil
	for _, c := range left {
		in.columns = append(in.columns, "x."+c)
	}
	for _, c := range m.names("column " + right) {
		in.columns = append(in.columns, "y."+c)
	}
	key := m.oneOf(left, "id")
	condition := fmt.Sprintf("on x.%s = y.%s", key, m.oneOf(ofClass(m.names("column "+right), classOf(key)), "id"))
	if slices.Contains(in.columns, "y."+key) && m.IntN(2) == 0 {
		condition = "using (" + key + ")"
	}
	in.from = m.expand(in.relation + " x {|left|left|right|full} join {|||only} " + right + " y " + condition)
	return m.within(in, template)
}

// renamed expands a template for a relation with aliases for its first columns.
func (m *mixer) renamed(template string) string {
	in := m.enter(m.names("relation"))
	aliases := in.columns[:min(len(in.columns), 1+m.IntN(3))]
	for i := range aliases {
		aliases[i] += "_2"
	}
	m.isStuck = m.isStuck || len(aliases) == 0
	in.from += " r (" + strings.Join(aliases, ", ") + ")"
	return m.within(in, template)
}

// newColumn adds a column to the scope. A template gives its class.
func (m *mixer) newColumn(class string) string {
	var unused []string
	for range 8 {
		candidates := columnNames[class]
		if candidates == nil {
			candidates = columnNames[m.pick(classes)]
		}
		if name := m.pick(candidates); !slices.Contains(m.columns, name) {
			unused = append(unused, name)
		}
	}
	m.column = m.oneOf(unused, "id")
	m.columns = append(m.columns, m.column)
	return m.column
}

// constant returns a value that a column of the class accepts.
func (m *mixer) constant(class string) string {
	if m.largeIn > 0 && m.IntN(m.largeIn) == 0 && mixedGrammar["large "+class] != nil {
		return m.expand("{large " + class + "}")
	}
	return m.expand("{" + class + " constant}")
}

// expression returns a typed expression, and keeps the chosen column.
func (m *mixer) expression(class string) string {
	defer func(column string) { m.column = column }(m.column)
	in := m.scope
	in.depth++
	isLeaf := m.depth > 2 || (m.depth > 0 && m.IntN(3) > 0)
	switch columns := ofClass(slices.Concat(m.columns, m.columns, m.outer), class); {
	case isLeaf && len(columns) > 0 && m.IntN(4) > 0:
		return m.pick(columns)
	case isLeaf || mixedGrammar[class+" operation"] == nil:
		return m.expand("cast(" + m.constant(class) + " as {" + class + " type})")
	case !m.isPlain && !m.isStuck && m.IntN(3) == 0:
		if sql := m.within(in, "{"+class+" lookup}"); !m.isStuck {
			return sql
		}
		m.isStuck = false
	}
	return m.within(in, "{"+class+" operation}")
}

// rows returns the columns and the VALUES of an INSERT.
func (m *mixer) rows(string) string {
	columns := slices.DeleteFunc(slices.Clone(m.names("writable "+m.relation)), func(c string) bool { return c != "id" && m.IntN(6) == 0 })
	m.isStuck = m.isStuck || len(columns) == 0
	rows := make([]string, 1+m.IntN(3))
	for i := range rows {
		values := make([]string, len(columns))
		for j, c := range columns {
			switch parameters := ofClass(m.outer, classOf(c)); {
			case len(parameters) > 0 && m.IntN(2) == 0:
				values[j] = m.pick(parameters)
			case m.IntN(16) == 0:
				values[j] = "null"
			default:
				values[j] = m.constant(classOf(c))
			}
		}
		rows[i] = "(" + strings.Join(values, ", ") + ")"
	}
	return "(" + strings.Join(columns, ", ") + ") values " + strings.Join(rows, ", ")
}

// functionBody expands the definition of a new function, after its name. All functions take an integer and a string. The part of
// a name before the number says what the function returns.
func (m *mixer) functionBody(kindAndTemplate string) string {
	kind, template, _ := strings.Cut(kindAndTemplate, " ")
	m.unique++
	m.lastFunction = fmt.Sprint(kind, "_", m.unique)
	name, in := m.lastFunction, scope{outer: []string{m.pick(columnNames["int"]), m.pick(columnNames["text"])}, callsBefore: m.unique}
	defer func() { m.lastFunction = name }()
	return fmt.Sprintf("public.%s(%s int, %s text) %s", name, in.outer[0], in.outer[1], m.within(in, template))
}

// call returns a call of a function of a kind.
func (m *mixer) call(kind string) string {
	names := slices.DeleteFunc(slices.Clone(m.names("function "+kind)), func(name string) bool {
		number, _ := strconv.Atoi(name[strings.IndexByte(name, '_')+1:])
		return m.callsBefore > 0 && number >= m.callsBefore
	})
	in := m.scope
	in.depth = 3
	name := m.chooseFunction(names)
	m.lastFunction = "" // the next call is of any function
	return name + m.within(in, "(({int})::int, {text})")
}
