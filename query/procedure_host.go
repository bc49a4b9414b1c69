package query

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A callHost has what the hosts of volatile and stable functions share. c is the command of their caller.
type callHost struct{ c *command }

func (h callHost) Notice(n *sqlstate.Error) { h.c.session.notice(n) }

func (h callHost) Now() value.Value { return value.NewTimestamp(h.c.began.UnixMicro()) }

func (h callHost) Environment() plexec.Environment {
	s := h.c.session
	return plexec.Environment{Settings: s.settings.Now(), Role: s.identity.ContextRole(), Definitions: s.calls.definitions}
}

func (h callHost) VisibleSchema(ctx context.Context) (schema *catalog.Schema, err error) {
	s := h.c.session
	switch schema = h.c.schema; {
	case s.overlay.IsEditing():
		schema, err = s.schemaFor(ctx, h.c.tx)
	case schema == nil: // DO reads the catalog only if it needs to, as that can take a round trip
		schema, err = s.schemaFor(ctx, h.c.tx)
		h.c.schema = schema
	}
	return s.underSearchPath(schema), err
}

// Prepare gives a plan its key in the plan cache. It plans an expression at once, to see whether the interpreter can evaluate it.
func (h callHost) Prepare(ctx context.Context, p *plexec.Plan) error {
	if p.Key = h.c.session.embeddedPlanKey(p); !p.IsExpression {
		return nil
	}
	c, err := h.plan(ctx, p, make([]value.Value, len(p.Types)))
	if err != nil {
		return plexec.WithContext(err, p.Text)
	}
	const both = plan.CallsReader | plan.CallsWriter // the first must not see what the second writes, which needs a command
	if c.query.calls&both != both {
		p.SetExpression(c.query.Query, c.schema)
	}
	return nil
}

// embeddedPlanKey returns the key of a procedure's statement in the plan cache, nil if it is too long. No key of a client's statement
// begins with the same byte.
func (s *Session) embeddedPlanKey(p *plexec.Plan) []byte {
	if len(p.Text) > maxKey {
		return nil
	}
	key := append(make([]byte, 0, 64+len(p.Text)+len(p.Variant)+16*len(p.Types)), 0xfa)
	key = append(append(append(s.settings.Now().AppendPlanKey(key), 0xff), p.Text...), 0)
	if p.FormerTypes {
		key = append(key, 0xff)
	}
	key = append(key, p.Variant...)
	for _, t := range p.Types {
		key = append(key, 0, byte(t.Kind), byte(t.Element), byte(t.Collation))
		for _, n := range []uint32{cmp.Or(t.Domain, system.TypeOID(t)), uint32(t.Size), uint32(t.Scale)} {
			key = binary.LittleEndian.AppendUint32(key, n)
		}
		key = append(key, t.Definition...)
	}
	return key
}

// noConstants stands for the scanner of a statement whose constants are all part of its plan. It is never changed.
var noConstants parse.Scanner

// embeddedRequest returns the request for a query or a change of a procedure.
func embeddedRequest(p *plexec.Plan, args []value.Value, variables exec.Variables) request {
	return request{
		sql: p.Text, node: p.Node, sharesNode: true, args: args, types: slices.Clip(p.Types), scan: &noConstants, key: p.Key, reads: !p.Writes,
		embedded: p, variables: variables, inBody: p.HasScope,
	}
}

func embeddedDestination(p *plexec.Plan) destination {
	if p.OnDemand {
		return toLoop{}
	}
	return toCaller{}
}

// plan returns the plan of a query or a change of a procedure.
func (h callHost) plan(ctx context.Context, p *plexec.Plan, args []value.Value) (*compiled, error) {
	return h.c.session.newStatement(embeddedRequest(p, args, nil)).plan(ctx, h.c.tx, h.c.began)
}

// runNested calls run, which runs a statement inside the session's present one. The rows of a long result are in a temporary file.
func (h callHost) runNested(sql string, run func() (*Result, error)) (plexec.Result, error) {
	s := h.c.session
	defer s.resumeStatement(s.suspendStatement())
	r, err := run()
	if err != nil {
		s.running.closeUnread()
		return plexec.Result{}, plexec.WithContext(err, sql)
	}
	result := plexec.Result{Command: r.Command, Changed: r.Changed, Columns: r.Columns, Rows: r.Rows, More: r.More, Resources: r}
	result.Fetch = h.fetchForProcedure(r, sql)
	if call := s.running.call; call != nil {
		result.OutputArguments = call.outputArguments
	}
	return result, nil
}

// blockSavepoint names the savepoints of exception handlers. No client can use this name.
const blockSavepoint = "\x00handler"

// Guard runs fn under a savepoint, and rolls back to it if fn fails. It first writes what is pending, which that must not undo.
func (h callHost) Guard(ctx context.Context, fn func() error) (caught, err error) {
	s := h.c.session
	if err := cmp.Or(s.writeLoadsInBlock(ctx), s.calls.flush(ctx)); err != nil {
		return nil, err
	}
	s.addSavepoint(blockSavepoint)
	caught = s.db.AsSQL(fn()) // without its code, WHEN OTHERS would catch a conflict
	if caught != nil {
		if err := s.stopError(); err != nil { // no handler may catch it
			return nil, err
		}
		err = s.rollbackToSavepoint(ctx, blockSavepoint)
	}
	return caught, cmp.Or(err, s.block.releaseSavepoint(blockSavepoint))
}

