package system

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// viewDefinition returns the query of a view with a line for each clause, as PostgreSQL does. A query with a set operation,
// VALUES, WITH or WINDOW is one line. Names have a schema only if the search path does not find them.
func (w *pgCatalog) viewDefinition(t *catalog.Table) string {
	list, err := parse.Parse(storedsql.WithoutPins(t.View.Query))
	if err != nil {
		return t.View.Query
	}
	w.unqualifyStatement(list[0].Stmt)
	s := list[0].Stmt.GetSelectStmt()
	text := clauseLines(s)
	if again, err := parse.Parse(text); err != nil || len(again) != 1 || !syntaxtree.Equivalent(list[0].Stmt, again[0].Stmt) {
		text = queryText(s)
	}
	return " " + text + ";"
}

// unqualifyStatement removes the schemas from the names in stored SQL that the search path finds.
func (w *pgCatalog) unqualifyStatement(statement *pgquery.Node) {
	parse.Walk(statement.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok && r.Schemaname != "" && isVisible(w.schema, r.Schemaname, r.Relname) {
			r.Schemaname = ""
		}
		if name, ok := n.(*pgquery.TypeName); ok && len(name.Names) == 2 {
			if t := w.schema.FindType(parse.QualifiedName(name.Names)); t != nil && w.isTypeVisible(t) {
				name.Names = name.Names[1:]
			}
		}
		if x, ok := n.(*pgquery.A_Expr); ok && len(x.Name) > 1 {
			if r, _ := storedsql.ReferenceOf(x); w.isOperatorVisible(r) {
				x.Name = x.Name[1:]
			}
		}
		if l, ok := n.(*pgquery.SubLink); ok && len(l.OperName) > 1 && w.isOperatorVisible(storedsql.OperatorNamed(l.OperName)) {
			l.OperName = l.OperName[1:]
		}
		if f, ok := n.(*pgquery.FuncCall); ok {
			name := f.Funcname[len(f.Funcname)-1]
			if schema := w.schemaOfCall(parse.QualifiedName(f.Funcname)); schema != "" {
				f.Funcname = []*pgquery.Node{pgquery.MakeStrNode(schema), name}
			} else {
				f.Funcname = []*pgquery.Node{name}
			}
		}
		return true
	})
}

// clauseLines returns the common clauses of a query, each on a line.
func clauseLines(s *pgquery.SelectStmt) string {
	clause := func(part *pgquery.SelectStmt) string { return strings.TrimPrefix(queryText(part), "SELECT ") }
	first := min(1, len(s.TargetList))
	text := queryText(&pgquery.SelectStmt{DistinctClause: s.DistinctClause, TargetList: s.TargetList[:first]})
	for _, n := range s.TargetList[first:] {
		text += ",\n    " + clause(&pgquery.SelectStmt{TargetList: []*pgquery.Node{n}})
	}
	separator := "\n   FROM "
	for _, n := range s.FromClause {
		text += separator + fromItemText(n)
		separator = ",\n    "
	}
	for _, part := range []struct {
		there  bool
		clause *pgquery.SelectStmt
	}{
		{s.WhereClause != nil, &pgquery.SelectStmt{WhereClause: s.WhereClause}},
		{len(s.GroupClause) > 0, &pgquery.SelectStmt{GroupClause: s.GroupClause, GroupDistinct: s.GroupDistinct}},
		{s.HavingClause != nil, &pgquery.SelectStmt{HavingClause: s.HavingClause}},
		{len(s.SortClause) > 0, &pgquery.SelectStmt{SortClause: s.SortClause}},
		{s.LimitCount != nil || s.LimitOffset != nil, &pgquery.SelectStmt{LimitCount: s.LimitCount, LimitOffset: s.LimitOffset, LimitOption: s.LimitOption}},
	} {
		if part.there {
			text += "\n  " + clause(part.clause)
		}
	}
	return text
}

// fromItemText returns an item of FROM, with a line for each JOIN.
func fromItemText(n *pgquery.Node) string {
	text := strings.TrimPrefix(queryText(&pgquery.SelectStmt{FromClause: []*pgquery.Node{n}}), "SELECT FROM ")
	if j := n.GetJoinExpr(); j != nil && j.Alias == nil {
		left := fromItemText(j.Larg)
		if rest, ok := strings.CutPrefix(text, strings.ReplaceAll(left, joinLine, " ")+" "); ok {
			return left + joinLine + rest
		}
	}
	return text
}

const joinLine = "\n     "

// queryText returns a query, or a part of one, as SQL. It returns "" if the deparser fails.
func queryText(s *pgquery.SelectStmt) string {
	text, err := parse.Statement(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: s}})
	if err != nil {
		return ""
	}
	return text
}

// viewText implements pg_get_viewdef, for a view's name or OID. It returns null if there is no such view.
func viewText(w *pgCatalog, a values) (value.Value, error) {
	oid := uint32(0)
	if a[0].Kind() == value.Text {
		oid, _ = w.findRelation(a[0].Text())
	} else {
		oid = uint32(a[0].Int())
	}
	if t := w.tableByOID(oid); t != nil && t.View != nil {
		return value.NewText(w.viewDefinition(t.Table)), nil
	}
	return value.Value{}, nil
}

