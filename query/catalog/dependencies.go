package catalog

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Dependencies are copies of the types that a table uses, and of the functions that its constraints, indexes and generated columns call.
// With them, the table's definition suffices to check a row and compute its generated columns, as in a load or a
// restore. Each is listed after its own dependencies.
type Dependencies struct {
	Types     []*Type     `json:",omitempty"`
	Functions []*Function `json:",omitempty"`
}

// HasType reports whether a type is among the dependencies, which may be nil.
func (d *Dependencies) HasType(t *Type) bool {
	return d != nil && slices.ContainsFunc(d.Types, func(o *Type) bool { return o.Number == t.Number })
}

// HasFunction reports whether a function is among the dependencies, which may be nil.
func (d *Dependencies) HasFunction(f *Function) bool {
	return d != nil && slices.ContainsFunc(d.Functions, func(o *Function) bool { return o.Number == f.Number })
}

// Scope returns a schema with only the dependencies of a table, in which its constraints, indexes and generated columns are bound.
func (t *Table) Scope() *Schema {
	s := new(Schema)
	if d := t.Dependencies; d != nil {
		for _, of := range d.Types {
			s.addType(of)
		}
		for _, f := range d.Functions {
			s.addFunction(f)
		}
	}
	return s
}

// A PartKind is a kind of the parts of a table that have SQL.
type PartKind byte

// The kinds.
const (
	DefaultPart PartKind = iota
	GeneratedPart
	CheckPart
	IndexPart
	TriggerPart
	ViewPart
	PartitionKeyPart
	PolicyPart
	BodyPart // with RETURN or BEGIN ATOMIC
)

// A Part is a part of a definition that has SQL. Its name is that of a column, a parameter, a constraint, an index, a trigger, a
// policy, the view or the function.
type Part struct {
	Kind PartKind
	Name string
}

// rewritePart parses the SQL of a part as statements, and calls change for each. It returns the deparsed trees if change reports true for
// one, and sql otherwise or on an error. As a method it would make each importer load the parser's types.
func rewritePart(p Part, sql string, change func(statement *pgquery.Node) bool) string {
	text, isExpression := sql, p.Kind != ViewPart && p.Kind != BodyPart
	if isExpression {
		text = "select " + sql
	}
	list, err := parse.Parse(text)
	if sql == "" || err != nil {
		return sql
	}
	changed, statements := false, make([]*pgquery.Node, len(list))
	for i, s := range list {
		statements[i] = s.Stmt
		changed = change(s.Stmt) || changed
	}
	switch {
	case !changed:
		return sql
	case isExpression:
		text, err = parse.Expression(statements[0].GetSelectStmt().TargetList[0].GetResTarget().Val)
	default:
		text, err = storedsql.Statements(statements)
	}
	if err != nil {
		return sql
	}
	return text
}

// PartsThatUse returns the parts of a table whose SQL has dependencies that pass a test.
func (s *Schema) PartsThatUse(t *Table, test func(*Dependencies) bool) (list []Part) {
	t.eachSQL(func(p Part, sql *string) {
		c := collector{schema: s}
		if c.addSQL(p, *sql); test(&c.Dependencies) && !slices.Contains(list, p) {
			list = append(list, p)
		}
	})
	return list
}

// DependenciesOf returns the dependencies of a table, nil if it has none.
func (s *Schema) DependenciesOf(t *Table) *Dependencies {
	if len(s.Types)+len(s.Functions) == 0 {
		return nil
	}
	c := collector{schema: s}
	c.addTable(t)
	if len(c.Types)+len(c.Functions) == 0 {
		return nil
	}
	return &c.Dependencies
}

// DomainDependencies returns the types and functions that a domain's base type, default and checks use, or the fields of a
// composite type. An enum has none.
func (s *Schema) DomainDependencies(t *Type) *Dependencies {
	c := collector{schema: s, seen: map[any]bool{t: true}}
	c.addDefinition(t)
	return &c.Dependencies
}

