package binder

import (
	"context"
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxColumns is PostgreSQL's limit on the columns of a result.
const maxColumns = 1_664

// newQuery returns a copy of q for which the optimizer can use indexes with expressions or predicates.
func newQuery(q plan.Query) *plan.Query { return plan.NewQuery(q, BindIndexExpressions) }

// Bind binds a SELECT or VALUES statement. params are the parameter types that are known; the context determines
// the others. returned are the results of subqueries that ran before, which ResultPlaceholder represents in the syntax tree.
func Bind(schema *catalog.Schema, sql string, s *pgquery.SelectStmt, params []value.Type, returned ...SubqueryResult) (*plan.Query, error) {
	return BindContext(context.Background(), schema, sql, s, params, returned...)
}

// BindContext is like Bind. It stops when ctx ends, and returns its error.
func BindContext(ctx context.Context, schema *catalog.Schema, sql string, s *pgquery.SelectStmt, params []value.Type, returned ...SubqueryResult) (*plan.Query, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}, ctx: ctx, params: slices.Clone(params), returned: returned}
	return b.bindQuery(s)
}

// BindChange is BindInsert, BindUpdate or BindDelete by the type of n, or binds a MERGE. It stops when ctx ends, and returns its error.
func BindChange(ctx context.Context, schema *catalog.Schema, sql string, n *pgquery.Node, params []value.Type, returned ...SubqueryResult) (_ *Change, err error) {
	defer interrupt.Catch(&err)
	b := &binder{resolver: resolver{schema: schema, sql: sql}, ctx: ctx, params: slices.Clone(params), returned: returned}
	return b.bindChange(n)
}

func (b *binder) bindChange(n *pgquery.Node) (*Change, error) {
	switch {
	case n.GetInsertStmt() != nil:
		return b.bindInsert(n.GetInsertStmt())
	case n.GetUpdateStmt() != nil:
		return b.bindUpdate(n.GetUpdateStmt())
	case n.GetDeleteStmt() != nil:
		return b.bindDelete(n.GetDeleteStmt())
	case n.GetMergeStmt() != nil:
		return b.bindMerge(n.GetMergeStmt())
	}
	return nil, b.unsupported(n, "this kind of change")
}

// bindQuery is BindContext for a new binder.
func (b *binder) bindQuery(s *pgquery.SelectStmt) (_ *plan.Query, err error) {
	defer interrupt.Catch(&err)
	rel, out, err := b.query(nil, s, queryOptions{outermost: true})
	if err != nil {
		return nil, err
	}
	q := newQuery(plan.Query{Rel: rel, Locks: b.locks})
	for i, c := range out {
		if c.hidden {
			q.Hidden++ // the last columns, returned as they are stored
			c.typ = c.typ.Bare()
			q.Columns = append(q.Columns, plan.Output{ID: c.id, Type: c.typ})
			continue
		}
		if c.typ.Kind == value.Null { // no context has determined its type
			out[i].typ.Kind = value.Text
		}
		q.Columns = append(q.Columns, plan.Output{Name: c.name, ID: c.id, Type: out[i].typ, From: c.from})
	}
	b.withOutputForms(q)
	q.Params, err = b.parameterTypes()
	plan.SetComparesParams(q, b.comparesParams)
	q.Changes = b.hasModifyingCTE
	q.Last, q.Facts, q.Tables, q.Tells = b.lastID, b.facts, b.tables, b.readsSystemTables || b.functions != nil || b.namesType && len(b.tables) == 0
	q.Needs, q.Procedures, q.SystemTables = b.requiredPrivileges(), b.procedures, b.systemTables
	return q, err
}

// parameterTypes returns the types of the parameters. It fails if one could not be determined.
func (b *binder) parameterTypes() ([]value.Type, error) {
	if err := b.checkRowParams(); err != nil {
		return nil, err
	}
	for i, t := range b.params {
		if t.Kind == value.Null && !b.partial {
			return nil, sqlstate.New(sqlstate.IndeterminateDatatype, "could not determine data type of parameter $%d", i+1)
		}
	}
	return b.params, nil
}

