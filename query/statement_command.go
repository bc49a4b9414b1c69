package query

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A statement can run others: those of its functions and triggers, the actions of its foreign keys, and its WITH queries. As in
// PostgreSQL, each gets a command number from the transaction. A query reads the writes of earlier commands only, so it does not see what
// its functions write meanwhile. The statements of a volatile function are later commands, and see the rows that their caller has changed
// so far. Those of a stable function read what their caller reads.
//
// A changed row need not be written before a later command can see it. Until then it is pending, and is written with the others of its
// batch.

// A command is one execution of a statement that runs others. Statements that run none need none.
type command struct {
	session   *Session
	tx        *txn.Tx
	schema    *catalog.Schema
	tables    []*catalog.Table // that the statement uses
	began     time.Time        // what now() returns
	plannedAt hlc.Timestamp    // at which schema is valid

	number, outer txn.Command // its writes carry number, and afterwards those of the transaction carry outer again
	before        txn.Command // its queries read the writes before this command; 0: all
	pinned        bool        // see pin
	hasParts      bool        // it has WITH queries that change rows
	isAction      bool        // of a foreign key, whose checks and AFTER triggers wait for the end of the outer statement
	failedFlush   bool        // pending rows are lost

	spools   *exec.Spools // for all parts; nil without hasParts
	stable   stableResults
	pending  []pendingRows
	foreign  *foreignKeys // nil until a change needs it
	triggers *triggerQueue
	changing []*triggerGroup // the changes whose AFTER STATEMENT triggers are not queued yet
}

// pendingRows are changed rows that are not written yet.
type pendingRows interface {
	changedTable() *catalog.Table
	// flush writes them, and queues their checks and triggers. last is true if the statement writes no others afterwards.
	flush(ctx context.Context, last bool) error
	close()
}

// A callStack describes the functions, triggers and DO statements that are running.
type callStack struct {
	depth, triggerDepth int
	commands            []*command        // the outermost first
	cache               *procedureCache   // nil until a statement runs a procedure
	definitions         int               // see plexec.Environment
	inline              []*command        // those of DO, which have no number
	atomic              int               // the running calls of which isAtomic is true
	function            *catalog.Function // the innermost that an expression or CALL has started
}

// push counts a call, and fails if calls are nested too deeply. Otherwise pop must follow.
func (c *callStack) push() error {
	err := nesting.Calls.Check(c.depth + 1)
	if err == nil {
		c.depth++
	}
	return err
}

func (c *callStack) pop() { c.depth-- }

// locks reports whether the statement changes or locks rows.
func (c *compiled) locks() bool { return c.change != nil || len(c.query.Locks) > 0 }

// runsOthers reports whether the statement needs a command. So does one whose RETURNING is a stage, or whose rows are routed.
func (c *compiled) runsOthers() bool {
	return c.query.bound.Procedures || c.query.bound.Changes || c.actionsFire || c.steps.returning != nil || c.updateSteps.returning != nil ||
		binder.RoutedFamily(c.change) != nil
}

// beginCommand gives the statement a command, which the caller must end.
func (st *statement) beginCommand(tx *txn.Tx, schema *catalog.Schema, tables []*catalog.Table, began time.Time) *command {
	c := &command{plannedAt: st.plannedAt, session: st.session, tx: tx, schema: schema, tables: tables, began: began, number: tx.NextCommand(), foreign: st.foreign}
	c.isAction = st.foreign != nil
	c.outer, c.before = tx.WriteAs(c.number), cmp.Or(st.before, c.number)
	st.command, st.session.calls.commands = c, append(st.session.calls.commands, c)
	return c
}

// end frees what the command has not written or fired. It may be called again.
func (c *command) end() {
	calls := &c.session.calls
	i := slices.Index(calls.commands, c)
	if i < 0 {
		return
	}
	calls.commands = slices.Delete(calls.commands, i, i+1)
	for _, p := range c.pending {
		p.close()
	}
	if !c.isAction {
		c.triggers.close()
	}
	c.pin(false)
	c.tx.WriteAs(c.outer)
}

// pin tells whether the command may still read after a later write. The transaction must then keep its writes in its buffer, where it can
// hide them. That bounds their size, so a command is pinned no longer than necessary.
func (c *command) pin(pinned bool) {
	switch {
	case pinned == c.pinned:
	case pinned:
		c.tx.PinCommands()
	default:
		c.tx.UnpinCommands()
	}
	c.pinned = pinned
}

