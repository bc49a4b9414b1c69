package binder

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCreateView binds a CREATE VIEW. It returns the view, which has no IDs yet, or the next definition of the one that it replaces.
func BindCreateView(schema *catalog.Schema, sql string, s *pgquery.ViewStmt) (t *catalog.Table, err error) {
	return BindCreateViewContext(context.Background(), schema, sql, s)
}

// BindCreateViewContext is like BindCreateView. It stops when ctx ends, and returns its error.
func BindCreateViewContext(ctx context.Context, schema *catalog.Schema, sql string, s *pgquery.ViewStmt) (t *catalog.Table, err error) {
	b := newDDLBinder(schema, sql)
	view, err := viewOptions(s)
	if err != nil {
		return nil, err
	}
	query, columns, temporary, err := bindViewQuery(ctx, schema, sql, s.Query, s.Aliases, true)
	if err != nil {
		return nil, err
	}
	if temporary {
		s.View.Relpersistence = "t"
	}
	old := schema.Table(NewRelationName(schema, s.View))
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
	t.View, view.Query, view.Simple = view, query, isSimpleQuery(schema, query)
	if err := refuseIdleCheckOption(schema, t); err != nil {
		return nil, err
	}
	if old == nil || !s.Replace {
		t.Columns = columns
		return t, nil
	}
	return t, replaceColumns(t, columns)
}

func refuseIdleCheckOption(schema *catalog.Schema, t *catalog.Table) error {
	if t.View.CheckOption == "" {
		return nil
	}
	if why := whyReadOnly(system.SourceOf(schema, t), catalog.Update); why != "" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "WITH CHECK OPTION is supported only on automatically updatable views").With("", why)
	}
	return nil
}

// alterView binds SET and RESET of the options of a view.
func (b *ddlBinder) alterView(old *catalog.Table, s *pgquery.AlterTableStmt) (_ *Alteration, err error) {
	list := old.View.Options
	if old.View.CheckOption != "" {
		list = append(slices.Clip(list), "check_option="+old.View.CheckOption)
	}
	for _, n := range s.Cmds {
		c := n.GetAlterTableCmd()
		reset := c.Subtype == pgquery.AlterTableType_AT_ResetRelOptions
		if c.Subtype == pgquery.AlterTableType_AT_ColumnDefault {
			return nil, b.unsupported(s.Relation, "a default for a column of a view")
		} else if !reset && c.Subtype != pgquery.AlterTableType_AT_SetRelOptions {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", old.Name)
		}
		for _, o := range c.Def.GetList().GetItems() {
			if list, err = withOption(list, o.GetDefElem(), reset); err != nil {
				return nil, err
			}
		}
	}
	t, again := old.Copy(), new(pgquery.ViewStmt)
	for _, o := range list {
		name, text, _ := strings.Cut(o, "=")
		again.Options = append(again.Options, pgquery.MakeSimpleDefElemNode(name, pgquery.MakeStrNode(text), -1))
	}
	if t.View, err = viewOptions(again); err != nil {
		return nil, err
	}
	t.View.Query, t.View.Simple = old.View.Query, old.View.Simple
	return &Alteration{Table: t}, cmp.Or(refuseOtherKind(t, s.Objtype), refuseIdleCheckOption(b.schema, t))
}

// viewOptions returns a view with the options of CREATE VIEW, and no query yet.
func viewOptions(s *pgquery.ViewStmt) (*catalog.View, error) {
	v := &catalog.View{CheckOption: map[pgquery.ViewCheckOption]string{
		pgquery.ViewCheckOption_LOCAL_CHECK_OPTION: catalog.LocalCheck, pgquery.ViewCheckOption_CASCADED_CHECK_OPTION: catalog.CascadedCheck,
	}[s.WithCheckOption]}
	for _, n := range s.Options {
		o := n.GetDefElem()
		word := optionWord(o)
		switch {
		case o.Defname == "security_barrier", o.Defname == "security_invoker":
			on, err := value.Parse(word, plan.Boolean)
			if err != nil {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for boolean option %q: %s", o.Defname, word)
			}
			v.Invoker = v.Invoker || o.Defname == "security_invoker" && on.Bool()
			v.Barrier = v.Barrier || o.Defname == "security_barrier" && on.Bool()
			v.Options = append(v.Options, o.Defname+"="+word)
		case o.Defname != "check_option":
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter %q", o.Defname)
		case v.CheckOption != "":
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "parameter %q specified more than once", o.Defname)
		case word != catalog.LocalCheck && word != catalog.CascadedCheck:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for enum option %q: %s", o.Defname, word).With(`Valid values are "local" and "cascaded".`, "")
		default:
			v.CheckOption = word
		}
	}
	return v, nil
}