// A collector finds dependencies by a depth-first search.
type collector struct {
	Dependencies
	schema *Schema
	seen   map[any]bool
	// allCalls adds the functions of defaults, policies and other SQL that a session evaluates.
	allCalls bool
}

// addTable adds the types of a table's columns, and the dependencies of its SQL.
func (c *collector) addTable(t *Table) {
	for _, column := range t.Columns {
		if !column.Dropped() {
			c.addValueType(column.Type)
			c.addType(c.schema.Types[column.Domain])
		}
	}
	t.eachSQL(func(p Part, sql *string) { c.addSQL(p, *sql) })
}

// markSeen marks an object as visited, and reports whether it is the first visit.
func (c *collector) markSeen(object any) bool {
	if c.seen == nil {
		c.seen = map[any]bool{}
	}
	seen := c.seen[object]
	c.seen[object] = true
	return !seen
}

// addValueType adds the domain of a type, and the enum or composite type of it or of its elements, if it has them.
func (c *collector) addValueType(v value.Type) {
	c.addType(c.schema.EnumOf(v))
	c.addType(c.schema.DomainOf(v))
}

// addType adds a type once, after its own dependencies. It ignores nil.
func (c *collector) addType(t *Type) {
	if t != nil && c.markSeen(t) {
		c.addDefinition(t)
		c.Types = append(c.Types, t)
	}
}

// addDefinition adds the dependencies of a composite type's fields, or of a domain's base type, default and checks, but not t itself.
func (c *collector) addDefinition(t *Type) {
	if t.Composite != nil {
		for _, f := range t.Composite.Fields {
			c.addValueType(f.Type)
			c.addType(c.schema.Types[f.Domain])
		}
	}
	d := t.Domain
	if d == nil {
		return
	}
	c.addValueType(d.Base)
	t.eachSQL(func(p Part, sql *string) { c.addSQL(p, *sql) })
}

// addFunction adds a function once, after the types of its signature and the dependencies of its defaults and its body.
func (c *collector) addFunction(f *Function) {
	if !c.markSeen(f) {
		return
	}
	c.addValueType(f.Result)
	for _, a := range slices.Concat(f.Args, f.Outputs, f.States) {
		c.addValueType(a.Type)
	}
	f.eachSQL(func(p Part, sql *string) {
		if p.Kind != BodyPart {
			p.Kind = CheckPart // it runs where the call does
		}
		c.addSQL(p, *sql)
	})
	if f.Extension == "" && f.Form == "" && f.Options.StandardBody() == nil {
		c.addBody(f)
	}
	c.Functions = append(c.Functions, f)
}

// addBody adds what the names and the operators in the body of a function can mean.
func (c *collector) addBody(f *Function) {
	if f.Language != "sql" {
		c.addWords(f.Body, f.InlinePath())
	} else if list, err := parse.Parse(f.Body); err == nil {
		for _, s := range list {
			c.addNames(s.Stmt, true, f.InlinePath())
		}
	}
	var candidates []*Function
	for _, o := range c.schema.Functions {
		if isChosenByType(o) && mayApply(strings.ToLower(f.Body), o.Name) {
			candidates = append(candidates, o)
		}
	}
	slices.SortFunc(candidates, func(a, b *Function) int { return cmp.Compare(a.Number, b.Number) })
	isCreated := func(a Argument) bool { return a.Type.Definition != "" }
	for _, o := range candidates {
		if !slices.ContainsFunc(o.Args, isCreated) || slices.ContainsFunc(c.Types, o.HasType) {
			c.addFunction(o)
		}
	}
}

// impliedOperators has the words of the syntax that applies an operator without its symbol.
var impliedOperators = map[string][]string{
	"=": {"in", "case", "nullif", "distinct", "using", "natural"}, "<>": {"in", "!="}, "<": {"between"}, "<=": {"between", "<"}, ">": {"between"}, ">=": {"between", ">"},
	"~~": {"like"}, "!~~": {"like"}, "~~*": {"like"}, "!~~*": {"like"}, "~": {"similar"}, "!~": {"similar"},
}

