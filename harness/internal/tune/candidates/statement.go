package candidates

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
)

// For returns the candidates for a text of SQL that no existing index serves, and the tables that it writes. A text that does not parse
// has none.
func (s *Schema) For(sql string) (indexes []Index, written []*Table) {
	statements, _ := parse.Parse(sql)
	a := &analysis{schema: s}
	for _, st := range statements {
		a.statement(st.Stmt, nil)
	}
	for _, r := range a.references {
		for _, x := range r.indexes() {
			if !x.exists() && !slices.ContainsFunc(indexes, func(known Index) bool { return known.String() == x.String() }) {
				indexes = append(indexes, x)
			}
		}
	}
	return indexes, a.written
}

// An analysis collects the uses of tables in a statement.
type analysis struct {
	schema     *Schema
	references []*reference
	written    []*Table
	views      int // being expanded
}

// A column is an output of a FROM item. Its reference is nil unless it is a plain column of a table.
type column struct {
	name string
	ref  *reference
	sql  string
}

// A fromItem is a table, a subquery or a WITH query under its name.
type fromItem struct {
	name    string
	columns []column
}

// A scope has the names of one query level.
type scope struct {
	outer       *scope
	items, ctes []fromItem
}

// resolve returns the column that a name means, and whether it belongs to an outer query.
func (s *scope) resolve(c *pgquery.ColumnRef) (found column, isOuter bool) {
	table, name := parse.QualifiedName(c.GetFields())
	for at := s; at != nil; at = at.outer {
		for _, item := range at.items {
			if i := slices.IndexFunc(item.columns, func(c column) bool { return c.name == name }); i >= 0 && (table == "" || table == item.name) {
				return item.columns[i], at != s
			}
		}
	}
	return column{}, false
}

// statement analyzes a query or DML, and returns its output columns.
func (a *analysis) statement(n *pgquery.Node, outer *scope) []column {
	s := &scope{outer: outer}
	switch x := n.GetNode().(type) {
	case *pgquery.Node_SelectStmt:
		return a.query(x.SelectStmt, outer)
	case *pgquery.Node_DeclareCursorStmt:
		a.statement(x.DeclareCursorStmt.Query, outer)
	case *pgquery.Node_PrepareStmt:
		a.statement(x.PrepareStmt.Query, outer)
	case *pgquery.Node_InsertStmt:
		a.target(s, x.InsertStmt.WithClause, x.InsertStmt.Relation, nil)
		a.statement(x.InsertStmt.SelectStmt, &scope{outer: outer, ctes: s.ctes})
	case *pgquery.Node_UpdateStmt:
		a.target(s, x.UpdateStmt.WithClause, x.UpdateStmt.Relation, x.UpdateStmt.FromClause)
		a.condition(s, x.UpdateStmt.WhereClause)
		a.expressions(s, x.UpdateStmt.TargetList...)
	case *pgquery.Node_DeleteStmt:
		a.target(s, x.DeleteStmt.WithClause, x.DeleteStmt.Relation, x.DeleteStmt.UsingClause)
		a.condition(s, x.DeleteStmt.WhereClause)
	case *pgquery.Node_MergeStmt:
		a.target(s, x.MergeStmt.WithClause, x.MergeStmt.Relation, []*pgquery.Node{x.MergeStmt.SourceRelation})
		a.condition(s, x.MergeStmt.JoinCondition)
	}
	return nil
}

// target adds the table that DML changes to a scope, with the other tables of the statement.
func (a *analysis) target(s *scope, with *pgquery.WithClause, table *pgquery.RangeVar, others []*pgquery.Node) {
	a.with(s, with)
	if t := a.schema.find(table.Schemaname, table.Relname); t != nil {
		a.written = append(a.written, t)
	}
	s.add(table.Relname, table.Alias, a.relation(s, table))
	for _, n := range others {
		a.from(s, n)
	}
}

func (a *analysis) with(s *scope, with *pgquery.WithClause) {
	for _, n := range with.GetCtes() {
		cte := n.GetCommonTableExpr()
		s.ctes = append(s.ctes, fromItem{cte.Ctename, renamed(a.statement(cte.Ctequery, s), cte.Aliascolnames)})
	}
}

