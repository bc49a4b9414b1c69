package query

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/invariant"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// syntaxTree returns the tree to bind. With private, the caller may change the tree.
func (r *request) syntaxTree(private bool) (*pgquery.Node, error) {
	switch {
	case r.sharesNode && r.node != nil:
		return proto.CloneOf(r.node), nil
	case r.node == nil || private:
		return syntax.ParseOne(r.sql)
	}
	return r.node, nil
}

// bind resolves the names and types of the tree n, and records in c what the statement reads, changes and needs. With lift,
// constants become parameters where possible.
func (st *statement) bind(ctx context.Context, c *compiled, n *pgquery.Node, lift bool) (q *plan.Query, err error) {
	params := st.knownTypes()
	if st.scan.Params > len(params) { // its number would be that of a lifted constant
		return nil, errNoParameter(st.scan.Params)
	}
	if lift && st.kind != byForeignKey {
		if params, err = st.liftConstants(c, n, params); err != nil {
			return nil, err
		}
	}
	if st.refreshed != nil || st.kind == byForeignKey { // these run as an owner, under the client's search path
		binder.MarkStored(n)
	}
	q, err = st.bindTree(ctx, c, n, params)
	if err == nil && slices.ContainsFunc(q.Tables, (*catalog.Table).HasRowSecurity) {
		q, err = st.bindWithPolicies(ctx, c, n, params)
	}
	if err != nil {
		return nil, err
	}
	if len(c.lifted) > 0 && plan.ComparesParams(q) {
		return nil, errEqualConstants
	}
	if err := refuseUnfilled(q.Tables); err != nil {
		return nil, err
	}
	if st.embedded != nil || st.kind == byWithClause {
		q.KeepStoredForm()
	}
	if st.embedded != nil {
		limitRows(q, st.embedded.RowLimit)
	}
	c.facts, c.needs = q.Facts, q.Needs
	c.forOwners = slices.ContainsFunc(c.needs, func(n plan.RequiredPrivilege) bool { return n.Owner() != 0 })
	if c.tables = q.Tables; c.change != nil {
		related := c.schema.Related(c.change.Table)
		c.tables, c.references = append(c.tables[:len(c.tables):len(c.tables)], related...), len(related) > 0
		c.actionsFire = actionsMayFire(c.change, related)
		if f := binder.RoutedFamily(c.change); f != nil && binder.EnvironmentOf(ctx).Members != nil {
			q.Procedures = q.Procedures || mayFireInFamily(c.schema, c.change, f)
		}
	}
	c.listTableLocks(q)
	c.tableless = c.change == nil && !q.Tells && !q.Procedures && len(q.Tables) == 0 && !plan.ReadsTables(q.Rel) && len(q.Needs) == 0
	return q, nil
}

// bindTree is bindStatement with the rules for the place of the statement.
func (st *statement) bindTree(ctx context.Context, c *compiled, n *pgquery.Node, params []value.Type) (*plan.Query, error) {
	if st.inBody {
		defer func(caller *catalog.Schema) { c.schema = caller }(c.schema)
		c.schema = binder.ScopeOfBody(c.schema, st.session.calls.function)
	}
	switch {
	case st.kind == byWithClause:
		env := binder.EnvironmentOf(ctx)
		env.IsWithQuery = true
		ctx = binder.WithEnvironment(ctx, env)
	case st.embedded != nil && st.embedded.FormerTypes && n.GetSelectStmt() != nil:
		c.command = "SELECT"
		return binder.BindFormer(ctx, c.schema, st.sql, n.GetSelectStmt(), params, st.returned...)
	}
	return c.bindStatement(ctx, st.session.Locale(), st.sql, n, st.session.cursors.CurrentKey, params, st.returned...)
}

// actionsMayFire reports whether the foreign keys of the tables that are related to a change can fire triggers.
func actionsMayFire(c *binder.Change, related []*catalog.Table) bool {
	return (c.Old || c.Conflict != nil) && slices.ContainsFunc(related, func(t *catalog.Table) bool { return len(t.Triggers) > 0 && len(t.ForeignKeys) > 0 })
}

// errEqualConstants makes a statement keep its constants, since equal ones would become different parameters.
var errEqualConstants = errors.New("query: the plan depends on which constants are equal")

func errNoParameter(n int) error {
	return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n)
}

// limitRows ends a query of a procedure after the rows that it reads, unless n is 0.
func limitRows(q *plan.Query, n int) {
	if n > 0 && plan.SoleExpression(q) == nil {
		q.Rel = plan.LimitRows(q.Rel, n)
	}
}

