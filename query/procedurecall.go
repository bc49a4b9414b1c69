package query

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Plans call user-defined functions and triggers, like functions of the session. Their own statements run in the
// transaction of the statement around them, while its rows are read: one goroutine does both. The session holds the work
// that they defer to COMMIT, so a statement that calls them runs in a block, if necessary in one of its own.

// maxCallDepth bounds how deep functions and triggers call each other.
const maxCallDepth = 64

// procedureCalls are the calls of one run of a plan.
type procedureCalls struct {
	st     *statement
	tx     *txn.Tx
	began  time.Time // what now() returns
	schema *catalog.Schema
	rows   map[int64][]value.Value // that triggers have returned, by number, until their last column is read
	last   int64
	simple map[string]*compiled // plans of queries without tables, by text and types
}

// newProcedureCalls returns the state for running the procedures of a statement.
func (st *statement) newProcedureCalls(ctx context.Context, tx *txn.Tx, began time.Time) (*procedureCalls, error) {
	schema, err := st.schemaFor(ctx, tx)
	if err != nil {
		return nil, err
	}
	return &procedureCalls{st: st, tx: tx, began: began, schema: schema, rows: map[int64][]value.Value{}, simple: map[string]*compiled{}}, nil
}

// call evaluates a user-defined function, a trigger or a session function, once for each row of args.
func (c *procedureCalls) call(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	var one func(args []value.Value) (value.Value, error)
	key, created := f.CreatedKey()
	switch {
	case created:
		of := c.schema.Functions[key]
		if of == nil {
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "the function has been dropped")
		}
		one = func(args []value.Value) (value.Value, error) { return c.callFunction(ctx, of, args) }
	case f.Name == function.FireTriggers:
		one = func(args []value.Value) (value.Value, error) { return c.fireBefore(ctx, args) }
	case f.Name == function.FiredColumn:
		one = func(args []value.Value) (value.Value, error) {
			return c.firedColumn(args[0].Int(), int(args[1].Int())), nil
		}
	default:
		return c.st.callSession(ctx, f, args)
	}
	list := make([]value.Value, len(args))
	for i := range args {
		var err error
		if list[i], err = one(args[i]); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// callFunction calls a user-defined function.
func (c *procedureCalls) callFunction(ctx context.Context, of *catalog.Function, args []value.Value) (value.Value, error) {
	values := make([]typedValue, len(args))
	for i, v := range args {
		values[i] = typedValue{v, of.Args[i].Type}
	}
	body, err := c.parsedBody(of)
	if err != nil {
		return value.Value{}, err
	}
	f, err := newFrame(ctx, callHost{c}, body, values, nil)
	if err != nil {
		return value.Value{}, err
	}
	var v typedValue
	if of.Language == "sql" {
		v, err = f.runSQLFunction(ctx, of)
	} else {
		v, err = f.runPLpgSQL(ctx, of)
	}
	if err == nil && of.Returns == catalog.ReturnsVoid {
		return value.NewText(""), nil
	}
	if err == nil {
		v, err = f.convert(ctx, v, of.Result)
	}
	return v.v, err
}

// runPLpgSQL runs a function in PL/pgSQL, and returns its result.
func (f *frame) runPLpgSQL(ctx context.Context, of *catalog.Function) (v typedValue, err error) {
	f.returnsValue = of.Returns != catalog.ReturnsVoid
	j, err := f.runOne(ctx, &f.of.Action)
	switch {
	case err != nil || of.Returns == catalog.ReturnsVoid:
		return v, err
	case j.kind != jumpReturn || f.result == nil:
		return v, sqlstate.New(sqlstate.NoReturn, "control reached end of function without RETURN").In("PL/pgSQL function " + of.Name)
	}
	return f.returned, nil
}

// runSQLFunction runs a function in SQL, whose result is the first row of its last statement.
func (f *frame) runSQLFunction(ctx context.Context, of *catalog.Function) (v typedValue, err error) {
	list, err := parse.Parse(of.Body)
	if err != nil {
		return v, err
	}
	for _, s := range list {
		end := len(of.Body)
		if s.StmtLen > 0 {
			end = int(s.StmtLocation + s.StmtLen)
		}
		r, err := f.query(ctx, of.Body[s.StmtLocation:end])
		if err != nil {
			return v, err
		}
		if v = (typedValue{}); len(r.Rows) > 0 && len(r.Columns) > 0 {
			v = typedValue{r.Rows[0][0], r.Columns[0].Type}
		}
	}
	return v, nil
}

// parsedBody returns the syntax tree of a function, which the schema caches.
func (c *procedureCalls) parsedBody(of *catalog.Function) (*plpgsql.Function, error) {
	type result struct {
		of  *plpgsql.Function
		err error
	}
	r, _ := c.schema.Derive("procedure\x00"+of.Key(), func() any {
		body, err := parseProcedure(of)
		return result{body, err}
	}).(result)
	return r.of, r.err
}

// parseProcedure parses the body of a function in PL/pgSQL. For one in SQL it returns a tree with the parameters only.
func parseProcedure(of *catalog.Function) (*plpgsql.Function, error) {
	if of.Language == "sql" {
		f := new(plpgsql.Function)
		for _, a := range of.Args {
			f.Datums = append(f.Datums, plpgsql.Wrapped[plpgsql.Datum]{Kind: plpgsql.Variable, Of: plpgsql.Datum{Name: a.Name}})
		}
		return f, nil
	}
	args := make([]string, len(of.Args))
	for i, a := range of.Args {
		if args[i] = system.NameOf(a.Type); a.Name != "" { // the parser takes a type with a schema for a record
			args[i] = quoteName(a.Name) + " " + args[i]
		}
	}
	returns := of.Returns
	if returns == "" {
		returns = "text" // only the executor needs the type
	}
	return plpgsql.ParseFunction(args, returns, of.Body)
}

// A callHost runs the statements of functions and triggers within a statement.
type callHost struct{ *procedureCalls }

func (c callHost) notice(n *sqlstate.Error) { c.st.notice(n) }

func (c callHost) session() *Session { return c.st.Session }

// run runs a query or a data change in the transaction of the calling statement, with a copy of its session, and reads
// all its rows. n is the syntax tree of sql, or nil to parse it.
func (c callHost) run(ctx context.Context, sql string, n *pgquery.Node, args []typedValue) (r *Result, err error) {
	if n == nil {
		if n, err = parseOne(sql); err != nil {
			return nil, err
		}
	}
	if !isQueryOrDML(n) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "functions and triggers can only run SELECT, INSERT, UPDATE, DELETE and MERGE").
			In("SQL statement \"" + strings.TrimSpace(sql) + "\"")
	}
	outer := c.st.Session
	if outer.calls >= maxCallDepth {
		return nil, sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").With("Functions and triggers call each other more than 64 times.", "")
	}
	inner := *outer
	inner.scan, inner.text, inner.unread, inner.changed, inner.of, inner.lockedKeys, inner.Streams = parse.Scanner{}, nil, nil, nil, nil, nil, false
	inner.calls++
	if inner.now["verify"] == "on" {
		inner.now = inner.now.with("verify", "", false)
	}
	one := &statement{Session: &inner, sql: sql, node: n, scan: &inner.scan, reads: onlySelects(n)}
	key := sql
	for _, a := range args {
		one.args, one.types, key = append(one.args, a.v), append(one.types, a.t), key+"\x00"+string(rune(a.t.Kind))+string(rune(a.t.Element))+strconv.Itoa(int(a.t.OID))
	}
	if p := c.simple[key]; p != nil {
		r, err = one.runPlan(ctx, c.tx, p, c.began)
	} else if err = one.scanText(); err == nil {
		r, err = c.runAndCachePlan(ctx, one, key)
	}
	if err == nil {
		err = r.ReadAll()
	}
	outer.outbox, outer.deferred, outer.lastSequence, outer.numbers = inner.outbox, inner.deferred, inner.lastSequence, inner.numbers
	outer.readsTables = outer.readsTables || inner.readsTables
	return r, withProcedureContext(err, sql)
}