// callFor calls a function for an expression that the interpreter evaluates. A stable function reads the writes before a command.
func (h callHost) callFor(ctx context.Context, p *plexec.Plan, before txn.Command, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	if f.User == nil {
		return h.c.session.callSession(ctx, f, args)
	}
	return (&command{session: h.c.session, tx: h.c.tx, schema: p.Schema, began: h.c.began, before: before}).call(ctx, f, args)
}

// A stableHost runs the queries of a stable or immutable function, which read what its caller reads.
type stableHost struct{ callHost }

func (h stableHost) Run(ctx context.Context, p *plexec.Plan, args []value.Value, variables exec.Variables) (plexec.Result, error) {
	caller := within(byStableFunction, h.c.tx, h.c.began)
	caller.before = h.c.before
	return h.runNested(p.Text, func() (*Result, error) {
		return h.c.session.execute(ctx, embeddedRequest(p, args, variables), caller, embeddedDestination(p))
	})
}

func (h stableHost) Call(ctx context.Context, p *plexec.Plan, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	return h.callFor(ctx, p, h.c.before, f, args)
}

// A volatileHost runs the statements of a volatile function or of DO. Each is a command of its own, and sees all earlier writes. At READ
// COMMITTED it also sees all that was committed before it, such as the work of the last holder of a lock for which the function has waited.
type volatileHost struct{ callHost }

func (h volatileHost) Run(ctx context.Context, p *plexec.Plan, args []value.Value, variables exec.Variables) (r plexec.Result, err error) {
	s, tx := h.c.session, h.c.tx
	if err := h.flushFor(ctx, p, args); err != nil {
		return r, err
	}
	if p.Node.GetVariableSetStmt() == nil || !h.mayEndTransaction() { // SET TRANSACTION can follow a COMMIT
		s.block.note(ranStatement)
	}
	if s.locks.HoldsAny() && locksStoredRows(p.Node) {
		s.completeUnlocks(ctx)
	}
	defer tx.WriteAs(tx.WriteAs(tx.NextCommand()))
	return h.runNested(p.Text, func() (r *Result, err error) {
		run := func() (*Result, error) {
			if p.IsUtility {
				return h.runUtility(ctx, p, args)
			}
			return s.execute(ctx, embeddedRequest(p, args, variables), within(byVolatileFunction, tx, h.c.began), embeddedDestination(p))
		}
		if !tx.PerStatement() {
			return run()
		}
		err = tx.Nest(func() (err error) {
			r, err = run()
			return err
		})
		return r, err
	})
}

// flushFor writes the pending rows of the running commands, unless a statement cannot notice them.
func (h volatileHost) flushFor(ctx context.Context, p *plexec.Plan, args []value.Value) error {
	calls := &h.c.session.calls
	if !calls.isChanging(func(*catalog.Table) bool { return true }) {
		return nil
	}
	if p.Key != nil {
		if c, err := h.plan(ctx, p, args); err == nil && !c.runsOthers() && !calls.isChanging(c.uses) {
			return nil
		}
	}
	return calls.flush(ctx)
}

// runUtility runs a statement without a plan, such as DDL, as in a transaction block.
func (h volatileHost) runUtility(ctx context.Context, p *plexec.Plan, args []value.Value) (*Result, error) {
	s := h.c.session
	if p.Node.GetTransactionStmt() != nil || p.Node.GetCopyStmt() != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "unsupported transaction command or COPY in a function")
	}
	defer func(state blockState) { s.block.state = state }(s.block.state) // a handler may catch the error
	s.block.handle(eventBegin)
	s.calls.definitions++
	utility := request{sql: p.Text, node: proto.CloneOf(p.Node), args: args, types: slices.Clip(p.Types), scan: &s.running.scan}
	if err := cmp.Or(utility.scanText(), utility.cutShardClause()); err != nil {
		return nil, err
	}
	r, err := s.execute(ctx, utility, parent{kind: byUtility}, toCaller{})
	if err == nil && s.block.tx != h.c.tx && h.mayEndTransaction() {
		err = h.followTransaction(ctx)
	}
	if err != nil {
		return nil, err
	}
	s.running.setsConfig = s.running.setsConfig || p.Node.GetVariableSetStmt() != nil
	if s.overlay.IsEditing() && slices.ContainsFunc(s.calls.commands, func(c *command) bool { return len(c.tables) > 0 }) {
		schema, err := s.schemaFor(ctx, h.c.tx)
		if err == nil {
			err = s.calls.checkDefinitions(schema)
		}
		if err != nil {
			return nil, err
		}
	}
	return r, r.Detach()
}

func (h volatileHost) Call(ctx context.Context, p *plexec.Plan, f *function.Scalar, args [][]value.Value) (list []value.Value, err error) {
	tx := h.c.tx
	if f.User == nil || !f.User.Stable || p.Schema.Functions[f.User.Key].Volatility == "immutable" {
		return h.callFor(ctx, p, 0, f, args)
	}
	if err := h.c.session.calls.flush(ctx); err != nil {
		return nil, err
	}
	call := func() (err error) {
		if err = tx.NextSnapshot(ctx); err == nil {
			list, err = h.callFor(ctx, p, tx.NextCommand(), f, args)
		}
		return err
	}
	if tx.PerStatement() {
		err = tx.Nest(call)
	} else {
		err = call()
	}
	return list, err
}
