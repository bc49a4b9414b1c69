package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A view is stored as text, and most of its references name a table and a column. Some find their column in another way: by its
// position in a list of aliases, by USING, through the alias of a join, or without a table. These could mean another column after
// the table's columns change. The view then reads the table through a subquery that has the columns as they were.

// KeepViewMeaning returns the definition that the view v needs before the columns of a table that it reads change from those of old
// to those of next. It returns nil if v can stay. schema has old.
func KeepViewMeaning(schema *catalog.Schema, v, old, next *catalog.Table) (*catalog.Table, error) {
	change := columnChangeOf(old, next)
	if len(change.names) == 0 && !change.shifts {
		return nil, nil
	}
	b, q, err := bindStoredQuery(schema, v)
	if err != nil {
		return nil, err
	}
	p := columnPinner{names: b.names, table: old, change: change}
	for _, n := range b.needs {
		if n.View == nil && n.Table != nil && n.Table.QualifiedName() == old.QualifiedName() {
			p.read = n.Columns
		}
	}
	var queries []*pgquery.SelectStmt
	parse.Walk(q.ProtoReflect(), func(n any) bool {
		if s, ok := n.(*pgquery.SelectStmt); ok {
			queries = append(queries, s)
		}
		return true
	})
	for _, s := range queries {
		byName := slices.ContainsFunc(p.indirectNames(s), func(name string) bool { return slices.Contains(change.names, name) })
		for _, item := range s.FromClause {
			p.pinWithin(item, byName)
		}
	}
	if !p.pinned {
		return nil, nil
	}
	return withQuery(schema, v, q)
}

// withQuery returns a copy of the view v with an equivalent query. It fails if that cannot be bound, or returns other types.
func withQuery(schema *catalog.Schema, v *catalog.Table, q *pgquery.SelectStmt) (*catalog.Table, error) {
	text, err := queryText(q)
	if err != nil {
		return nil, err
	}
	if !returnsColumns(schema, text, v.Columns) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "this change of columns is not supported while %s %q reads them", v.Kind(), v.Name).
			With("", "Drop the view, and create it again.")
	}
	next, view := v.Copy(), *v.View
	view.Query, view.Simple = text, view.Simple && isSimpleQuery(schema, text)
	next.View = &view
	return next, nil
}

// returnsColumns reports whether the stored query of a view can be bound, and has the kinds of the view's columns.
func returnsColumns(schema *catalog.Schema, text string, columns []catalog.Column) bool {
	q, err := parseQuery(text)
	if err != nil {
		return false
	}
	b := &binder{resolver: resolver{schema: schema, sql: text, stored: true}}
	_, out, err := b.query(nil, q, optionsOfView(q))
	visible := slices.DeleteFunc(slices.Clone(columns), func(c catalog.Column) bool { return c.Hidden })
	return err == nil && slices.EqualFunc(out, visible, func(o namedColumn, c catalog.Column) bool {
		return storedChar(b.unknownAsText(plan.ColumnRef(o.id, o.typ)).Type).Kind == storedChar(c.Type).Kind
	})
}

// A columnChange is the difference between the visible columns of two definitions of a table.
type columnChange struct {
	// names are those of new columns, and the old and new ones of renamed columns.
	names []string
	// shifts is true if a column is dropped or renamed.
	shifts bool
}

func columnChangeOf(old, next *catalog.Table) (c columnChange) {
	for i, column := range next.Columns {
		switch {
		case i >= len(old.Columns) || old.Columns[i].Hidden:
			if !column.Hidden {
				c.names = append(c.names, column.Name)
			}
		case column.Hidden:
			c.shifts = true
		case column.Name != old.Columns[i].Name:
			c.names, c.shifts = append(c.names, column.Name, old.Columns[i].Name), true
		}
	}
	return c
}

// A columnPinner replaces references to a table in the query of a view by subqueries with the table's present columns.
type columnPinner struct {
	names  *resolvedNames
	table  *catalog.Table
	read   map[int]catalog.Privileges // the columns that the view reads
	change columnChange
	pinned bool // it has replaced a reference
}