// optionWord returns the value of an option in lower case. An option without a value is true.
func optionWord(o *pgquery.DefElem) string {
	switch arg := o.Arg; {
	case arg == nil:
		return "true"
	case arg.GetInteger() != nil:
		return strconv.Itoa(int(arg.GetInteger().Ival))
	case arg.GetTypeName() != nil: // a word that is not a keyword
		_, name := parse.QualifiedName(arg.GetTypeName().Names)
		return strings.ToLower(name)
	}
	return strings.ToLower(o.Arg.GetString_().GetSval())
}

// optionsOfView returns the options for the query of a view. One that locks rows would get hidden columns as the outermost query.
func optionsOfView(s *pgquery.SelectStmt) queryOptions {
	return queryOptions{outermost: len(s.GetLockingClause()) == 0}
}

// bindViewQuery binds the query of a new view. It returns the text to store, the columns, and whether the query reads temporary tables.
func bindViewQuery(ctx context.Context, schema *catalog.Schema, sql string, n *pgquery.Node, aliases []*pgquery.Node, mayLock bool) (text string, columns []catalog.Column, temporary bool, err error) {
	s, b := n.GetSelectStmt(), definitionBinder(ctx, schema, sql, nil)
	bound, err := b.bindDefinition(n, optionsOfView(s))
	switch {
	case err != nil:
	case b.hasModifyingCTE:
		err = sqlstate.New(sqlstate.FeatureNotSupported, "views must not contain data-modifying statements in WITH")
	case len(b.params) > 0 && b.facts == nil || b.ownParams > 0:
		err = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $1")
	case !mayLock && len(b.locks) > 0:
		err = b.unsupported(n, "a policy that locks rows")
	default:
		columns, err = newDDLBinder(schema, sql).columnsOfQuery(bound.columns, aliases)
	}
	if err != nil {
		return "", nil, false, err
	}
	if err := bound.pin(); err != nil {
		return "", nil, false, err
	}
	text, err = queryText(b.names.nameResults(s, visibleColumnNames(columns)))
	if err == nil && !returnsColumns(schema, text, columns) {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "a view whose columns cannot be told apart by their names is not supported").
			With("", "Give each column of its subqueries and joins a name of its own.")
	}
	return text, columns, slices.ContainsFunc(b.needs, isOnTemporary), err
}

// isOnTemporary reports whether a privilege is one on a temporary relation.
func isOnTemporary(n plan.RequiredPrivilege) bool {
	return n.Table != nil && catalog.IsTemporary(n.Table.Namespace) || n.Sequence != nil && catalog.IsTemporary(n.Sequence.Namespace)
}

// columnsOfQuery returns the columns of a view for the output of its query. aliases rename the first ones. Duplicate
// names are an error.
func (b *ddlBinder) columnsOfQuery(out []namedColumn, aliases []*pgquery.Node) (columns []catalog.Column, err error) {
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
		if c.typ.Anonymous() {
			return nil, errPseudoType(name, c.typ)
		}
		if c.typ.Kind == value.Null {
			c.typ.Kind = value.Text
		}
		columns = append(columns, b.columnOfType(name, storedChar(c.typ)))
	}
	return columns, nil
}

// columnOfType returns a column for a result of a query.
func (b *ddlBinder) columnOfType(name string, t value.Type) catalog.Column {
	c := catalog.Column{Name: name, Type: storedType(t.Base()), ASCIICase: plan.Implicit(t.Collation) == plan.ImplicitC}
	if d := b.schema.DomainOf(t); d != nil {
		c.Domain = d.QualifiedName()
	}
	return c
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
		oldColumn := t.Columns[i]
		if oldColumn.Name != c.Name {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change name of view column %q to %q", oldColumn.Name, c.Name).
				With("", "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
		}
		if system.IsRowType(c.Type) && c.Type.OID == oldColumn.Type.OID { // earlier releases describe its fields without collations
			oldColumn.Type.Definition = c.Type.Definition
		}
		if oldColumn.Type != c.Type {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change data type of view column %q from %s to %s", c.Name, system.NameOf(oldColumn.Type), system.NameOf(c.Type))
		}
	}
	return nil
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

// WithQuery returns a copy of a view with another text of its query, which must mean the same in schema.
func WithQuery(schema *catalog.Schema, v *catalog.Table, text string) *catalog.Table {
	next, view := v.Copy(), *v.View
	view.Query, view.Simple = text, view.Simple && isSimpleQuery(schema, text)
	next.View = &view
	return next
}

// renameViewResults rewrites the query of a view so that its result columns have the names of the view's columns. v
// must be a copy of the definition.
func (b *ddlBinder) renameViewResults(v *catalog.Table) error {
	q, err := bindStored(b.schema, QueryOf(v), nil)
	if err != nil {
		return err
	}
	view, s := *v.View, q.statements[0]
	view.Query, err = queryText(s.binder.names.nameResults(s.tree.GetSelectStmt(), visibleColumnNames(v.Columns)))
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
