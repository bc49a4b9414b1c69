package query

import (
	"cmp"
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/ddl"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// maxParams is the maximum number of parameters of a statement.
const maxParams = 65_535

// A Prepared is a prepared statement with the types of its parameters and columns. It belongs to the
// session that made it.
type Prepared struct {
	// Params are the types of its parameters.
	Params []value.Type
	// Columns are the columns of the result, nil if it returns no rows.
	Columns []plan.Output
	// Types caches the type numbers (OIDs) of Params for the wire protocol. It is nil until the
	// protocol sets it.
	Types []uint32
	// Empty is true if the query string contains no statement.
	Empty bool

	kind       stepKind
	isQuery    bool // it is a plain query, which may compute its rows on demand
	executes   bool // it is EXECUTE
	hasDomains bool // a parameter is declared as a domain
	sql        string
	control    *pgquery.TransactionStmt // BEGIN, COMMIT and the like; nil for other statements
	declared   []value.Type
	scan       parse.Scanner
	shown      string // the query string of its PREPARE, empty if it comes from the protocol
	since      int64  // when it got its name, in microseconds since 1970
	runs       int64
	kept       *keptPlan               // nil until it has run twice
	entry      *monitor.StatementCount // in pg_stat_statements; nil before its first run
}

// Prepare parses and binds a statement without running it. declared are the types of the first
// parameters, as the client declares them. Those that are Null, and all others, are inferred.
func (s *Session) Prepare(ctx context.Context, sql string, declared []value.Kind) (*Prepared, error) {
	types := make([]value.Type, len(declared))
	for i, k := range declared {
		types[i].Kind = k
	}
	return s.PrepareTypes(ctx, sql, types)
}

// PrepareTypes is like Prepare, but takes whole types, such as varchar or an array of integers. A type that has only an OID is the
// user-defined type with that OID. An error fails the transaction block.
func (s *Session) PrepareTypes(ctx context.Context, sql string, declared []value.Type) (*Prepared, error) {
	s.observed.noteParse()
	p := &Prepared{sql: sql}
	var tree exec.Hold
	defer tree.Release()
	err := s.enterOnce(ctx, &p.scan, func(ctx context.Context) error {
		err := s.holdForParser(&tree, sql)
		if err == nil {
			declared, err = s.resolveTypeOIDs(ctx, declared)
		}
		if err == nil {
			err = s.prepare(ctx, p, declared)
		}
		return s.fail(err)
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// resolveTypeOIDs replaces the types that have only an OID.
func (s *Session) resolveTypeOIDs(ctx context.Context, types []value.Type) ([]value.Type, error) {
	isOID := func(t value.Type) bool { return t.Kind == value.Null && t.OID != 0 }
	if !slices.ContainsFunc(types, isOID) {
		return types, nil
	}
	resolved := slices.Clone(types)
	return resolved, s.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error {
		schema, err := s.schemaFor(ctx, tx)
		for i := 0; err == nil && i < len(types); i++ {
			if isOID(types[i]) {
				resolved[i], err = binder.TypeWithOID(schema, types[i].OID)
			}
		}
		return err
	})
}

// prepare parses and binds a statement, unless its plan is cached, and determines the types of its parameters
// and columns.
func (s *Session) prepare(ctx context.Context, p *Prepared, declared []value.Type) error {
	if err := p.scan.Scan(p.sql); err != nil {
		return err
	}
	n := max(p.scan.Params, len(declared))
	if n > maxParams {
		return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n)
	}
	p.declared = append(make([]value.Type, 0, n), declared...)[:n]
	p.hasDomains = slices.ContainsFunc(declared, func(t value.Type) bool { return t.Domain != 0 })
	st := s.newStatement(request{sql: p.sql, scan: &p.scan, preparedStmt: p})
	s.running.planKey = st.planCacheKey(s)
	p.kind = stepRuns // as all cached plans
	if st.key = s.running.planKey; s.block.isFailed() || s.plans().find(st.key) == nil {
		if err := st.parse(ctx); err != nil {
			return err
		}
		p.kind = stepKindOf(st.node)
		inner := syntax.Innermost(st.node)
		if !syntax.HasPlan(inner) { // a $1 in its text belongs to the function or the statement that it defines
			p.declared = p.declared[:len(declared)]
		}
		for i := 0; i < len(p.declared) && !syntax.IsQueryOrDML(st.node); i++ { // only binding infers them
			p.Params = append(p.Params, cmp.Or(p.declared[i], value.Type{Kind: value.Text}))
		}
		switch {
		case st.node == nil:
			p.Empty = true
			return nil
		case st.node.GetTransactionStmt() != nil:
			p.control = st.node.GetTransactionStmt()
			return nil
		case s.block.isFailed():
			return errBlockFailed()
		case st.node.GetVariableShowStmt() != nil:
			r, err := s.show(st.node.GetVariableShowStmt().Name)
			if err == nil {
				p.Columns = r.Columns
			}
			return err
		case st.node.GetFetchStmt() != nil:
			c, err := s.cursors.Find(st.node.GetFetchStmt().Portalname)
			if err == nil && !st.node.GetFetchStmt().Ismove {
				p.Columns = c.Columns
			}
			return err
		case inner.GetExecuteStmt() != nil:
			p.executes = true
			x, err := s.PreparedNamed(inner.GetExecuteStmt().Name)
			if err == nil {
				p.Columns = columnsAround(st.node, x.Columns)
			}
			return err
		case isBackup(st.node):
			p.Params, p.Columns = backupParams, backupColumns
			return nil
		case st.node.GetCopyStmt() != nil && p.scan.Params > 0:
			return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", p.scan.Params)
		case !syntax.HasPlan(inner), ddl.CreateTableAsOf(st.node) != nil && n == 0:
			p.Columns = columnsAround(st.node, nil)
			return nil
		}
	}
	return s.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error { return st.describe(ctx, tx, p) })
}

// inBlockOrReadOnly runs fn in the current transaction block, or in a read-only transaction of its own.
func (s *Session) inBlockOrReadOnly(ctx context.Context, fn func(tx *txn.Tx) error) error {
	if s.block.tx != nil {
		return fn(s.block.tx)
	}
	return s.engine.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, fn)
}

