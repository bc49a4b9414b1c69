package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// resolvedNames records how the names in a statement are resolved, so that it can be stored: with a namespace before each
// relation, and the columns of each star. Its methods do nothing if it is nil, as in a statement that is only run.
//
// PostgreSQL stores a view as a tree of OIDs and column numbers, which no later change of names affects. Stored text gets
// the same property from these rewrites.
type resolvedNames struct {
	current   *pgquery.ColumnRef // the reference that is being resolved
	columns   map[*pgquery.ColumnRef][]resolvedColumn
	tables    map[*pgquery.RangeVar]*catalog.Table
	system    map[*pgquery.RangeVar]*system.Relation
	sources   map[*source]*pgquery.RangeVar
	sequences map[*pgquery.RangeVar]*catalog.Sequence
	natural   map[*pgquery.JoinExpr][]string // the columns of each NATURAL JOIN
	// wholeRows are the references t and t.* that are not expanded, and fields the names for which an (x).* stands.
	wholeRows map[*pgquery.ColumnRef]*source
	fields    map[*pgquery.A_Indirection][]target
	// rowTypes are the tables whose names are used as types, by the first part of the name.
	rowTypes map[*pgquery.Node]*catalog.Table
	// selected are the columns of tables that are selected from values of their row types, by the name after the dot.
	selected map[*pgquery.Node]selectedField
	standIns []standIn
	// targets are the relations that the statement changes, each with the number of columns to which an INSERT gives values.
	targets map[*pgquery.RangeVar]int
	// changes are the plans of the queries of WITH that change rows.
	changes []plan.Rel
	// parameters are the locations of the references that mean a parameter of a function.
	parameters map[int32]bool
}

// A resolvedColumn is a column to which a reference refers. That of a star has several.
type resolvedColumn struct {
	source    *source
	name      string
	qualified bool // its table can be named
	namesake  bool // a table of another schema has the same name
}

type selectedField struct {
	table  *catalog.Table
	column int
}

func newResolvedNames() *resolvedNames {
	return &resolvedNames{
		columns: map[*pgquery.ColumnRef][]resolvedColumn{}, tables: map[*pgquery.RangeVar]*catalog.Table{},
		system: map[*pgquery.RangeVar]*system.Relation{}, sources: map[*source]*pgquery.RangeVar{},
		natural:   map[*pgquery.JoinExpr][]string{},
		sequences: map[*pgquery.RangeVar]*catalog.Sequence{},
		wholeRows: map[*pgquery.ColumnRef]*source{},
		fields:    map[*pgquery.A_Indirection][]target{}, rowTypes: map[*pgquery.Node]*catalog.Table{},
		targets: map[*pgquery.RangeVar]int{}, parameters: map[int32]bool{}, selected: map[*pgquery.Node]selectedField{},
	}
}

// begin starts recording the columns that r resolves to. It discards earlier ones, as a CTE is bound several times.
func (n *resolvedNames) begin(r *pgquery.ColumnRef) {
	if n != nil {
		n.current = r
		delete(n.columns, r)
	}
}

// end stops recording for the current reference.
func (n *resolvedNames) end() {
	if n != nil {
		n.current = nil
	}
}

// addColumn records that the current reference, in scope s, resolves to column c of src, in the scope owner.
func (n *resolvedNames) addColumn(s, owner *scope, src *source, c *namedColumn) {
	if n == nil || n.current == nil {
		return
	}
	src = cmp.Or(src.sides[c.name], src)
	hidden := src.name == ""
	for ; s != owner; s = s.outer {
		hidden = hidden || slices.ContainsFunc(s.sources, func(o *source) bool { return o.isNamed(src.name) })
	}
	namesake := slices.ContainsFunc(owner.sources, func(o *source) bool { return o.name == src.name && o.namespace != src.namespace })
	n.columns[n.current] = append(n.columns[n.current], resolvedColumn{src, c.name, !hidden, namesake})
}

// addTable records that r names the table t, and is bound as src.
func (n *resolvedNames) addTable(r *pgquery.RangeVar, t *catalog.Table, src *source) {
	if n != nil {
		n.tables[r], n.sources[src] = t, r
	}
}

// addCopy records that a source stands for the same table as the original, if that is one.
func (n *resolvedNames) addCopy(src, original *source) {
	if n != nil && n.sources[original] != nil {
		n.sources[src] = n.sources[original]
	}
}

