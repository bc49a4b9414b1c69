package plan

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Rel is a relational operator.
type Rel interface {
	// Outputs returns the output columns, in order.
	Outputs() []ID
	// Inputs returns the input operators, without subqueries in expressions.
	Inputs() []Rel
	// explainLine describes the operator without its inputs.
	explainLine() string
}

// A Scan reads a table.
type Scan struct {
	Table *catalog.Table
	// Columns has the ID of each table column, by position. It is 0 for columns that no operator needs.
	Columns []ID
	// Given is how many of the first primary key columns a Lookup above supplies for each read. 0 means that the
	// scan reads all rows.
	Given int
	// Search finds the rows that can pass the filter above in inverted indexes; nil: the scan reads all rows. It also reads all rows
	// of a bucket in which the search finds more than about MaxFound.
	Search   *TokenSearch
	MaxFound int
}

// A Filter returns the rows for which a condition is true.
type Filter struct {
	Input Rel
	Cond  *Expr
}

// A Computed is a column with its expression.
type Computed struct {
	ID   ID
	Expr *Expr
}

// A Project computes columns for each row.
type Project struct {
	Input   Rel
	Columns []Computed
}

// A JoinKind is the type of a join.
type JoinKind byte

// The kinds of joins.
const (
	Inner JoinKind = iota
	Left           // left outer join
	Full           // full outer join
	Semi           // each left row with a match, once
	Anti           // each left row without a match
)

func (k JoinKind) String() string {
	return [...]string{"inner", "left", "full", "semi", "anti"}[k]
}

// A Join combines rows of two inputs by a condition. If Lateral is set, the right side refers to columns of the
// left side, and is evaluated for each row of it.
type Join struct {
	Kind        JoinKind
	Left, Right Rel
	On          *Expr // nil for a cross join
	Lateral     bool
	// way is the method that the search for the join order has assumed. alternatives are those that were compared, the
	// chosen one first.
	way          JoinMethod
	alternatives []Alternative
}

// An Aggregation is an output column that an aggregate function computes.
type Aggregation struct {
	ID       ID
	Func     *function.Aggregate
	Args     []*Expr
	Distinct bool
	Filter   *Expr // the FILTER clause, or nil
	Order    []Key // the ORDER BY clause, if the result depends on the order
}

// Type returns the type of the column.
func (a *Aggregation) Type() value.Type {
	if a.Func.Result == value.Null || a.Func.Name == "min" || a.Func.Name == "max" {
		return a.Args[0].Type
	}
	return value.Type{Kind: a.Func.Result}
}

// An Aggregate returns a row for each group of rows with equal values in the Group columns. Nulls are equal.
type Aggregate struct {
	Input Rel
	Group []ID
	Aggs  []Aggregation
	// One says that there is one group of all rows, even if the input is empty.
	One bool
}

// A Key is a sort key.
type Key struct {
	Expr  *Expr
	Desc  bool
	First bool // nulls first
}

// A Sort sorts rows.
type Sort struct {
	Input Rel
	Keys  []Key
}

// A Limit skips the first Offset rows and returns the next Count rows. Nil means no offset and all rows.
type Limit struct {
	Input         Rel
	Count, Offset *Expr
}

// A SetKind is the type of a set operation.
type SetKind byte

// The set operations. All of them keep duplicates (ALL).
const (
	Union SetKind = iota
	Intersect
	Except
)

func (k SetKind) String() string { return [...]string{"union", "intersect", "except"}[k] }

// A Set combines the rows of two inputs with the same number of columns.
type Set struct {
	Kind        SetKind
	Left, Right Rel
	Columns     []ID
}

// Values returns constant rows.
type Values struct {
	Columns []ID
	Rows    [][]*Expr
	// Types are the column types. They are needed if there are no rows.
	Types []value.Type
}

// Outputs implements Rel.
func (r *Scan) Outputs() (list []ID) {
	for _, id := range r.Columns {
		if id != 0 {
			list = append(list, id)
		}
	}
	return list
}

// Outputs implements Rel.
func (r *Filter) Outputs() []ID { return r.Input.Outputs() }

// Outputs implements Rel.
func (r *Project) Outputs() []ID {
	list := make([]ID, len(r.Columns))
	for i := range r.Columns {
		list[i] = r.Columns[i].ID
	}
	return list
}

// Outputs implements Rel.
func (r *Join) Outputs() []ID {
	left := r.Left.Outputs()
	if r.Kind == Semi || r.Kind == Anti {
		return left
	}
	return append(left[:len(left):len(left)], r.Right.Outputs()...)
}

// Outputs implements Rel.
func (r *Aggregate) Outputs() []ID {
	list := r.Group[:len(r.Group):len(r.Group)]
	for i := range r.Aggs {
		list = append(list, r.Aggs[i].ID)
	}
	return list
}

// Outputs implements Rel.
func (r *Sort) Outputs() []ID { return r.Input.Outputs() }

// Outputs implements Rel.
func (r *Limit) Outputs() []ID { return r.Input.Outputs() }

// Outputs implements Rel.
func (r *Set) Outputs() []ID { return r.Columns }

