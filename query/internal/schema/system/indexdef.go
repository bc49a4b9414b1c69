package system

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// form returns the clauses of an index that are only shown, and have no effect on its entries.
func (x *index) form() catalog.IndexForm {
	if x.primary && x.of.Clauses != nil && x.of.Clauses.Key != nil {
		return *x.of.Clauses.Key
	}
	if x.stored == nil || x.stored.Form == nil {
		return catalog.IndexForm{}
	}
	return *x.stored.Form
}

// allColumns returns the columns of the key, in which expressions are negative, and those of INCLUDE.
func (x *index) allColumns() []int { return slices.Concat(x.columns, x.form().Include) }

// columnSQL returns a column of an index as SQL: its name, or its expression if column is negative. The pretty form has
// fewer parentheses.
func (w *pgCatalog) columnSQL(x *index, column int, pretty bool) string {
	if column < 0 {
		shown := catalog.Expression{Text: w.show(w.keyTree(x, x.stored.Expressions[-column-1]), storedsql.Style{Pretty: pretty})}
		return shown.Key(false)
	}
	return function.QuoteName(x.of.Columns[column].Name)
}

// partNames returns the column names that pg_attribute lists for the index: those of the key, then those of INCLUDE.
func (x *index) partNames() []string {
	if x.stored == nil {
		return x.of.PartNames(&catalog.Index{Columns: x.allColumns()})
	}
	return x.of.PartNames(x.stored)
}

// typeOf returns the type of a column of the table, or of an expression of the index if column is negative.
func (x *index) typeOf(column int) value.Type {
	if column < 0 {
		return x.stored.Expressions[-column-1].Type
	}
	return x.of.Columns[column].Type
}

// option returns the flags of a part of the key in pg_index.indoption: 1 is DESC, 2 NULLS FIRST.
func (x *index) option(part int) int {
	suffixes := x.form().Suffixes
	if part >= len(suffixes) {
		return 0
	}
	descending := strings.Contains(suffixes[part], " DESC")
	switch {
	case descending && strings.HasSuffix(suffixes[part], " NULLS LAST"):
		return 1
	case descending:
		return 3
	case strings.HasSuffix(suffixes[part], " NULLS FIRST"):
		return 2
	}
	return 0
}

// expressionsAndPredicate returns the values of pg_index.indexprs and indpred. Each is nil if the index has none.
func (w *pgCatalog) expressionsAndPredicate(x *index) (expressions, condition any) {
	if x.stored == nil {
		return nil, nil
	}
	var list []string
	for _, e := range x.stored.Expressions {
		list = append(list, string(w.keyTree(x, e)))
	}
	if list != nil {
		expressions = strings.Join(list, ", ")
	}
	if x.stored.Condition != "" {
		condition = string(w.conditionTree(x.of, catalog.IndexPart, x.stored.Condition))
	}
	return expressions, condition
}

// indexDefinition returns the CREATE INDEX statement of an index. The pretty form has fewer parentheses, and the schema only if
// the search path does not find the table.
func (w *pgCatalog) indexDefinition(x *index, pretty bool) string {
	var b strings.Builder
	write := func(parts ...string) {
		for _, p := range parts {
			_, _ = b.WriteString(p)
		}
	}
	write("CREATE ")
	if x.unique {
		write("UNIQUE ")
	}
	table := x.of.qualifiedName()
	if pretty {
		table = w.quotedName(&x.of.object)
	}
	if x.of.IsPartitioned() {
		table = "ONLY " + table
	}
	write("INDEX ", function.QuoteName(x.name), " ON ", table, " USING ", x.stored.Method(), " (")
	f := x.form()
	for i, c := range x.columns {
		if i > 0 {
			write(", ")
		}
		write(w.columnSQL(x, c, pretty), w.partSuffix(x, i))
	}
	write(")")
	if len(f.Include) > 0 {
		write(" INCLUDE (", x.of.columnList(f.Include), ")")
	}
	write(x.nullsClause())
	if f.With != "" {
		write(" WITH (", f.With, ")")
	}
	if x.stored != nil && x.stored.Condition != "" {
		write(" WHERE ", w.show(w.conditionTree(x.of, catalog.IndexPart, x.stored.Condition), storedsql.Style{Pretty: pretty}))
	}
	return b.String()
}

// keyDefinition returns the PRIMARY KEY, UNIQUE or EXCLUDE clause that an index enforces.
func (w *pgCatalog) keyDefinition(x *index, pretty bool) (text string) {
	f := x.form()
	switch {
	case x.primary:
		text = "PRIMARY KEY (" + x.of.columnList(x.columns) + ")"
	case x.unique:
		text = "UNIQUE" + x.nullsClause() + " (" + x.of.columnList(x.columns) + ")"
	default:
		var parts []string
		for i, c := range x.columns {
			parts = append(parts, w.columnSQL(x, c, pretty)+w.partSuffix(x, i)+" WITH "+f.Exclusion.Operators[i])
		}
		text = "EXCLUDE USING " + x.stored.Method() + " (" + strings.Join(parts, ", ") + ")"
	}
	if f.Include != nil {
		text += " INCLUDE (" + x.of.columnList(f.Include) + ")"
	}
	if f.With != "" && !x.unique {
		text += " WITH (" + f.With + ")"
	}
	if !x.unique && x.stored.Condition != "" {
		text += " WHERE (" + w.show(w.conditionTree(x.of, catalog.IndexPart, x.stored.Condition), storedsql.Style{Pretty: pretty}) + ")"
	}
	return text
}