// A binder binds one query, DML statement or expression of a definition: it resolves names and types in the syntax tree, and
// builds the plan.
type binder struct {
	resolver
	ctx    context.Context //nolint:containedctx // it lives for one call; nil: binding cannot be canceled
	params []value.Type
	// facts are the session facts that the last of params carry, and ownParams is the number of params
	// before them.
	facts        []system.Fact
	ownParams    int
	systemTables []*system.Relation
	lastID       plan.ID
	depth        int
	nodes        int
	// deepest is the most that depth has been, also within the CTEs that were read. placedNodes counts the plans of CTEs where they are placed.
	deepest, placedNodes int
	// shared are the rows that the references to the CTEs of a change share.
	shared []*plan.With
	// systemColumns are the system columns whose names occur in the statement.
	systemColumns *[]systemColumn
	// functions are the functions of the system catalog. It is nil until the statement calls one.
	functions *system.Functions
	// rowParams are the untyped parameters in ROW expressions that no cast has converted.
	rowParams []*plan.Expr
	// readsSystemTables is true if the plan contains rows of a system relation.
	readsSystemTables bool
	// setOperand is the latest side of a set operation that was begun.
	setOperand *pgquery.SelectStmt
	// deferredParams has the untyped parameters that such sides select, by the columns that lack their values.
	deferredParams map[plan.ID]*plan.Expr
	// locks become plan.Query.Locks.
	locks           []plan.Lock
	inserts         bool // the statement is an INSERT
	readsTarget     bool // it reads a column of the rows that it changes
	upserts         bool // it has ON CONFLICT
	hasModifyingCTE bool // queries of WITH change rows
	// collation is that of the operands, as far as they are bound, of the expression that is being bound.
	collation value.Collation
	// formerTypes is true within a definition of a table that lacks catalog.Table.WholeTypes. formerBody makes it true in all
	// scopes: see BindFormer.
	formerTypes, formerBody bool
	// partial is true if the statement is a query of WITH. The rest of the text can determine the types of parameters.
	partial  bool
	inserted insertedQuery
	assigned []int // the columns that SET names
	pins
	// boundArguments has the arguments of a call that were bound to choose its overload. Binding them again would be exponential for nested calls.
	boundArguments map[*pgquery.Node]*plan.Expr
	// bound records the result for each expression. It is nil unless the tree is to be printed: see boundTree.
	bound map[*pgquery.Node]*plan.Expr
	literals
	// underPath is true if the definition is bound under the search path of each session that uses it.
	underPath bool
	// storedDefault is true if the expression is a stored default, whose literals do not depend on the session.
	storedDefault bool
	// inlined are the keys of the functions whose bodies, and of the parameters whose defaults, are being bound.
	inlined []string
	// returned are the results of subqueries that ran before the statement.
	returned   []SubqueryResult
	procedures bool // see Query.Procedures
	// comparesParams is the result of plan.ComparesParams.
	comparesParams bool
	// laterForm names a part of the statement that needs meta.FormatQueryForms in a definition. It is empty if there is none.
	laterForm string
	// through are the views through which the statement changes its table.
	through viewChain
	// family is that of the table which the statement changes; may be nil.
	family *inheritance.Family
	// keyless is a table that is bound as if it had no primary key; may be nil.
	keyless *catalog.Table
	// cursorKey is for WHERE CURRENT OF; may be nil.
	cursorKey CursorKey
}

// newID allocates the next column ID of the plan.
func (b *binder) newID() plan.ID {
	interrupt.Check(b.ctx)
	b.lastID++
	return b.lastID
}

// enter counts one more level of nesting and one more bound expression or query, and fails if a limit is exceeded.
func (b *binder) enter() error {
	interrupt.Check(b.ctx)
	b.depth++
	b.deepest = max(b.deepest, b.depth)
	b.nodes++
	return b.checkComplexity()
}

// maxNodes returns how many expressions and queries the statement may have: plan.MaxNodes, plus one for each byte of its
// text. So only copies, such as those of views, can exceed the limit.
func (b *binder) maxNodes() int { return plan.MaxNodes + len(b.sql) }

// checkComplexity returns an error if the statement exceeds a limit.
func (b *binder) checkComplexity() error {
	if err := nesting.Query.Check(b.depth); err != nil {
		return err
	}
	if limit := b.maxNodes(); b.nodes > limit {
		return sqlstate.New(sqlstate.StatementTooComplex, "statement is too complex").
			With(fmt.Sprintf("It has more than %d parts.", limit), "A view, or a WITH query that is NOT MATERIALIZED, counts once for each reference to it.")
	}
	return nil
}

// computeOnce calls bind to build an expression in which e occurs several times. If e is volatile, or calls a stable
// user-defined function for each row, bind gets a reference to it. The result is then a Let that computes e once for each row.
func (b *binder) computeOnce(e *plan.Expr, bind func(e *plan.Expr) (*plan.Expr, error)) (*plan.Expr, error) {
	if !plan.IsVolatile(e) && (!b.procedures || plan.CallsOf(e)&plan.CallsReaderPerRow == 0 || plan.VolatilityOf(e) == plan.ImmutableClass) {
		return bind(e)
	}
	id := b.newID()
	body, err := bind(plan.ColumnRef(id, e.Type))
	if err != nil {
		return nil, err
	}
	return &plan.Expr{Op: plan.Let, Type: body.Type, ID: id, Args: []*plan.Expr{e, body}, At: body.At}, nil
}

// computeEachOnce is computeOnce for several expressions.
func (b *binder) computeEachOnce(list []*plan.Expr, bind func(list []*plan.Expr) (*plan.Expr, error)) (*plan.Expr, error) {
	if len(list) == 0 {
		return bind(nil)
	}
	return b.computeOnce(list[0], func(first *plan.Expr) (*plan.Expr, error) {
		return b.computeEachOnce(list[1:], func(rest []*plan.Expr) (*plan.Expr, error) { return bind(append([]*plan.Expr{first}, rest...)) })
	})
}