// indirectNames returns the column names that a query and its subqueries look up in several tables at once.
func (p *columnPinner) indirectNames(s *pgquery.SelectStmt) (names []string) {
	var joins []string
	results := map[*pgquery.ColumnRef]bool{} // in ORDER BY and DISTINCT ON, a column of the result comes first
	parse.Walk(s.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.SelectStmt:
			for _, key := range slices.Concat(n.SortClause, n.DistinctClause) {
				if key.GetSortBy() != nil {
					key = key.GetSortBy().Node
				}
				results[key.GetColumnRef()] = len(p.names.columns[key.GetColumnRef()]) == 0
			}
		case *pgquery.JoinExpr:
			joins = append(joins, n.GetAlias().GetAliasname())
			for _, name := range n.UsingClause {
				names = append(names, name.GetString_().GetSval())
			}
		}
		return true
	})
	parse.Walk(s.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.ColumnRef); ok && !results[r] && (len(r.Fields) == 1 || slices.Contains(joins, r.Fields[0].GetString_().GetSval())) {
			names = append(names, r.Fields[len(r.Fields)-1].GetString_().GetSval())
		}
		return true
	})
	return names
}

// pinWithin replaces the table within an item of FROM where aliases of columns require it, or everywhere if always is set.
func (p *columnPinner) pinWithin(item *pgquery.Node, always bool) {
	if j := item.GetJoinExpr(); j != nil {
		always = always || len(j.GetAlias().GetColnames()) > 0
		p.pinWithin(j.Larg, always)
		p.pinWithin(j.Rarg, always)
		return
	}
	r := item.GetRangeVar()
	if sample := item.GetRangeTableSample(); sample != nil {
		r = sample.Relation.GetRangeVar()
	}
	if t := p.names.tables[r]; t == nil || t.QualifiedName() != p.table.QualifiedName() {
		return
	}
	aliases := r.GetAlias().GetColnames()
	clashes := slices.ContainsFunc(aliases, func(n *pgquery.Node) bool { return slices.Contains(p.change.names, n.GetString_().GetSval()) })
	if always || clashes || len(aliases) > 0 && p.change.shifts {
		p.pin(item, r)
	}
}

// pin replaces an item of FROM, which reads the table r, by a subquery with the same name and columns. Columns that the view does not
// read are null there, so that they can be dropped.
func (p *columnPinner) pin(item *pgquery.Node, r *pgquery.RangeVar) {
	alias := r.Alias
	if alias == nil {
		alias = &pgquery.Alias{Aliasname: r.Relname}
		for ref, columns := range p.names.columns {
			if len(ref.Fields) > 2 && len(columns) == 1 && p.names.sources[columns[0].source] == r { // a subquery has no schema
				ref.Fields = ref.Fields[len(ref.Fields)-2:]
			}
		}
	}
	r.Alias = nil
	q := &pgquery.SelectStmt{FromClause: []*pgquery.Node{proto.CloneOf(item)}, LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT, Op: pgquery.SetOperation_SETOP_NONE}
	for i, c := range p.table.Columns {
		val := &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true}}}
		if _, read := p.read[i]; read {
			val = pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(r.Relname), pgquery.MakeStrNode(c.Name)}, -1)
		}
		if !c.Hidden {
			q.TargetList = append(q.TargetList, pgquery.MakeResTargetNodeWithNameAndVal(c.Name, val, -1))
		}
	}
	item.Node = &pgquery.Node_RangeSubselect{RangeSubselect: &pgquery.RangeSubselect{Subquery: &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: q}}, Alias: alias}}
	p.pinned = true
}

// keepTableNames gives each renamed table in q its old name as an alias, if the new one is that of another item of FROM.
// renamed maps each table to its new definition.
func (n *resolvedNames) keepTableNames(q *pgquery.SelectStmt, renamed func(*catalog.Table) *catalog.Table) {
	taken := map[string]bool{}
	parse.Walk(q.ProtoReflect(), func(m any) bool {
		switch m := m.(type) {
		case *pgquery.Alias:
			taken[m.Aliasname] = true
		case *pgquery.RangeVar:
			taken[m.Relname] = true
		case *pgquery.FuncCall:
			taken[functionName(m)] = true
		}
		return true
	})
	for r, t := range n.tables {
		if name := renamed(t).Name; r.Alias == nil && name != t.Name && taken[name] {
			r.Alias = &pgquery.Alias{Aliasname: t.Name}
		}
	}
}