// addWholeRow records that r stands for the whole row of a source, which may be nil.
func (n *resolvedNames) addWholeRow(r *pgquery.ColumnRef, src *source) {
	if n != nil {
		n.wholeRows[r] = src
	}
}

// addFields records the fields for which x, an (x).*, stands.
func (n *resolvedNames) addFields(x *pgquery.A_Indirection, fields []target) {
	if n != nil {
		n.fields[x] = fields
	}
}

// noteField records that a definition selects a field from a value of a type. It depends on the column if that is the row type of a table.
func (b *binder) noteField(of value.Type, field *pgquery.Node) {
	if b.names == nil {
		return
	}
	if t := system.TableOfRowType(b.schema, of); t != nil && t.Column(field.GetString_().GetSval()) >= 0 {
		b.names.selected[field] = selectedField{t, t.Column(field.GetString_().GetSval())}
		b.requirePrivilege(t, 0, b.names.selected[field].column)
	}
}

// spellOutColumnOfRow replaces (t).c by t.c, if a part of a query is that.
func (n *resolvedNames) spellOutColumnOfRow(m any) {
	node, _ := m.(*pgquery.Node)
	x := node.GetAIndirection()
	r := x.GetArg().GetColumnRef()
	if n.wholeRows[r] == nil || len(n.columns[r]) != 1 {
		return
	}
	delete(n.wholeRows, r)
	r.Fields, x.Indirection = append(r.Fields, x.Indirection[0]), x.Indirection[1:]
	if len(x.Indirection) == 0 {
		node.Node = x.Arg.Node
	}
}

// qualifyRows rewrites a part of a query if it is a whole-row reference, a row type or a field of one, with the names of the table that
// renamed returns.
func (n *resolvedNames) qualifyRows(m any, renamed func(*catalog.Table) *catalog.Table) {
	switch m := m.(type) {
	case *pgquery.ColumnRef:
		if from := n.sources[n.wholeRows[m]]; from != nil && from.Alias == nil {
			t := renamed(n.tables[from])
			if m.Fields[max(len(m.Fields)-2, 0)] = pgquery.MakeStrNode(t.Name); len(m.Fields) == 3 {
				m.Fields[0] = pgquery.MakeStrNode(t.SchemaName())
			}
		}
	case *pgquery.Node:
		if f, ok := n.selected[m]; ok {
			m.GetString_().Sval = renamed(f.table).Columns[f.column].Name
		}
	case *pgquery.TypeName:
		if t := n.rowTypes[m.Names[0]]; t != nil {
			m.Names = []*pgquery.Node{pgquery.MakeStrNode(renamed(t).SchemaName()), pgquery.MakeStrNode(renamed(t).Name)}
		}
	}
}

// addJoin records the columns by which j joins, if it is NATURAL.
func (n *resolvedNames) addJoin(j *pgquery.JoinExpr, names []string) {
	if n != nil && j.IsNatural {
		n.natural[j] = names
	}
}

// spellOutNaturalJoins replaces NATURAL by USING, or by ON TRUE if the sides have no common column.
func (n *resolvedNames) spellOutNaturalJoins() {
	for j, names := range n.natural {
		j.IsNatural, j.UsingClause = false, nil
		for _, name := range names {
			j.UsingClause = append(j.UsingClause, pgquery.MakeStrNode(name))
		}
		if len(names) == 0 {
			j.Quals = &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Val: &pgquery.A_Const_Boolval{Boolval: &pgquery.Boolean{Boolval: true}}}}}
		}
	}
}

// addSequence records that r names a sequence.
func (n *resolvedNames) addSequence(r *pgquery.RangeVar, q *catalog.Sequence) {
	if n != nil {
		n.sequences[r] = q
	}
}

// addSystem records that r names a system relation.
func (n *resolvedNames) addSystem(r *pgquery.RangeVar, relation *system.Relation) {
	if n != nil {
		n.system[r] = relation
	}
}