// describe sets p.Params and p.Columns by the schema that tx sees. Like a statement, it first tries the leased schema, and otherwise
// loads the schema and renews the lease. In a block it first takes the snapshot that the statement would get.
func (st *statement) describe(ctx context.Context, tx *txn.Tx, p *Prepared) (err error) {
	s := st.session
	switch {
	case s.block.tx == nil:
	case tx.PerStatement():
		err = tx.NextSnapshot(ctx)
	case !s.block.has(ranStatement):
		err = tx.RefreshSnapshot(ctx)
	}
	if err != nil {
		return err
	}
	if leased := st.leasedSchema(tx).schema; leased != nil {
		if schema, err := s.overlay.Over(leased); err == nil && st.describeIn(ctx, schema, p) == nil {
			return nil
		}
	}
	schema, err := st.readSchema(ctx, tx)
	if err != nil {
		return err
	}
	return st.describeIn(ctx, schema, p)
}

// describeIn sets p.Params and p.Columns from a cached plan for schema, or else by binding the statement.
func (st *statement) describeIn(ctx context.Context, schema *catalog.Schema, p *Prepared) (err error) {
	schema = st.session.underSearchPath(schema)
	n := len(p.declared)
	for _, c := range st.session.plans().find(st.key) {
		if c.schema == schema && c.fitsText(p.sql, p.scan.Constants) {
			p.Params, p.Columns, p.isQuery = c.query.Params[:n:n], c.columns(c.query.Query), c.command == "SELECT"
			return nil
		}
	}
	node := st.node
	if node == nil {
		if node, err = syntax.ParseOne(p.sql); err != nil {
			return err
		}
	}
	p.isQuery = node.GetSelectStmt() != nil && syntax.IsQueryOrDML(node)
	inner := syntax.Innermost(node)
	c := compiled{schema: schema}
	q, err := c.bindStatement(ctx, st.session.Locale(), p.sql, cmp.Or(ddl.CreateTableAsOf(inner).GetQuery(), inner), nil, st.knownTypes())
	if err != nil {
		return err
	}
	p.Params, p.Columns = q.Params[:len(q.Params)-len(q.Facts)], columnsAround(node, c.columns(q))
	return nil
}

// columnsAround returns the columns of a statement's result, given those of its syntax.Innermost.
func columnsAround(n *pgquery.Node, inner []plan.Output) []plan.Output {
	switch {
	case n.GetExplainStmt() != nil:
		return explainColumns
	case n.GetDeclareCursorStmt() != nil || ddl.CreateTableAsOf(n) != nil:
		return nil
	}
	return inner
}

// RunPrepared runs a prepared statement, with a value for each parameter.
func (s *Session) RunPrepared(ctx context.Context, p *Prepared, args []value.Value) (*Result, error) {
	s.receiveMessage()
	return p.run(ctx, s, args, parent{})
}

func (p *Prepared) run(ctx context.Context, s *Session, args []value.Value, around parent) (*Result, error) {
	if p.Empty {
		return &Result{}, nil
	}
	if len(args) != len(p.declared) {
		return nil, s.fail(sqlstate.New(sqlstate.ProtocolViolation, "bind message supplies %d parameters, but prepared statement requires %d", len(args), len(p.declared)))
	}
	p.runs++
	r := request{sql: p.sql, args: args, scan: &p.scan, preparedStmt: p}
	if p.hasDomains {
		err := s.enterOnce(ctx, &p.scan, func(ctx context.Context) error { return s.fail(s.newStatement(r).checkDomains(ctx)) })
		if err != nil {
			return nil, err
		}
	}
	to := destination(toCaller{})
	if s.running.firstRows > 0 && p.isQuery { // other statements run to their end, also COPY and EXPLAIN of a query
		to = toPortal{}
	}
	return s.execute(ctx, r, around, to)
}

// RunPortal is RunPrepared for a caller that can exchange the rows of a COPY: see Result.Copy. Outside a transaction block, the rows
// from the client are committed by EndImplicitBlock.
func (s *Session) RunPortal(ctx context.Context, p *Prepared, args []value.Value) (*Result, error) {
	s.running.acceptsCopy = true
	defer func() { s.running.acceptsCopy = false }()
	return s.RunPrepared(ctx, p, args)
}

// checkResultColumns checks that the columns are still those that Prepare has announced. p is nil if the statement
// was not prepared.
func (p *Prepared) checkResultColumns(columns []plan.Output) error {
	if p == nil || len(columns) == len(p.Columns) && (len(columns) == 0 || &columns[0] == &p.Columns[0]) {
		return nil
	}
	if !slices.EqualFunc(columns, p.Columns, func(a, b plan.Output) bool { return a.Name == b.Name && a.Type.Base() == b.Type.Base() }) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type")
	}
	return nil
}