// fillViews adds the rows of pg_views.
func fillViews(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		if t.IsView() {
			add(row{"schemaname": t.schema, "viewname": t.Name, "viewowner": encodeOwner(t.Access), "definition": w.viewDefinition(t.Table)})
		}
	}
}

// fillMaterializedViews adds the rows of pg_matviews.
func fillMaterializedViews(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		if t.IsMaterialized() {
			add(row{
				"schemaname": t.schema, "matviewname": t.Name, "matviewowner": encodeOwner(t.Access), "hasindexes": len(t.indexes) > 0, "ispopulated": !t.View.Unfilled,
				"definition": w.viewDefinition(t.Table),
			})
		}
	}
}

// fillInfoViews adds the rows of information_schema.views.
func fillInfoViews(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		if t.IsView() {
			writable := yesOrNo(w.isWritable(t.Table))
			hasTrigger := func(e catalog.Event) string { return yesOrNo(t.TriggersFor(e, true, true, nil) != nil) }
			add(row{
				"table_catalog": Database, "table_schema": t.schema, "table_name": t.Name, "view_definition": w.viewDefinition(t.Table),
				"check_option": strings.ToUpper(cmp.Or(t.View.CheckOption, "none")),
				"is_updatable": writable, "is_insertable_into": writable,
				"is_trigger_updatable": hasTrigger(catalog.Update), "is_trigger_deletable": hasTrigger(catalog.Delete), "is_trigger_insertable_into": hasTrigger(catalog.Insert),
				seenBy: t.audience(anyPrivilege), ownedBy: ownerOf(t.Access),
			})
		}
	}
}

// viewOptions returns the reloptions of a view, null if it has none.
func viewOptions(v *catalog.View) value.Value {
	var list []value.Value
	for _, o := range v.Options {
		list = append(list, value.NewText(o))
	}
	if v.CheckOption != "" {
		list = append(list, value.NewText("check_option="+v.CheckOption))
	}
	if list == nil {
		return value.Value{}
	}
	return value.NewArray(list)
}

// ruleOID returns the OID of the rule by which PostgreSQL replaces a view by its query.
func (t *table) ruleOID() uint32 { return ruleOffset + t.oid }

// ruleText implements pg_get_ruledef. Only views have rules.
func ruleText(w *pgCatalog, a values) (value.Value, error) {
	o := w.relationByOID(uint32(a[0].Int()) - ruleOffset)
	if o == nil || o.asTable() == nil || o.table.View == nil {
		return value.Value{}, nil
	}
	name := o.qualifiedName()
	if len(a) > 1 && a[1].Bool() {
		name = w.quotedName(o)
	}
	return value.NewText("CREATE RULE \"_RETURN\" AS\n    ON SELECT TO " + name + " DO INSTEAD " + w.viewDefinition(o.table.Table)), nil
}

// fillRewrite adds the rows of pg_rewrite.
func fillRewrite(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		if t.View != nil {
			add(row{"oid": t.ruleOID(), "rulename": "_RETURN", "ev_class": t.oid, "ev_type": "1", "ev_enabled": "O", "is_instead": true})
		}
	}
}

// fillViewDepend adds the rows of pg_depend for the relations that views read. pg_dump orders views by them.
func fillViewDepend(w *pgCatalog, add func(row)) {
	class, rules := int(Find(Catalog, "pg_class").oid), int(Find(Catalog, "pg_rewrite").oid)
	for _, t := range w.tables {
		if t.View == nil {
			continue
		}
		add(row{"classid": rules, "objid": t.ruleOID(), "refclassid": class, "refobjid": t.oid, "deptype": "i"})
		for _, on := range w.readBy(catalog.StoredSQL{Part: catalog.Part{Kind: catalog.ViewPart}, Text: t.View.Query, Table: t.Table}) {
			add(dependency(address{"pg_rewrite", t.ruleOID(), 0}, on, dependsNormally))
		}
	}
}

// readBy returns the relations that a view or a standard body names, and the constraints of these that it needs. pg_dump then creates
// such a constraint first. For a body it also returns the types.
func (w *pgCatalog) readBy(p catalog.StoredSQL) (list []address) {
	found := func(a address) (isNew bool) {
		if isNew = !slices.Contains(list, a); isNew {
			list = append(list, a)
		}
		return isNew
	}
	read := func(namespace, name string) {
		oid := w.relationOID(catalog.QualifiedName(namespace, name))
		if namespace == "" || oid == 0 || !found(address{"pg_class", oid, 0}) || w.tableByOID(oid) == nil {
			return
		}
		t := w.tableByOID(oid)
		for _, x := range t.indexes {
			if x.constraint && boundsql.NeedsConstraint(w.schema.WithoutSearchPath(), p, t.Table, x.name) {
				found(address{"pg_constraint", x.asConstraint().oid, 0})
			}
		}
	}
	statements, _ := parse.Parse(p.Text) // it has been parsed before
	parse.Walk((&pgquery.ParseResult{Stmts: statements}).ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok {
			read(r.Schemaname, r.Relname)
		}
		if name, ok := n.(*pgquery.TypeName); ok && p.Kind == catalog.BodyPart && len(name.Names) > 1 {
			if t := w.schema.FindType(parse.QualifiedName(name.Names)); t != nil {
				found(address{"pg_type", t.OID(), 0})
			} else {
				read(parse.QualifiedName(name.Names))
			}
		}
		return true
	})
	return list
}