// bindStatement binds a SELECT, CALL, INSERT, UPDATE, DELETE or MERGE, and sets c.command and c.change. It returns the query for the
// result rows, or for the rows to change. key is for WHERE CURRENT OF; it is nil if the statement does not run.
func (c *compiled) bindStatement(ctx context.Context, locale value.Locale, sql string, n *pgquery.Node, key binder.CursorKey, params []value.Type, returned ...binder.SubqueryResult) (q *plan.Query, err error) {
	switch {
	case binder.CurrentOf(n) != "":
		c.command = map[bool]string{true: "UPDATE", false: "DELETE"}[n.GetUpdateStmt() != nil]
		c.change, err = binder.BindCurrentOf(ctx, c.schema, sql, n, key, params, returned...)
	case n.GetSelectStmt() != nil:
		c.command = "SELECT"
		return binder.BindContext(ctx, c.schema, sql, n.GetSelectStmt(), params, returned...)
	case n.GetCallStmt() != nil:
		c.command = "CALL"
		q, err = binder.BindCall(c.schema, sql, n.GetCallStmt(), params)
		c.outputArguments = n.GetCallStmt().Outargs
		return q, err
	case n.GetInsertStmt() != nil:
		c.command = "INSERT"
		c.change, err = binder.BindChange(ctx, settings.SchemaForInsert(c.schema, n.GetInsertStmt(), locale), sql, n, params, returned...)
	case n.GetUpdateStmt() != nil:
		c.command = "UPDATE"
		c.change, err = binder.BindChange(ctx, c.schema, sql, n, params, returned...)
	case n.GetDeleteStmt() != nil:
		c.command = "DELETE"
		c.change, err = binder.BindChange(ctx, c.schema, sql, n, params, returned...)
	case n.GetMergeStmt() != nil:
		c.command = "MERGE"
		c.change, err = binder.BindChange(ctx, c.schema, sql, n, params, returned...)
	default:
		return nil, errUnsupported(n)
	}
	if err != nil {
		return nil, err
	}
	return c.change.Rows, nil
}

// optimize completes c with the plans of the bound query q, of the further stages of a change, and of ON CONFLICT DO UPDATE. With cached,
// it also records the selectivity classes of the arguments, by which the plan cache chooses among plans.
func (st *statement) optimize(ctx context.Context, c *compiled, q *plan.Query, cached bool) error {
	all := st.statistics
	st.statistics = c.statistics // each part of the plan keeps them
	defer func() { st.statistics = all }()
	args, err := st.params(c)
	if err == nil && c.change != nil {
		q, c.steps, err = st.planRowSteps(ctx, c.schema, c.change)
		if q == c.change.Rows { // later stages would look at the rows
			plan.AllowReferences(q, rowwriter.CarriedColumns(c.schema, c.change))
		}
	}
	if err == nil {
		c.query, err = st.optimizeForSession(ctx, q, args)
	}
	if err != nil {
		return err
	}
	if c.change == nil || c.change.Conflict == nil && q == c.change.Rows {
		c.needs = c.query.needs
	}
	st.planLocks(c)
	if cached {
		c.query.compileRowPlan()
		for i := range c.query.choices {
			c.classes = append(c.classes, c.argumentClass(i, st))
		}
	}
	if c.change == nil || c.change.Conflict == nil {
		return nil
	}
	if update := c.change.Conflict.Update; update != nil {
		if q, c.updateSteps, err = st.planRowSteps(ctx, c.schema, update); err == nil {
			c.update, err = st.optimizeForRow(ctx, q)
		}
	}
	if err == nil {
		c.steps.viewCheck, err = st.optimizeForRow(ctx, c.change.Conflict.Check)
	}
	return err
}

// planRowSteps decides which steps the rows of a change take after its source, and returns that.
func (st *statement) planRowSteps(ctx context.Context, schema *catalog.Schema, c *binder.Change) (source *plan.Query, steps rowSteps, err error) {
	bound := binder.StagesOf(c)
	steps.triggers = bound.Triggers
	if c.New && c.Table.IsPartition() && binder.RoutedFamily(c) == nil {
		steps.checksBounds = !c.Old || c.Merges != nil || binder.MayLeaveBounds(schema, c.Table, c.Sets)
		steps.refusesMoves = binder.NamesFamily(c) && hasTriggerOfParent(steps.triggers)
	}
	if steps.completion, err = st.optimizeForRow(ctx, bound.Completion); err == nil {
		steps.returning, err = st.optimizeForRow(ctx, bound.Returning)
	}
	return bound.Source, steps, err
}