// qualify rewrites a statement so that it means the same under each search path, and after columns have been added to its
// tables: it qualifies names and expands stars. renamed maps each table to the definition whose names are written.
func (n *resolvedNames) qualify(q *pgquery.Node, renamed func(*catalog.Table) *catalog.Table) {
	type named struct {
		target *pgquery.ResTarget
		before string
	}
	var unnamed []named
	n.spellOutNaturalJoins()
	parse.Walk(q.ProtoReflect(), func(m any) bool { // before anything changes: the names that columns of results have
		for _, list := range starLists(m) {
			*list = n.expandStars(*list)
			for _, t := range *list {
				if t := t.GetResTarget(); t != nil && t.Name == "" {
					unnamed = append(unnamed, named{t, defaultName(t.Val)})
				}
			}
		}
		return true
	})
	parse.Walk(q.ProtoReflect(), func(m any) bool {
		n.spellOutColumnOfRow(m)
		if r, ok := m.(*pgquery.ColumnRef); ok && len(n.columns[r]) == 1 {
			n.qualifyColumn(r, n.columns[r][0], renamed)
		}
		n.qualifyRows(m, renamed)
		return true
	})
	parse.Walk(q.ProtoReflect(), func(m any) bool {
		n.qualifyTargetColumns(m, renamed)
		if r, ok := m.(*pgquery.RangeVar); ok {
			if t := n.tables[r]; t != nil {
				r.Schemaname, r.Relname = renamed(t).SchemaName(), renamed(t).Name
			} else if relation := n.system[r]; relation != nil {
				r.Schemaname = relation.Schema
			} else if q := n.sequences[r]; q != nil {
				r.Schemaname = q.SchemaName()
			}
		}
		return true
	})
	for _, t := range unnamed {
		if defaultName(t.target.Val) != t.before {
			t.target.Name = t.before
		}
	}
}

// starLists returns the lists of a part of a syntax tree in which a star stands for several columns.
func starLists(m any) (lists []*[]*pgquery.Node) {
	switch m := m.(type) {
	case *pgquery.SelectStmt:
		lists = append(lists, &m.TargetList)
		for _, row := range m.ValuesLists {
			lists = append(lists, &row.GetList().Items)
		}
	case *pgquery.RowExpr:
		lists = append(lists, &m.Args)
	case *pgquery.InsertStmt:
		lists = append(lists, &m.ReturningList)
	case *pgquery.UpdateStmt:
		lists = append(lists, &m.ReturningList)
	case *pgquery.DeleteStmt:
		lists = append(lists, &m.ReturningList)
	}
	return lists
}

// expandItems replaces each item of one of the starLists by the expressions that expand returns for it, unless that reports false.
func expandItems(list []*pgquery.Node, expand func(val *pgquery.Node) ([]*pgquery.Node, bool)) (out []*pgquery.Node) {
	for _, item := range list {
		t := item.GetResTarget()
		columns, ok := expand(cmp.Or(t.GetVal(), item))
		if !ok {
			out = append(out, item)
		}
		for _, c := range columns {
			if t != nil {
				c = pgquery.MakeResTargetNodeWithVal(c, t.Location)
			}
			out = append(out, c)
		}
	}
	return out
}

// expandStars replaces each star of a list by its columns.
func (n *resolvedNames) expandStars(list []*pgquery.Node) []*pgquery.Node {
	return expandItems(list, func(val *pgquery.Node) (out []*pgquery.Node, _ bool) {
		if x := val.GetAIndirection(); isFieldStar(val) {
			for _, f := range n.fields[x] {
				expanded := &pgquery.A_Indirection{Arg: x.Arg, Indirection: append(slices.Clone(x.Indirection[:len(x.Indirection)-1]), pgquery.MakeStrNode(f.name))}
				out = append(out, &pgquery.Node{Node: &pgquery.Node_AIndirection{AIndirection: expanded}})
			}
			return out, true
		}
		r := val.GetColumnRef()
		if !isStar(val) || (n.columns[r] == nil && n.wholeRows[r] != nil) { // as in INSERT ... VALUES (t.*)
			return nil, false
		}
		for _, c := range n.columns[r] {
			expanded := &pgquery.ColumnRef{Fields: []*pgquery.Node{pgquery.MakeStrNode(c.name)}, Location: r.Location}
			n.columns[expanded] = []resolvedColumn{c}
			out = append(out, &pgquery.Node{Node: &pgquery.Node_ColumnRef{ColumnRef: expanded}})
		}
		return out, true
	})
}