// flush writes the command's pending rows.
func (c *command) flush(ctx context.Context, last bool) error {
	defer c.tx.WriteAs(c.tx.WriteAs(c.number))
	for i, p := range c.pending {
		if err := p.flush(ctx, last && i == len(c.pending)-1); err != nil {
			c.failedFlush = true
			return err
		}
	}
	return nil
}

// flush writes the pending rows of all running commands.
func (c *callStack) flush(ctx context.Context) error {
	for _, running := range c.commands {
		if err := running.flush(ctx, false); err != nil {
			return err
		}
	}
	return nil
}

// isChanging reports whether a running command may have pending rows of a table for which test is true.
func (c *callStack) isChanging(test func(t *catalog.Table) bool) bool {
	for _, running := range c.commands {
		if slices.ContainsFunc(running.pending, func(p pendingRows) bool { return test(p.changedTable()) }) {
			return true
		}
	}
	return false
}

// uses reports whether a plan reads or changes a table, by itself or through foreign keys.
func (c *compiled) uses(t *catalog.Table) bool {
	return slices.ContainsFunc(c.tables, func(other *catalog.Table) bool { return other.ID == t.ID })
}

// finish ends a statement that changes rows: it writes the pending ones, enforces the foreign keys and fires the AFTER triggers. An
// action of a foreign key leaves the last two to the statement that has caused it.
func (c *command) finish(ctx context.Context, st *statement) error {
	c.pin(hasStableTrigger(c.schema, c.tables))
	if err := c.flush(ctx, true); err != nil {
		return err
	}
	for _, p := range c.pending {
		p.close()
	}
	c.pending = nil
	if c.queueStatementTriggers(); c.isAction {
		return nil
	}
	if err := c.fireAfterTriggers(ctx); err != nil {
		return err
	}
	return st.enforceForeignKeys(ctx, c.foreign)
}

// foreignKeys returns the checker of foreign keys that all changes of the command share.
func (c *command) foreignKeys() *foreignKeys {
	if c.foreign == nil {
		c.foreign = &foreignKeys{session: c.session, tx: c.tx, schema: c.schema, plannedAt: c.plannedAt, began: c.began, triggers: c.triggerQueue()}
	}
	return c.foreign
}

// refuseInUse returns an error if a running statement uses a table that a command of one of its functions would change.
func (c *callStack) refuseInUse(command string, t *catalog.Table) error {
	for _, running := range c.commands {
		isWritten := func(p pendingRows) bool { return p.changedTable().ID == t.ID } // a router adds tables
		if slices.ContainsFunc(running.pending, isWritten) || slices.ContainsFunc(running.tables, func(other *catalog.Table) bool { return other.QualifiedName() == t.QualifiedName() }) {
			return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it is being used by active queries in this session", command, t.Name)
		}
	}
	return nil
}

// checkDefinitions returns an error if DDL in a function has changed how a running statement must read or write one of its tables.
func (c *callStack) checkDefinitions(schema *catalog.Schema) error {
	for _, running := range c.commands {
		for _, old := range running.tables {
			t, name := schema.Table(old.QualifiedName()), old.QualifiedName()
			same := t != nil && t.ID == old.ID && t.Layout() == old.Layout() && t.LastIndex == old.LastIndex && len(t.Indexes) == len(old.Indexes)
			if !same || len(running.pending) > 0 && len(schema.ReferencesTo(name)) > len(running.schema.ReferencesTo(name)) {
				return c.refuseInUse("change", old)
			}
		}
	}
	return nil
}

// rowStages returns the queries that run for each row of a change. Any may be nil.
func (c *compiled) rowStages() [6]*plannedQuery {
	return [...]*plannedQuery{c.steps.completion, c.steps.returning, c.steps.viewCheck, c.update, c.updateSteps.completion, c.updateSteps.returning}
}

// mayReadLater computes compiled.readsLater.
func (c *compiled) mayReadLater() bool {
	_, later := plan.ReadAhead(c.query.Rel)
	stages := c.rowStages()
	return later || slices.ContainsFunc(stages[:], func(q *plannedQuery) bool { return q != nil && plan.Reads(q.Rel) }) || hasStableTrigger(c.schema, c.tables)
}

// hasStableTrigger reports whether one of some tables has a trigger whose function is not volatile.
func hasStableTrigger(schema *catalog.Schema, tables []*catalog.Table) bool {
	return slices.ContainsFunc(tables, func(t *catalog.Table) bool {
		return slices.ContainsFunc(t.Triggers, func(g catalog.Trigger) bool {
			f := schema.Functions[g.Function]
			return f != nil && f.Volatility != "volatile"
		})
	})
}
