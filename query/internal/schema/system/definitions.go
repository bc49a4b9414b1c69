package system

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// A nodeTree is the content of a column of the type pg_node_tree, such as pg_attrdef.adbin: expressions as the binder prints them, with
// qualified names. Every other text of an expression is made from one by show.
type nodeTree string

// treeOf prints a stored expression, which may be empty. Its table caches the result, so that DDL on other tables binds nothing again.
func (w *pgCatalog) treeOf(e boundsql.Expression) nodeTree {
	if e.SQL == "" {
		return ""
	}
	printed := func() any { return nodeTree(storedsql.WithoutPins(boundsql.Print(w.schema, e))) }
	if e.Table == nil {
		return printed().(nodeTree)
	}
	return e.Table.Derive("printed as "+QualifiedNameOf(e.Type)+": "+e.SQL, printed).(nodeTree)
}

// columnTree returns the default or the generation expression of a column.
func (w *pgCatalog) columnTree(t *table, c *catalog.Column) nodeTree {
	if c.Generated != "" {
		return w.treeOf(boundsql.Expression{Kind: catalog.GeneratedPart, SQL: c.Generated, Table: t.Table, Type: c.Type})
	}
	return w.treeOf(boundsql.Expression{Kind: catalog.DefaultPart, SQL: c.Default, Table: t.Table, Type: c.Type})
}

// defaultTree returns the default of a domain or a parameter.
func (w *pgCatalog) defaultTree(sql string, t value.Type) nodeTree {
	return w.treeOf(boundsql.Expression{Kind: catalog.DefaultPart, SQL: sql, Type: t})
}

// conditionTree returns the condition of a constraint, an index or a trigger.
func (w *pgCatalog) conditionTree(t *table, kind catalog.PartKind, sql string) nodeTree {
	return w.treeOf(boundsql.Expression{Kind: kind, SQL: sql, Table: t.Table, Type: truth})
}

// domainTree returns the condition of a domain's constraint.
func (w *pgCatalog) domainTree(t *catalog.Type, c *catalog.Check) nodeTree {
	return w.treeOf(boundsql.Expression{Kind: catalog.CheckPart, SQL: c.Condition, Domain: t.Domain, Type: truth})
}

// keyTree returns an expression of an index's key.
func (w *pgCatalog) keyTree(x *index, e catalog.Expression) nodeTree {
	return w.treeOf(boundsql.Expression{Kind: catalog.IndexPart, SQL: e.Text, Table: x.of.Table, Type: e.Type})
}

// show returns expressions as SQL in which names have a schema only if the search path does not find them.
func (w *pgCatalog) show(tree nodeTree, style storedsql.Style) string {
	sql := string(tree)
	if style.Pretty {
		sql = style.Reformat(sql)
	}
	return w.showRelations(w.unqualifySQL(sql))
}

// getExpr implements pg_get_expr. Only the constraint of a domain has a column and no relation.
func getExpr(w *pgCatalog, a values) (value.Value, error) {
	if text := a[0].Text(); text == "DEFAULT" || strings.HasPrefix(text, "FOR VALUES ") { // the bound of a partition
		return a[0], nil
	}
	style := storedsql.Style{Pretty: len(a) > 2 && a[2].Bool(), Domain: a[1].Int() == 0}
	return value.NewText(w.show(nodeTree(a[0].Text()), style)), nil
}

// columnsIn returns the columns that a stored expression names, in the order of their first use.
func (t *table) columnsIn(sql string) []int {
	return t.Derive("columns in "+sql, func() any { return t.parseColumnsIn(sql) }).([]int)
}

func (t *table) parseColumnsIn(sql string) (columns []int) {
	list, err := parse.Parse("select " + sql)
	if err != nil {
		return nil
	}
	parse.Walk(list[0].Stmt.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.ColumnRef); ok {
			_, name := parse.QualifiedName(r.Fields)
			if i := t.Column(name); i >= 0 && !slices.Contains(columns, i) {
				columns = append(columns, i)
			}
		}
		return true
	})
	return columns
}
