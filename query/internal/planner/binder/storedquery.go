package binder

import (
	"context"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Views, the conditions of policies and standard bodies can read tables. They have one stored form: SQL whose calls are pinned, whose
// names are qualified, whose stars and literals are written out, and whose parameters are numbers. A view is a query. A policy is bound
// as the target of a query on its table. A standard body has any number of queries and changes.

// A boundStatement is a statement of such SQL, with the binder that has recorded what its names mean.
type boundStatement struct {
	binder  *binder
	tree    *pgquery.Node
	columns []namedColumn // of a query
	plans   []plan.Rel
}

// definitionBinder returns a binder that records what names mean. sql is the text to which the locations of the tree refer.
func definitionBinder(ctx context.Context, schema *catalog.Schema, sql string, params []value.Type) *binder {
	return &binder{resolver: resolver{schema: schema, sql: sql, names: newResolvedNames()}, ctx: ctx, params: slices.Clone(params), underPath: true}
}

// bindDefinition binds a query or a change. b must come from definitionBinder.
func (b *binder) bindDefinition(n *pgquery.Node, opts queryOptions) (s *boundStatement, err error) {
	defer interrupt.Catch(&err)
	s = &boundStatement{binder: b, tree: n, plans: make([]plan.Rel, 1)}
	if q := n.GetSelectStmt(); q != nil {
		s.plans[0], s.columns, err = b.query(nil, q, opts)
	} else {
		var c *Change
		if c, err = b.bindChange(n); err == nil {
			s.plans = plansOf(c)
		}
	}
	s.plans = append(s.plans, b.names.changes...)
	b.resolveOriginals()
	return s, err
}

func plansOf(c *Change) []plan.Rel {
	if c.Conflict != nil && c.Conflict.Update != nil {
		return []plan.Rel{c.Rows.Rel, c.Conflict.Update.Rows.Rel}
	}
	return []plan.Rel{c.Rows.Rel}
}

// pin rewrites the statement to its stored form.
func (s *boundStatement) pin() error {
	s.binder.names.qualify(s.tree, sameTable)
	s.binder.resolveReferences(s.tree, s.tree)
	return s.binder.checkStorable()
}

func sameTable(t *catalog.Table) *catalog.Table { return t }

// recordFor makes inner, a new binder for a part of b's statement, record in b what the names of a definition mean. done must follow.
func (b *binder) recordFor(inner *binder) (done func()) {
	if b.names == nil {
		return func() {}
	}
	inner.names, inner.stored, inner.underPath, inner.keyless = b.names, b.stored, b.underPath, b.keyless
	inner.pins, inner.literals = b.pins, b.literals
	return func() { b.pins, b.literals = inner.pins, inner.literals }
}

// A storedQuery is the SQL of a view, a policy or a standard body after it has been bound again.
type storedQuery struct {
	catalog.StoredSQL
	statements []*boundStatement
}

// IsQuery reports whether stored SQL is that of a view, a policy or a standard body.
func IsQuery(p catalog.StoredSQL) bool {
	return p.Kind == catalog.ViewPart || p.Kind == catalog.PolicyPart || p.Kind == catalog.BodyPart
}

// QueryOf returns the stored SQL of a view.
func QueryOf(v *catalog.Table) catalog.StoredSQL {
	return catalog.StoredSQL{Part: catalog.Part{Kind: catalog.ViewPart, Name: v.Name}, Text: v.View.Query, Table: v}
}

// statementsOf returns the SQL of the statements of which IsQuery holds, and the types of their parameters.
func statementsOf(schema *catalog.Schema, p catalog.StoredSQL) (sql string, params []value.Type, err error) {
	switch p.Kind {
	case catalog.PolicyPart:
		return exprPrefix + p.Text + " from only " + catalog.RelationLiteral(p.Table.QualifiedName()), nil, nil
	case catalog.BodyPart:
		params, err = inputTypes(schema, p.Function)
		return withoutDanglingPins(schema, p.Text), params, err
	}
	return p.Text, nil, nil
}

// bindStored binds stored SQL of which IsQuery holds. keyless, which may be nil, is bound as if it had no primary key.
func bindStored(schema *catalog.Schema, p catalog.StoredSQL, keyless *catalog.Table) (*storedQuery, error) {
	sql, params, err := statementsOf(schema, p)
	if err != nil {
		return nil, err
	}
	list, err := parse.Parse(sql)
	q := &storedQuery{StoredSQL: p}
	for i := 0; err == nil && i < len(list); i++ {
		b := definitionBinder(context.Background(), schema, sql, params)
		b.stored, b.keyless = true, keyless
		var s *boundStatement
		s, err = b.bindDefinition(list[i].Stmt, queryOptions{outermost: true})
		q.statements = append(q.statements, s)
	}
	return q, err
}

// text returns the statements, which may have been rewritten, as stored SQL.
func (q *storedQuery) text() (string, error) {
	trees := make([]*pgquery.Node, len(q.statements))
	for i, s := range q.statements {
		trees[i] = s.tree
	}
	text, err := storedsql.Statements(trees)
	if err == nil && q.Kind == catalog.PolicyPart {
		return conditionOfQuery(text)
	}
	return text, err
}

// reads returns what the statements need of the relations that they name.
func (q *storedQuery) reads() (list []plan.RequiredPrivilege) {
	for _, s := range q.statements {
		list = append(list, s.binder.needs...)
	}
	return slices.DeleteFunc(list, func(n plan.RequiredPrivilege) bool { return n.View != nil || n.Function != nil || n.System != nil })
}

// Reads returns the tables, views and sequences that a view, a policy or a standard body names, with the columns that it reads or
// assigns. The result is cached in the schema. It is empty if the SQL cannot be bound, as while a statement drops a table together with
// its views.
func Reads(schema *catalog.Schema, p catalog.StoredSQL) []plan.RequiredPrivilege {
	var owner string
	if p.Function != nil {
		owner = p.Function.Key()
	} else {
		owner = p.Table.QualifiedName()
	}
	list, _ := schema.Derive("reads\x00"+owner+"\x00"+p.Text, func() any {
		q, err := bindStored(schema, p, nil)
		if err != nil {
			return []plan.RequiredPrivilege(nil)
		}
		return q.reads()
	}).([]plan.RequiredPrivilege)
	return list
}

// VerifyQuery returns an error if a view, a policy or a standard body cannot be bound.
func VerifyQuery(schema *catalog.Schema, p catalog.StoredSQL) error {
	_, err := bindStored(schema, p, nil)
	return err
}

func init() { boundsql.NeedsConstraint, boundsql.ColumnsRead = NeedsConstraint, ColumnsRead }

// ColumnsRead returns the columns of a table or a view that a view, a policy or a standard body names, in order.
func ColumnsRead(schema *catalog.Schema, p catalog.StoredSQL, t *catalog.Table) []int {
	return slices.Sorted(maps.Keys(columnsRead(Reads(schema, p), t)))
}

// NeedsConstraint reports whether a view, a policy or a standard body relies on a constraint of t: it names it in ON CONFLICT, or it
// groups by the primary key and returns other columns.
func NeedsConstraint(schema *catalog.Schema, p catalog.StoredSQL, t *catalog.Table, name string) bool {
	if t.HasPrimaryKey() && name == t.KeyName() && strings.Contains(p.Text, "GROUP BY") {
		if _, err := bindStored(schema, p, t); sqlstate.Of(err) == sqlstate.GroupingError {
			return true
		}
	}
	if !strings.Contains(p.Text, "ON CONSTRAINT") {
		return false
	}
	found := false
	statements, _ := parse.Parse(p.Text) // an expression has no such clause
	parse.Walk((&pgquery.ParseResult{Stmts: statements}).ProtoReflect(), func(n any) bool {
		if s, ok := n.(*pgquery.InsertStmt); ok && s.OnConflictClause.GetInfer().GetConname() == name {
			found = found || relationName(schema, s.Relation) == t.QualifiedName()
		}
		return !found
	})
	return found
}

// RenameIn returns a view, a policy or a standard body after tables, columns or constraints that it names have been renamed. renamed
// maps each table of the schema to its new definition.
func RenameIn(schema *catalog.Schema, p catalog.StoredSQL, renamed func(*catalog.Table) *catalog.Table) (string, error) {
	q, err := bindStored(schema, p, nil)
	if err != nil {
		return "", err
	}
	for _, s := range q.statements {
		s.binder.names.keepTableNames(s.tree, renamed)
		s.binder.names.qualify(s.tree, renamed)
	}
	return q.text()
}
