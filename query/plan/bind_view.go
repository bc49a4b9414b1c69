package plan

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// fromView binds a view in FROM, as a subquery.
func (b *binder) fromView(t *catalog.Table, r *pgquery.RangeVar) (Rel, []*source, error) {
	if slices.Contains(b.views, t) {
		return nil, nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "infinite recursion detected in rules for relation %q", t.Name)
	}
	rel, out, err := b.viewQuery(t)
	if err != nil {
		return nil, nil, err
	}
	for i := range out {
		out[i] = namedColumn{name: t.Columns[i].Name, id: out[i].id, typ: out[i].typ, from: system.PlaceOf(t, i)}
	}
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, b.positionOf(r.Location))
	src.setNamespace(t.SchemaName(), r.Alias)
	return rel, []*source{src}, err
}

// viewQuery binds the query of a view. The privileges that it needs are recorded as those of the view's owner.
func (b *binder) viewQuery(t *catalog.Table) (Rel, []namedColumn, error) {
	q, err := parseQuery(t.View.Query)
	if err != nil {
		return nil, nil, err
	}
	around := *b
	b.sql, b.bytes, b.runes, b.systemColumns = t.View.Query, 0, 0, nil
	b.needs, b.names, b.repeated, b.keepUnknown, b.outermost = nil, nil, 0, false, false
	b.views = append(slices.Clip(b.views), t)
	rel, out, err := b.query(nil, q)
	for _, n := range b.needs {
		if n.View == nil {
			n.View = t
		}
		around.needs = append(around.needs, n)
	}
	b.sql, b.bytes, b.runes, b.systemColumns = around.sql, around.bytes, around.runes, around.systemColumns
	b.needs, b.names, b.repeated, b.keepUnknown, b.outermost = around.needs, around.names, around.repeated, around.keepUnknown, around.outermost
	b.views = around.views
	if err == nil && len(out) < len(t.Columns) {
		err = sqlstate.New(sqlstate.InternalError, "the query of view %q has %d columns, expected %d", t.Name, len(out), len(t.Columns))
	}
	return rel, out, err
}

// parseQuery parses the stored query of a view.
func parseQuery(text string) (*pgquery.SelectStmt, error) {
	list, err := parse.Parse(text)
	if err != nil {
		return nil, err
	}
	return list[0].Stmt.GetSelectStmt(), nil
}

// BindCreateView binds a CREATE VIEW. It returns the view, which has no IDs yet, or the next definition of the one that it replaces.
func BindCreateView(schema *catalog.Schema, sql string, s *pgquery.ViewStmt) (t *catalog.Table, err error) {
	b := &binder{schema: schema, sql: sql}
	if err := b.refuseViewOptions(s); err != nil {
		return nil, err
	}
	query, columns, temporary, err := bindViewQuery(schema, sql, s.Query, s.Aliases)
	if err != nil {
		return nil, err
	}
	if temporary {
		s.View.Relpersistence = "t"
	}
	old := schema.Tables[NewRelationName(schema, s.View)]
	if s.Replace && old != nil {
		if !old.IsView() {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a view", old.Name)
		}
		t = old.Copy()
	} else {
		t = new(catalog.Table)
		if t.Namespace, t.Name, err = b.checkNewRelationName(s.View); err != nil {
			return nil, err
		}
	}
	if t.View = (&catalog.View{Query: query}); old == nil || !s.Replace {
		t.Columns = columns
		return t, nil
	}
	return t, replaceColumns(t, columns)
}

// refuseViewOptions returns an error for WITH CHECK OPTION, and for any option but security_barrier.
func (b *binder) refuseViewOptions(s *pgquery.ViewStmt) error {
	if s.WithCheckOption > pgquery.ViewCheckOption_NO_CHECK_OPTION {
		return b.unsupported(s.View, "WITH CHECK OPTION")
	}
	for _, n := range s.Options {
		if name := n.GetDefElem().GetDefname(); name != "security_barrier" {
			return b.unsupported(s.View, "WITH "+name)
		}
	}
	return nil
}

// bindViewQuery binds the query of a new view. It returns the text to store, the columns, and whether the query reads temporary tables.
func bindViewQuery(schema *catalog.Schema, sql string, n *pgquery.Node, aliases []*pgquery.Node) (text string, columns []catalog.Column, temporary bool, err error) {
	s := n.GetSelectStmt()
	b := &binder{schema: schema, sql: sql, outermost: true, names: newResolvedNames()}
	_, out, err := b.query(nil, s)
	switch {
	case err != nil:
	case b.changes:
		err = sqlstate.New(sqlstate.FeatureNotSupported, "views must not contain data-modifying statements in WITH")
	case len(b.params) > 0 && b.facts == nil || b.ownParams > 0:
		err = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $1")
	case len(b.locks) > 0 || b.within:
		err = b.unsupported(n, "a view that locks rows")
	default:
		columns, err = columnsOfQuery(out, aliases)
	}
	if err != nil {
		return "", nil, false, err
	}
	b.names.qualify(s, func(t *catalog.Table) *catalog.Table { return t })
	b.qualifyTypes(n)
	text, err = queryText(b.names.nameResults(s, visibleColumnNames(columns)))
	return text, columns, slices.ContainsFunc(b.tables, func(t *catalog.Table) bool { return catalog.IsTemporary(t.Namespace) }), err
}