// Outputs implements Rel.
func (r *Values) Outputs() []ID { return r.Columns }

// Inputs implements Rel.
func (r *Scan) Inputs() []Rel { return nil }

// Inputs implements Rel.
func (r *Filter) Inputs() []Rel { return []Rel{r.Input} }

// Inputs implements Rel.
func (r *Project) Inputs() []Rel { return []Rel{r.Input} }

// Inputs implements Rel.
func (r *Join) Inputs() []Rel { return []Rel{r.Left, r.Right} }

// Inputs implements Rel.
func (r *Aggregate) Inputs() []Rel { return []Rel{r.Input} }

// Inputs implements Rel.
func (r *Sort) Inputs() []Rel { return []Rel{r.Input} }

// Inputs implements Rel.
func (r *Limit) Inputs() []Rel { return []Rel{r.Input} }

// Inputs implements Rel.
func (r *Set) Inputs() []Rel { return []Rel{r.Left, r.Right} }

// Inputs implements Rel.
func (r *Values) Inputs() []Rel { return nil }

func (r *Scan) explainLine() string {
	if r.Given > 0 {
		return r.lookupLine()
	}
	if r.Search != nil {
		return r.searchLine()
	}
	if r.Table.Index != 0 {
		return fmt.Sprintf("scan index %s %s", r.Table.Name, formatIDs(r.Columns))
	}
	return fmt.Sprintf("scan %s %s", r.Table.Name, formatIDs(r.Columns))
}

func (r *Filter) explainLine() string { return fmt.Sprintf("filter %v", r.Cond) }

func (r *Project) explainLine() string {
	list := make([]string, len(r.Columns))
	for i, c := range r.Columns {
		list[i] = fmt.Sprintf("@%d=%v", c.ID, c.Expr)
	}
	return "project " + strings.Join(list, ", ")
}

func (r *Join) explainLine() string {
	text := r.Kind.String() + " join"
	if r.Lateral {
		text += " lateral"
	}
	if r.On != nil {
		text += " on " + r.On.String()
	}
	return text
}

func (r *Aggregate) explainLine() string {
	text := "aggregate"
	if len(r.Group) > 0 {
		text += " by " + formatIDs(r.Group)
	}
	for i := range r.Aggs {
		a := &r.Aggs[i]
		args := make([]string, len(a.Args))
		for i, e := range a.Args {
			args[i] = e.String()
		}
		text += fmt.Sprintf(" @%d=%s(%s%s)", a.ID, a.Func.Name, map[bool]string{true: "distinct "}[a.Distinct], strings.Join(args, ", "))
		if a.Filter != nil {
			text += fmt.Sprintf(" where %v", a.Filter)
		}
	}
	return text
}

func (r *Sort) explainLine() string { return "sort " + formatKeys(r.Keys) }

func (r *Limit) explainLine() string {
	text := "limit"
	if r.Count != nil {
		text += " " + r.Count.String()
	}
	if r.Offset != nil {
		text += " behind " + r.Offset.String()
	}
	return text
}

func (r *Set) explainLine() string { return fmt.Sprintf("%v all %s", r.Kind, formatIDs(r.Columns)) }

func (r *Values) explainLine() string {
	return fmt.Sprintf("values %s, %d rows", formatIDs(r.Columns), len(r.Rows))
}

// formatIDs formats columns for EXPLAIN.
func formatIDs(list []ID) string {
	text := make([]string, len(list))
	for i, id := range list {
		text[i] = fmt.Sprintf("@%d", id)
		if id == 0 {
			text[i] = "-"
		}
	}
	return "(" + strings.Join(text, " ") + ")"
}

// formatKeys formats sort keys for EXPLAIN.
func formatKeys(list []Key) string {
	text := make([]string, len(list))
	for i, k := range list {
		text[i] = k.Expr.String()
		if k.Desc {
			text[i] += " desc"
		}
		if k.First != k.Desc {
			text[i] += map[bool]string{true: " nulls first", false: " nulls last"}[k.First]
		}
	}
	return strings.Join(text, ", ")
}

// Tree describes an operator tree, one operator a line. Subqueries are below the operator that contains them.
func Tree(r Rel) string { return Explain(r, func(Rel) string { return "" }) }

// Line describes an operator without its inputs.
func Line(r Rel) string { return r.explainLine() }

// Explain is like Tree with a note after each operator.
func Explain(r Rel, note func(Rel) string) string {
	var b strings.Builder
	writeTree(&b, r, "", note)
	return b.String()
}

// writeTree writes an operator and its inputs as indented lines, including the plans of subqueries.
func writeTree(b *strings.Builder, r Rel, indent string, note func(Rel) string) {
	b.WriteString(indent + r.explainLine() + note(r) + "\n")
	for _, in := range r.Inputs() {
		writeTree(b, in, indent+"  ", note)
	}
	eachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Sub != nil {
				b.WriteString(indent + "  subquery of " + e.String() + "\n")
				writeTree(b, e.Sub, indent+"    ", note)
			}
			return true
		})
	})
}