// computeAll is computeEachOnce for the items of a list, which can be long. Their calls are made even if bind needs only the first items.
func (b *binder) computeAll(items []*plan.Expr, bind func(items []*plan.Expr) (*plan.Expr, error)) (*plan.Expr, error) {
	i := slices.IndexFunc(items, plan.IsVolatile)
	if i < 0 {
		return bind(items)
	}
	if err := b.enter(); err != nil {
		return nil, err
	}
	defer b.leave()
	return b.computeOnce(items[i], func(item *plan.Expr) (*plan.Expr, error) {
		return b.computeAll(slices.Replace(slices.Clone(items), i, i+1, item), bind)
	})
}

// countCopies counts copies of e against the statement's size limit, and fails if it is exceeded. Nested
// expressions that the plan repeats would otherwise grow exponentially.
func (b *binder) countCopies(e *plan.Expr, copies int) error {
	b.nodes += copies * plan.ExprSize(e, b.maxNodes())
	return b.checkComplexity()
}

// leave ends the level of nesting that enter began.
func (b *binder) leave() { b.depth-- }

// queryOptions say how a query is used. They do not apply to its subqueries. The zero value is for an ordinary subquery.
type queryOptions struct {
	// outermost is true if the query is the statement itself. Only then does it return the keys of its locked rows, and can its WITH clause change rows.
	outermost bool
	// keepUnknown is true if literals in the result keep the type unknown, because the enclosing statement determines it.
	keepUnknown bool
	// locks has the locking clauses that it inherits as an item of FROM; may be nil.
	locks *lockingQuery
}

// query binds a query of any form with its WITH clause, ORDER BY and LIMIT: a SELECT, a set operation, VALUES, or the
// placeholder of a subquery that ran before. It returns the plan and the columns of its result.
func (b *binder) query(outer *scope, s *pgquery.SelectStmt, opts queryOptions) (plan.Rel, []namedColumn, error) {
	if err := b.enter(); err != nil {
		return nil, nil, err
	}
	defer b.leave()
	defer b.restoreOperands(b.withoutOperands())
	if err := b.refuseInto(s); err != nil {
		return nil, nil, err
	}
	withScope := &scope{outer: outer}
	if s.WithClause != nil {
		level := nestedWith
		if opts.outermost {
			level = topLevelWith
		}
		if err := b.bindWith(withScope, s, s.WithClause, level); err != nil {
			return nil, nil, err
		}
	}
	opts.locks = opts.locks.with(s)
	var rel plan.Rel
	var out []namedColumn
	var err error
	switch result := b.resultFor(s); {
	case result != nil:
		rel, out = b.returnedRows(result, opts.keepUnknown)
	case s.Op != pgquery.SetOperation_SETOP_NONE:
		rel, out, err = b.setOperation(withScope, s)
	case len(s.ValuesLists) > 0:
		rel, out, err = b.values(withScope, s.ValuesLists)
	default:
		rel, out, err = b.bindSelect(withScope, s, opts)
	}
	if err != nil {
		return nil, nil, err
	}
	if s.Op != pgquery.SetOperation_SETOP_NONE || len(s.ValuesLists) > 0 {
		if err := opts.locks.refuse(s, false, false, false); err != nil {
			return nil, nil, err
		}
		if rel, err = b.sortResult(outer, rel, out, s); err != nil {
			return nil, nil, err
		}
	}
	locksRows := opts.locks != nil && len(opts.locks.locks) > 0
	if rel, err = b.limit(withScope, rel, s, locksRows); err == nil && locksRows {
		rel, out = b.lockRows(rel, out, s, opts.locks, opts.outermost)
	}
	if err != nil {
		return nil, nil, err
	}
	rel = plan.Define(withScope.shared, rel)
	if len(s.LockingClause) > 0 && !opts.outermost {
		plan.OuterColumns(rel).Each(func(plan.ID) { b.laterForm = "a correlated subquery that locks rows" })
	}
	return rel, out, nil
}

// sortResult binds the ORDER BY of a set operation or of VALUES, which only sees the columns out of the result.
func (b *binder) sortResult(outer *scope, rel plan.Rel, out []namedColumn, s *pgquery.SelectStmt) (plan.Rel, error) {
	sorted := &scope{outer: outer, sources: []*source{{columns: out}}, place: "ORDER BY"}
	keys, err := b.orderBy(sorted, s.SortClause, out, nil)
	if err != nil {
		return nil, err
	}
	if s.Op != pgquery.SetOperation_SETOP_NONE && slices.ContainsFunc(keys, func(k plan.Key) bool { return k.Expr.Op != plan.Column }) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "invalid UNION/INTERSECT/EXCEPT ORDER BY clause").
			With("Only result column names can be used, not expressions or functions.", "Add the expression/function to every SELECT, or move the UNION into a FROM clause.")
	}
	if len(keys) > 0 {
		rel = &plan.Sort{Input: rel, Keys: keys}
	}
	return rel, nil
}

// refuseInto returns an error for an INTO, which only a statement by itself may have.
func (b *binder) refuseInto(s *pgquery.SelectStmt) error {
	if s.IntoClause != nil {
		return sqlstate.New(sqlstate.SyntaxError, "SELECT ... INTO is not allowed here").At(b.positionOf(s.IntoClause.Rel.Location))
	}
	return nil
}
