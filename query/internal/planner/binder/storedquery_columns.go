package binder

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Most references of a storedQuery name a table and a column. Some find their column in another way: by its position in a list of
// aliases, by USING, through the alias of a join, or without a table. These could mean another column after the table's columns
// change. The statement then reads the table through a subquery that has the columns as they were.

// KeepMeaning returns the text that a view, a policy or a standard body needs before the columns of a table that it reads change from
// those of old to those of next. schema has old.
func KeepMeaning(schema *catalog.Schema, p catalog.StoredSQL, old, next *catalog.Table) (string, error) {
	change := columnChangeOf(old, next)
	if len(change.names) == 0 && !change.shifts {
		return p.Text, nil
	}
	q, err := bindStored(schema, p, nil)
	if err != nil {
		return "", err
	}
	rewritten := strings.Contains(p.Text, ".*") // earlier releases have left the stars of ROW and VALUES
	for _, s := range q.statements {
		s.binder.names.qualify(s.tree, sameTable)
		pinner := columnPinner{names: s.binder.names, table: old, change: change, read: columnsRead(s.binder.needs, old)}
		if p.Kind == catalog.PolicyPart {
			pinner.kept = s.tree.GetSelectStmt().FromClause[0]
		}
		pinner.pinStatement(s.tree)
		rewritten = rewritten || pinner.pinned
	}
	if !rewritten {
		return p.Text, nil
	}
	if p.Text, err = q.text(); err != nil {
		return "", err
	}
	again, err := bindStored(schema, p, nil)
	if err != nil || !slices.EqualFunc(q.statements, again.statements, sameResultKinds) {
		return "", sqlstate.New(sqlstate.FeatureNotSupported, "this change of columns is not supported while the definition of %q reads them", p.Name).
			With("", "Drop it, and create it again.")
	}
	return p.Text, nil
}

func sameResultKinds(a, b *boundStatement) bool {
	kind := func(c namedColumn) value.Kind { return cmp.Or(storedChar(c.typ).Kind, value.Text) }
	return slices.EqualFunc(a.columns, b.columns, func(x, y namedColumn) bool { return kind(x) == kind(y) })
}

// columnsRead returns the columns of t that a statement names itself.
func columnsRead(needs []plan.RequiredPrivilege, t *catalog.Table) map[int]catalog.Privileges {
	columns := map[int]catalog.Privileges{}
	for _, n := range needs {
		if n.View == nil && n.Table != nil && n.Table.QualifiedName() == t.QualifiedName() {
			maps.Copy(columns, n.Columns)
		}
	}
	return columns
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

// A columnPinner replaces references to a table in a statement by subqueries with the table's present columns.
type columnPinner struct {
	names  *resolvedNames
	table  *catalog.Table
	read   map[int]catalog.Privileges // the columns that the statement reads
	change columnChange
	kept   *pgquery.Node // the item of FROM that stands for the row of a policy; may be nil
	pinned bool          // it has replaced a reference
}

// pinStatement rewrites what the change of columns would give another meaning.
func (p *columnPinner) pinStatement(statement *pgquery.Node) {
	defer keepColumnNames(statement)()
	type level struct {
		tree proto.Message
		from []*pgquery.Node
	}
	var levels []level
	add := func(tree proto.Message, from ...*pgquery.Node) { levels = append(levels, level{tree, from}) }
	parse.Walk(statement.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.SelectStmt:
			add(n, n.FromClause...)
		case *pgquery.UpdateStmt:
			add(n, n.FromClause...)
		case *pgquery.DeleteStmt:
			add(n, n.UsingClause...)
		case *pgquery.MergeStmt:
			add(n, n.SourceRelation)
		case *pgquery.Node:
			p.pinWholeRow(n)
		}
		return true
	})
	for _, l := range levels {
		byName := slices.ContainsFunc(p.indirectNames(l.tree), func(name string) bool { return slices.Contains(p.change.names, name) })
		for _, item := range l.from {
			if item != p.kept {
				p.pinWithin(item, byName)
			}
		}
	}
}

// pinWholeRow rewrites a whole-row reference t that a new column t would capture. COALESCE keeps a list from expanding t.*.
func (p *columnPinner) pinWholeRow(n *pgquery.Node) {
	r := n.GetColumnRef()
	if p.names.wholeRows[r] == nil || len(r.Fields) != 1 || !slices.Contains(p.change.names, r.Fields[0].GetString_().GetSval()) {
		return
	}
	r.Fields = append(r.Fields, pgquery.MakeAStarNode())
	n.Node = &pgquery.Node_CoalesceExpr{CoalesceExpr: &pgquery.CoalesceExpr{Args: []*pgquery.Node{{Node: n.Node}}, Location: -1}}
	p.pinned = true
}

// indirectNames returns the column names that a query and its subqueries look up in several tables at once.
func (p *columnPinner) indirectNames(s proto.Message) (names []string) {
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

// pin replaces an item of FROM, which reads the table r, by a subquery with the same name and columns. Columns that the statement does
// not read are null there, so that they can be dropped.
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

// keepTableNames gives each renamed table in q its old name as an alias, if the new one is that of another item of FROM, or if a
// locking clause has the old one. renamed maps each table to its new definition.
func (n *resolvedNames) keepTableNames(q *pgquery.Node, renamed func(*catalog.Table) *catalog.Table) {
	taken, locked := map[string]bool{"excluded": true}, map[string]bool{}
	parse.Walk(q.ProtoReflect(), func(m any) bool {
		switch m := m.(type) {
		case *pgquery.Alias:
			taken[m.Aliasname] = true
		case *pgquery.RangeVar:
			taken[m.Relname] = true
		case *pgquery.FuncCall:
			taken[functionName(m)] = true
		case *pgquery.LockingClause:
			for _, r := range m.LockedRels {
				locked[r.GetRangeVar().Relname] = true
			}
		}
		return true
	})
	for r, t := range n.tables {
		if name := renamed(t).Name; r.Alias == nil && name != t.Name && (taken[name] || locked[t.Name]) {
			r.Alias = &pgquery.Alias{Aliasname: t.Name}
		}
	}
}