// eachExpr calls visit for the expressions of an operator.
func eachExpr(r Rel, visit func(*Expr)) {
	some := func(e *Expr) {
		if e != nil {
			visit(e)
		}
	}
	switch r := r.(type) {
	case *Filter:
		visit(r.Cond)
	case *Project:
		for i := range r.Columns {
			visit(r.Columns[i].Expr)
		}
	case *Join:
		some(r.On)
	case *Lookup:
		some(r.On)
	case *Aggregate:
		for i := range r.Aggs {
			a := &r.Aggs[i]
			for _, e := range a.Args {
				visit(e)
			}
			some(a.Filter)
			for j := range a.Order {
				visit(a.Order[j].Expr)
			}
		}
	case *Window:
		r.eachExpr(visit)
	case *ProjectSet:
		for i := range r.Runs {
			for _, e := range r.Runs[i].Exprs() {
				visit(e)
			}
		}
	case *Sort:
		for i := range r.Keys {
			visit(r.Keys[i].Expr)
		}
	case *Limit:
		some(r.Count)
		some(r.Offset)
	case *Values:
		for _, row := range r.Rows {
			for _, e := range row {
				visit(e)
			}
		}
	}
}

// Map returns an operator tree with fn applied to all expressions. fn has to handle subqueries itself.
func Map(r Rel, fn func(*Expr) *Expr) Rel {
	return rebuild(r, func(in Rel) Rel { return Map(in, fn) }, fn)
}

// rebuild returns an operator with rel applied to its inputs and fn to its expressions.
func rebuild(r Rel, rel func(Rel) Rel, fn func(*Expr) *Expr) Rel {
	one := func(e *Expr) *Expr {
		if e == nil {
			return nil
		}
		return fn(e)
	}
	switch r := r.(type) {
	case *Scan:
		if r.Search != nil {
			c := *r
			c.Search = r.Search.rebuild(fn)
			return &c
		}
	case *Filter:
		return &Filter{rel(r.Input), fn(r.Cond)}
	case *Project:
		c := &Project{Input: rel(r.Input), Columns: make([]Computed, len(r.Columns))}
		for i, col := range r.Columns {
			c.Columns[i] = Computed{col.ID, fn(col.Expr)}
		}
		return c
	case *Join:
		c := *r
		c.Left, c.Right, c.On = rel(r.Left), rel(r.Right), one(r.On)
		return &c
	case *Lookup:
		c := *r
		c.Left, c.Right, c.On, c.Keys = rel(r.Left), rel(r.Right), one(r.On), mapExprs(r.Keys, fn)
		return &c
	case *Aggregate:
		return &Aggregate{rel(r.Input), r.Group, mapAggs(r.Aggs, fn), r.One}
	case *Partial:
		c := *r
		c.Input, c.Aggs = rel(r.Input), mapAggs(r.Aggs, fn)
		return &c
	case *Final:
		c := *r
		c.Input, c.Aggs = rel(r.Input), mapAggs(r.Aggs, fn)
		return &c
	case *BloomBuild:
		c := *r
		c.Input, c.Keys = rel(r.Input), mapExprs(r.Keys, fn)
		return &c
	case *BloomProbe:
		c := *r
		c.Input, c.Keys = rel(r.Input), mapExprs(r.Keys, fn)
		return &c
	case *Window:
		return r.rebuild(rel(r.Input), fn)
	case *ProjectSet:
		return r.rebuild(rel(r.Input), fn)
	case *Sort:
		return &Sort{rel(r.Input), mapKeys(r.Keys, fn)}
	case *Limit:
		return &Limit{rel(r.Input), one(r.Count), one(r.Offset)}
	case *Set:
		c := *r
		c.Left, c.Right = rel(r.Left), rel(r.Right)
		return &c
	case *Recursive:
		return r.rebuild(rel)
	case *Values:
		c := &Values{Columns: r.Columns, Rows: make([][]*Expr, len(r.Rows)), Types: r.Types}
		for i := range r.Rows {
			c.Rows[i] = mapExprs(r.Rows[i], fn)
		}
		return c
	}
	return r
}

// mapSubqueries returns an expression with rel applied to its subqueries.
func mapSubqueries(e *Expr, rel func(Rel) Rel) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Sub == nil {
			return e
		}
		c := *e
		c.Sub, c.Args = rel(e.Sub), mapExprs(e.Args, func(a *Expr) *Expr { return mapSubqueries(a, rel) })
		return &c
	})
}

func mapExprs(list []*Expr, fn func(*Expr) *Expr) []*Expr {
	out := make([]*Expr, len(list))
	for i, e := range list {
		out[i] = fn(e)
	}
	return out
}

func mapAggs(list []Aggregation, fn func(*Expr) *Expr) []Aggregation {
	out := make([]Aggregation, len(list))
	for i, a := range list {
		a.Args, a.Order = mapExprs(a.Args, fn), mapKeys(a.Order, fn)
		if a.Filter != nil {
			a.Filter = fn(a.Filter)
		}
		out[i] = a
	}
	return out
}

func mapKeys(list []Key, fn func(*Expr) *Expr) []Key {
	out := make([]Key, len(list))
	for i, k := range list {
		out[i] = Key{fn(k.Expr), k.Desc, k.First}
	}
	return out
}