// optimizeForRow optimizes a query that runs for each row of a change. It returns nil for nil.
func (st *statement) optimizeForRow(ctx context.Context, q *plan.Query) (*plannedQuery, error) {
	if q == nil {
		return nil, nil
	}
	planned, err := st.optimizeForSession(ctx, q, nil)
	if err == nil {
		planned.compileRowPlan()
	}
	return planned, err
}

// optimizeForSession is optimizeQuery with the session's settings. It rewrites q for the session's text style.
func (st *statement) optimizeForSession(ctx context.Context, q *plan.Query, args []value.Value) (*plannedQuery, error) {
	now := st.session.settings.Now()
	if err := settings.FollowChanges(q); err != nil {
		return nil, err
	}
	if style := now.TextStyle(); style != (settings.TextStyle{}) {
		q.Rel = style.Apply(q.Rel)
	}
	return optimizeQuery(ctx, q, now.JoinOptions(), st.statistics, args)
}

// A plannedQuery is a query with its plan and program. It is safe for concurrent use.
type plannedQuery struct {
	*plan.Query
	bound     *plan.Query              // before optimization
	optimized *plan.Query              // before distribution
	needs     []plan.RequiredPrivilege // those of bound that remain after optimization
	choices   []plan.ParameterPredicate
	program   *exec.Program
	rowPlan   *exec.RowPlan                   // nil unless the query reads few rows by key
	pagePlan  *exec.RowPlan                   // nil unless it reads few rows otherwise, so that a run may need the program
	drawsMany bool                            // in a cluster these two would make a round trip for each number of a sequence
	scans     atomic.Pointer[[]*atomic.Int64] // see countScans
	calls     plan.Calls                      // of user-defined functions; 0 unless bound.Procedures
	known     *plan.OptimizerInput            // for estimates; nil without statistics
}

// optimizeQuery rewrites a bound query, orders its joins, distributes it over shards and compiles it for package exec. The
// estimates use the statistics of tables and args, the arguments of the first execution.
func optimizeQuery(ctx context.Context, q *plan.Query, joins plan.JoinOptions, statistics *catalog.AllStatistics, args []value.Value) (*plannedQuery, error) {
	joins, known := optimizerInput(joins, statistics, args)
	r := &plannedQuery{bound: q}
	if len(known.Tables) > 0 {
		r.known = known
	}
	best, distributed, err := joins.Plan(ctx, q, known)
	if err != nil {
		return nil, err
	}
	if invariant.Enabled {
		copied := plan.CopiedVolatileCall(q.Rel, best.Rel)
		invariant.Always(copied == nil, "the optimizer has copied %v in\n%s", copied, plan.Tree(q.Rel))
	}
	r.needs = q.Needs
	if !q.Changes { // otherwise parts of the query run by plans of their own
		r.needs = binder.WithoutUnusedCalls(q.Needs, best.Rel)
	}
	r.Query, r.optimized, r.choices = distributed, best, plan.ParameterPredicates(best.Rel, known)
	if q.Procedures {
		r.calls = plan.CallsBelow(r.Rel) &^ plan.CallsLock
	}
	plan.MarkCarried(q, distributed)
	r.program, err = exec.CompileContext(ctx, r.Rel, r.Outputs())
	return r, err
}

// optimizerInput returns what the optimizer knows of the cluster, the tables and the arguments. statistics may be nil.
func optimizerInput(joins plan.JoinOptions, statistics *catalog.AllStatistics, args []value.Value) (plan.JoinOptions, *plan.OptimizerInput) {
	joins.Local = statistics != nil && statistics.Alone
	known := &plan.OptimizerInput{Params: slices.Clone(args), Now: value.NewTimestamp(time.Now().UTC().UnixMicro()), Local: joins.Local}
	if statistics != nil {
		known.Divided = statistics.Divided
	}
	if statistics != nil && len(statistics.Tables) > 0 {
		known.Tables = statistics.Tables
	}
	return joins, known
}

// compileRowPlan lets a query that reads few rows run one row at a time. That pays if it runs more than once.
func (q *plannedQuery) compileRowPlan() {
	switch p := exec.CompileSmallQuery(q.Query, q.estimates()); {
	case !shortcut.RowPlan.Take(p != nil):
	case p.BeginsWithPage():
		q.pagePlan = p
	default:
		q.rowPlan = p
	}
	q.drawsMany = cmp.Or(q.rowPlan, q.pagePlan) != nil && cmp.Or(q.rowPlan, q.pagePlan).CallsSession() && plan.DrawsForManyRows(q.Rel)
}