// mayApply reports whether a body in lower case may use a routine with a name.
func mayApply(body, name string) bool {
	return strings.Contains(body, name) || slices.ContainsFunc(impliedOperators[name], func(word string) bool { return strings.Contains(body, word) })
}

// isChosenByType reports whether the name of a routine is also that of built-in ones. A body that has no value of its types does not depend on it.
func isChosenByType(f *Function) bool {
	return !f.Form.IsCallable() || (f.Extension != "" && len(f.Args) > 0 && f.Args[0].Type.Kind.Info().Category == typeinfo.String && f.Args[0].Type.Definition != "")
}

// addWords adds the functions that a PL/pgSQL body calls, and the types of its casts and declarations.
func (c *collector) addWords(body string, path []string) {
	for _, r := range plpgsql.References(body) {
		namespaces := path
		if r.Namespace != "" {
			namespaces = []string{r.Namespace}
		}
		for _, in := range namespaces {
			if r.IsType {
				c.addType(c.schema.FindType(in, r.Name))
				continue
			}
			for _, f := range c.schema.FunctionsNamed(in, r.Name) {
				if !isChosenByType(f) {
					c.addFunction(f)
				}
			}
		}
	}
}

// refreshDependencies stores the tables again whose functions can call a new function in their bodies.
func (s *Schema) refreshDependencies(tx *txn.Tx, f *Function) (next *Schema, err error) {
	next = s
	mayCall := func(o *Function) bool { return o.Options.StandardBody() == nil && storedsql.Mentions(o.Body, f.Name) }
	isOfBuiltIn := f.Form == routine.Operator || function.Scalars(f.Name) != nil || storedsql.IsOfExtension(f.Name)
	isOverload := func(o *Function) bool { return o.Name == f.Name || isOfBuiltIn }
	for t := range s.AllTables() {
		d := t.Dependencies
		if err != nil || d == nil || d.HasFunction(f) || !slices.ContainsFunc(d.Functions, mayCall) {
			continue
		}
		storesResults := t.Computes() || slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Generated != "" })
		if !(storesResults && slices.ContainsFunc(d.Functions, isOverload)) && s.DependenciesOf(t).HasFunction(f) { // an overload must not change them
			next, err = next.Alter(tx, t, t.Copy())
		}
	}
	return next, err
}

// addSQL adds the types that the SQL of a part names, and if it can run without a session also the functions.
func (c *collector) addSQL(p Part, sql string) {
	if sql == "" {
		return
	}
	rewritePart(p, sql, func(n *pgquery.Node) bool {
		c.addNames(n, c.allCalls || slices.Contains([]PartKind{CheckPart, IndexPart, GeneratedPart, PartitionKeyPart, BodyPart}, p.Kind), nil)
		return false
	})
}

// addNames adds the types in a tree, and if calls is set the functions: for a call without a pin all overloads. Stored SQL names both with
// their namespaces. In the body of a function a name without one is looked up in a path.
func (c *collector) addNames(n *pgquery.Node, calls bool, path []string) {
	each := func(namespace, name string, add func(namespace, name string)) {
		if namespace != "" {
			add(namespace, name)
			return
		}
		for _, in := range path {
			add(in, name)
		}
	}
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		if t, ok := n.(*pgquery.TypeName); ok {
			namespace, name := parse.QualifiedName(t.Names)
			each(namespace, name, func(namespace, name string) { c.addType(c.schema.FindType(namespace, name)) })
		}
		if literal := storedsql.TypeLiteral(n); literal != nil {
			c.addType(c.schema.Types[QualifiedName(SplitRelationLiteral(literal.Sval))])
		}
		if r, ok := storedsql.ReferenceOf(n); ok && calls {
			each(r.Namespace, r.Name, func(namespace, name string) {
				for _, f := range c.schema.FunctionsNamed(namespace, name) {
					if r.Pin == f.Number || (r.Pin == 0 && (r.Namespace != "" || !isChosenByType(f))) {
						c.addFunction(f)
					}
				}
			})
		}
		return true
	})
}