// columnsOfQuery returns the columns of a view for the output of its query. aliases rename the first ones. Duplicate
// names are an error.
func columnsOfQuery(out []namedColumn, aliases []*pgquery.Node) (columns []catalog.Column, err error) {
	if len(aliases) > len(out) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "CREATE VIEW specifies more column names than columns")
	}
	for i, c := range out {
		name := c.name
		if i < len(aliases) {
			name = aliases[i].GetString_().GetSval()
		}
		if slices.ContainsFunc(columns, func(o catalog.Column) bool { return o.Name == name }) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", name)
		}
		if c.typ.Kind == value.Null {
			c.typ.Kind = value.Text
		}
		columns = append(columns, catalog.Column{Name: name, Type: c.typ})
	}
	return columns, nil
}

// replaceColumns sets the columns of a view for CREATE OR REPLACE. It can only append: existing columns must keep their
// names and types, as other views may use them.
func replaceColumns(t *catalog.Table, columns []catalog.Column) error {
	if len(columns) < len(t.Columns) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot drop columns from view")
	}
	for i, c := range columns {
		if i >= len(t.Columns) {
			t.Columns = append(t.Columns, c)
			continue
		}
		was := t.Columns[i]
		if was.Name != c.Name {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change name of view column %q to %q", was.Name, c.Name).
				With("", "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
		}
		if was.Type != c.Type {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change data type of view column %q from %s to %s", c.Name, system.NameOf(was.Type), system.NameOf(c.Type))
		}
	}
	return nil
}

// ViewReads returns the tables and views that a view reads directly, with the columns. The result is cached in the
// schema. It is empty if the query cannot be bound, as while a statement drops a table together with its views.
func ViewReads(schema *catalog.Schema, v *catalog.Table) []RequiredPrivilege {
	list, _ := schema.Derive("view\x00"+v.QualifiedName(), func() any {
		b, _, err := bindStoredQuery(schema, v)
		if err != nil {
			return []RequiredPrivilege(nil)
		}
		return slices.DeleteFunc(b.needs, func(n RequiredPrivilege) bool { return n.View != nil })
	}).([]RequiredPrivilege)
	return list
}

// bindStoredQuery binds the stored query of a view. It returns the binder, which has the resolved names and the
// required privileges, and the syntax tree.
func bindStoredQuery(schema *catalog.Schema, v *catalog.Table) (*binder, *pgquery.SelectStmt, error) {
	b := &binder{schema: schema, sql: v.View.Query, outermost: true, names: newResolvedNames()}
	q, err := parseQuery(v.View.Query)
	if err == nil {
		_, _, err = b.query(nil, q)
	}
	return b, q, err
}

// RenameInView returns the query text of a view after tables or columns that it reads have been renamed. as maps each
// table to its new definition.
func RenameInView(schema *catalog.Schema, v *catalog.Table, as func(*catalog.Table) *catalog.Table) (string, error) {
	b, q, err := bindStoredQuery(schema, v)
	if err != nil {
		return "", err
	}
	b.names.qualify(q, as)
	return queryText(q)
}

// renameViewResults rewrites the query of a view so that its result columns have the names of the view's columns. v
// must be a copy of the definition.
func (b *binder) renameViewResults(v *catalog.Table) error {
	of, q, err := bindStoredQuery(b.schema, v)
	if err != nil {
		return err
	}
	view := *v.View
	view.Query, err = queryText(of.names.nameResults(q, visibleColumnNames(v.Columns)))
	v.View = &view
	return err
}

func visibleColumnNames(columns []catalog.Column) (names []string) {
	for i := range columns {
		if !columns[i].Hidden {
			names = append(names, columns[i].Name)
		}
	}
	return names
}

// queryText converts a syntax tree back to SQL.
func queryText(q *pgquery.SelectStmt) (string, error) {
	return parse.Statement(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: q}})
}

// Relation finds a table or a view by its name.
func Relation(schema *catalog.Schema, sql string, r *pgquery.RangeVar) (*catalog.Table, error) {
	return (&binder{schema: schema, sql: sql}).relation(r)
}