func renamed(columns []column, names []*pgquery.Node) []column {
	columns = slices.Clone(columns)
	for i, name := range names[:min(len(names), len(columns))] {
		columns[i].name = name.GetString_().GetSval()
	}
	return columns
}

func (s *scope) add(name string, alias *pgquery.Alias, columns []column) {
	if alias != nil {
		name = alias.Aliasname
	}
	s.items = append(s.items, fromItem{name, renamed(columns, alias.GetColnames())})
}

// query analyzes a SELECT, and returns its output columns.
func (a *analysis) query(q *pgquery.SelectStmt, outer *scope) (outputs []column) {
	s := &scope{outer: outer}
	if a.with(s, q.WithClause); q.Larg != nil {
		outputs = a.query(q.Larg, s)
		a.query(q.Rarg, s)
		return outputs
	}
	for _, n := range q.FromClause {
		a.from(s, n)
	}
	a.condition(s, q.WhereClause)
	a.expressions(s, slices.Concat(q.TargetList, q.ValuesLists, []*pgquery.Node{q.HavingClause})...)
	for _, n := range q.TargetList {
		outputs = append(outputs, s.outputs(n.GetResTarget())...)
	}
	s.ordering(q.SortClause, outputs)
	return outputs
}

// outputs returns the columns of an item of the select list.
func (s *scope) outputs(target *pgquery.ResTarget) (all []column) {
	ref := target.Val.GetColumnRef()
	if ref == nil {
		return []column{{name: target.Name}}
	}
	if fields := ref.Fields; fields[len(fields)-1].GetAStar() != nil {
		for _, item := range s.items {
			if len(fields) == 1 || fields[len(fields)-2].GetString_().GetSval() == item.name {
				all = append(all, item.columns...)
			}
		}
		return all
	}
	c, _ := s.resolve(ref)
	if target.Name != "" {
		c.name = target.Name
	}
	return []column{c}
}

// from adds an item of a FROM clause to a scope.
func (a *analysis) from(s *scope, n *pgquery.Node) {
	switch x := n.GetNode().(type) {
	case *pgquery.Node_RangeVar:
		s.add(x.RangeVar.Relname, x.RangeVar.Alias, a.relation(s, x.RangeVar))
	case *pgquery.Node_RangeSubselect:
		s.add("", x.RangeSubselect.Alias, a.statement(x.RangeSubselect.Subquery, s))
	case *pgquery.Node_JoinExpr:
		first := len(s.items)
		a.from(s, x.JoinExpr.Larg)
		middle := len(s.items)
		a.from(s, x.JoinExpr.Rarg)
		a.condition(s, x.JoinExpr.Quals)
		for _, name := range x.JoinExpr.UsingClause {
			ref := &pgquery.ColumnRef{Fields: []*pgquery.Node{name}}
			left, _ := (&scope{items: s.items[first:middle]}).resolve(ref)
			right, _ := (&scope{items: s.items[middle:]}).resolve(ref)
			addJoin(left, right.ref)
			addJoin(right, left.ref)
		}
	}
}

// maxViews bounds the nesting of views.
const maxViews = 8

// relation returns the columns of a WITH query, a view or a table.
func (a *analysis) relation(s *scope, name *pgquery.RangeVar) (columns []column) {
	for at := s; at != nil && name.Schemaname == ""; at = at.outer {
		if i := slices.IndexFunc(at.ctes, func(c fromItem) bool { return c.name == name.Relname }); i >= 0 {
			return at.ctes[i].columns
		}
	}
	t := a.schema.find(name.Schemaname, name.Relname)
	switch {
	case t == nil:
		return nil
	case t.query != "":
		if statements, err := parse.Parse(t.query); err == nil && len(statements) == 1 && a.views < maxViews {
			a.views++
			columns = a.statement(statements[0].Stmt, nil)
			a.views--
		}
		return columns
	}
	r := &reference{table: t}
	a.references = append(a.references, r)
	for _, name := range t.columns {
		columns = append(columns, column{name, r, t.quoted[name]})
	}
	return columns
}