// qualifyColumn rewrites a column reference with the names of the table that renamed returns. Aliases stay.
func (n *resolvedNames) qualifyColumn(r *pgquery.ColumnRef, c resolvedColumn, renamed func(*catalog.Table) *catalog.Table) {
	name, table, namespace := c.name, c.source.name, ""
	if from := n.sources[c.source]; from != nil {
		t := n.tables[from]
		if from.Alias == nil {
			table, namespace = renamed(t).Name, renamed(t).SchemaName()
		}
		position := slices.IndexFunc(t.Columns, func(o catalog.Column) bool { return o.Name == c.name })
		if position >= 0 && len(from.GetAlias().GetColnames()) == 0 {
			name = renamed(t).Columns[position].Name
		}
	}
	fields := []*pgquery.Node{pgquery.MakeStrNode(name)}
	if c.qualified || len(r.Fields) > 1 && table != "" {
		fields = append([]*pgquery.Node{pgquery.MakeStrNode(table)}, fields...)
		if (len(r.Fields) > 2 || c.namesake) && namespace != "" {
			fields = append([]*pgquery.Node{pgquery.MakeStrNode(namespace)}, fields...)
		}
	}
	r.Fields = fields
}

// nameResults renames the result columns of a query, and returns the query. ORDER BY, GROUP BY and DISTINCT ON then
// refer to a renamed column by position. VALUES is wrapped in a SELECT.
func (n *resolvedNames) nameResults(q *pgquery.SelectStmt, names []string) *pgquery.SelectStmt {
	first := q
	for first.Larg != nil {
		first = first.Larg
	}
	if len(first.ValuesLists) > 0 { // which have no names of their own
		if !slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, "column") }) {
			return q
		}
		return selectFrom(q, names)
	}
	for i, item := range first.TargetList {
		t := item.GetResTarget()
		old := cmp.Or(t.Name, defaultName(t.Val))
		if old == names[i] {
			continue
		}
		t.Name = names[i]
		for _, list := range [][]*pgquery.Node{q.SortClause, q.GroupClause, q.DistinctClause} {
			n.referByPosition(list, old, i+1)
		}
	}
	return q
}

// referByPosition replaces the name of a result column by its position in a list of ORDER BY, GROUP BY or DISTINCT ON.
func (n *resolvedNames) referByPosition(list []*pgquery.Node, name string, position int) {
	for i, key := range list {
		switch {
		case key.GetGroupingSet() != nil:
			n.referByPosition(key.GetGroupingSet().Content, name, position)
		case isGroupingList(key):
			n.referByPosition(key.GetRowExpr().Args, name, position)
		case !n.isResult(key, name):
		case key.GetSortBy() != nil:
			key.GetSortBy().Node = pgquery.MakeAConstIntNode(int64(position), 0)
		default:
			list[i] = pgquery.MakeAConstIntNode(int64(position), 0)
		}
	}
}

// isResult reports whether an item of ORDER BY, GROUP BY or DISTINCT ON is a column of the result, by its name.
func (n *resolvedNames) isResult(key *pgquery.Node, name string) bool {
	if key.GetSortBy() != nil {
		key = key.GetSortBy().Node
	}
	r := key.GetColumnRef()
	return len(r.GetFields()) == 1 && r.Fields[0].GetString_().GetSval() == name && len(n.columns[r]) == 0
}

// selectFrom wraps q, a VALUES query, in a SELECT that renames column1, column2 and so on to names.
func selectFrom(q *pgquery.SelectStmt, names []string) *pgquery.SelectStmt {
	const alias = "*VALUES*"
	outer := &pgquery.SelectStmt{LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT, Op: pgquery.SetOperation_SETOP_NONE}
	for i, name := range names {
		ref := &pgquery.ColumnRef{Fields: []*pgquery.Node{pgquery.MakeStrNode(alias), pgquery.MakeStrNode(fmt.Sprintf("column%d", i+1))}}
		t := &pgquery.ResTarget{Name: name, Val: &pgquery.Node{Node: &pgquery.Node_ColumnRef{ColumnRef: ref}}}
		outer.TargetList = append(outer.TargetList, &pgquery.Node{Node: &pgquery.Node_ResTarget{ResTarget: t}})
	}
	from := &pgquery.RangeSubselect{Subquery: &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: q}}, Alias: &pgquery.Alias{Aliasname: alias}}
	outer.FromClause = []*pgquery.Node{{Node: &pgquery.Node_RangeSubselect{RangeSubselect: from}}}
	return outer
}