// runAndCachePlan runs a statement, and caches its plan if that reads no table. Most expressions are like that, and run
// for each row.
func (c callHost) runAndCachePlan(ctx context.Context, one *statement, key string) (*Result, error) {
	p, err := one.plan(ctx, c.tx)
	if err != nil {
		return nil, err
	}
	if p.change != nil || len(p.tables) > 0 || p.query.bound.Procedures || p.query.bound.Changes || p.query.bound.Within {
		return one.planAndRun(ctx, c.tx, c.began)
	}
	c.simple[key] = p
	return one.runPlan(ctx, c.tx, p, c.began)
}

// guard runs fn under a savepoint. If fn fails, it rolls back to the savepoint, and discards what fn has added to the
// session's outbox and deferred work. caught is the error of fn; err is set only if the rollback fails.
func (c callHost) guard(_ context.Context, fn func() error) (caught, err error) {
	s := c.st.Session
	at, sent, deferred := c.tx.Savepoint(), s.outbox.mark(), slices.Clip(s.deferred)
	if caught = fn(); caught != nil {
		if err = c.tx.RollbackTo(at); err != nil {
			return nil, errSavepointLost(err)
		}
		s.outbox.rollbackTo(sent)
		s.deferred = deferred
	}
	c.tx.Release(at)
	return caught, nil
}