// estimates returns the estimated rows of operators, for one goroutine. It returns nil without statistics.
func (q *plannedQuery) estimates() func(plan.Rel) float64 {
	if q.known == nil {
		return nil
	}
	var e *plan.Estimator
	return func(rel plan.Rel) float64 {
		if e == nil {
			e = plan.NewEstimator(q.known)
			e.Rows(q.Rel) // computes the estimates for the inputs of fragments first
		}
		return e.Rows(rel)
	}
}

// refuseUnfilled returns an error if one of the tables of a statement is a materialized view WITH NO DATA.
func refuseUnfilled(tables []*catalog.Table) error {
	for _, t := range tables {
		if t.View != nil && t.View.Unfilled {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "materialized view %q has not been populated", t.Name).
				With("", "Use the REFRESH MATERIALIZED VIEW command.")
		}
	}
	return nil
}

// A permission records the last role that was allowed to run a plan. As the privileges on tables are part of the schema
// that the plan is for, only the roles can change. So a cached plan is checked again if another role runs it, or roles
// have changed.
type permission struct {
	roles *catalog.Roles
	role  uint32
	owner uint32 // the owner of the database
}

// permitted is the latest permission of a plan.
type permitted struct{ atomic.Pointer[permission] }

// permit returns an error if the session's role lacks a privilege that a plan needs. It caches a success in the plan.
// Trusted statements are not checked.
func (st *statement) permit(ctx context.Context, c *compiled) error {
	if st.trusted {
		return nil
	}
	a, err := st.session.authority(ctx)
	if err != nil || a.Super && !c.forOwners {
		return err
	}
	if st.refreshed != nil {
		return a.RequirePrivileges(c.schema, acl.PrivilegesOfRefresh(st.refreshed, c.needs))
	}
	last := c.permitted.Pointer.Load()
	if last != nil && *last == (permission{a.VersionOfRoles(), a.ID(), a.DatabaseOwner}) {
		return nil
	}
	if err := a.RequirePrivileges(c.schema, c.needs); err != nil {
		return err
	}
	c.permitted.Pointer.Store(&permission{a.VersionOfRoles(), a.ID(), a.DatabaseOwner})
	return nil
}

// insertPrivilege returns what a COPY FROM needs on its table.
func (c *Copy) insertPrivilege() plan.RequiredPrivilege {
	return acl.RequiredOnColumns(c.table, catalog.MayInsert, c.tableIndex)
}

// permit returns an error if the session may not run a COPY FROM.
func (c *Copy) permit(ctx context.Context, schema *catalog.Schema) error {
	a, err := c.s.authority(ctx)
	if err != nil || a.Super && c.table.Dependencies == nil { // a dependency could be a SECURITY DEFINER function
		return err
	}
	if a.Answer(binder.Question{Table: c.table}) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY FROM not supported with row-level security").With("", "Use INSERT statements instead.")
	}
	calls, err := binder.CallsOfCopy(schema, c.table, c.tableIndex)
	if err != nil {
		return err
	}
	return cmp.Or(a.RequirePrivilege(schema, c.insertPrivilege()), a.RequirePrivileges(schema, calls))
}

// requirePrivileges returns an error if the session's role lacks one of some privileges.
func (s *Session) requirePrivileges(ctx context.Context, schema *catalog.Schema, needs []plan.RequiredPrivilege) error {
	a, err := s.authority(ctx)
	if err != nil {
		return err
	}
	return a.RequirePrivileges(schema, needs)
}

// A query uses a partial index if its conditions imply that of the index, and an expression index if it has the same expression. Both
// depend on constants, as in status = 'open'. So a constant that some index has stays part of the plan if it is in a WHERE clause,
// instead of becoming a parameter that other constants share.

// indexConstants returns the constants in the expressions and conditions of all indexes, nil if there are none.
func indexConstants(s *catalog.Schema) map[string]bool {
	return s.Derive("index constants", func() any {
		var known map[string]bool
		for _, text := range s.TermTexts(schemaindex.IndexConstant, "") {
			if known == nil {
				known = map[string]bool{}
			}
			known[text] = true
		}
		return known
	}).(map[string]bool) //nolint:forcetypeassert // see the function
}

// constantText returns a constant without its quotes: indexes have '5'::bigint for the 5 of a query.
func constantText(sql string) string { return strings.Trim(sql, "'") }
