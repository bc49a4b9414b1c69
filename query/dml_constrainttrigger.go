package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A deferredTrigger is an event of a constraint trigger whose WHEN condition has held.
type deferredTrigger struct {
	table   *catalog.Table
	trigger *catalog.Trigger
	row     changedRow
	// queuedBytes is the memory of the rows of the transaction's events, up to this one.
	queuedBytes int64
}

func (d *deferredTrigger) timing() checkTiming               { return timingOfTrigger(d.table, d.trigger) }
func (d *deferredTrigger) isForRowsOf(t *catalog.Table) bool { return sameRelation(d.table, t) }
func (d *deferredTrigger) involves(t *catalog.Table) bool    { return d.isForRowsOf(t) }

// deferTrigger queues an event for the commit.
func (l *triggerList) deferTrigger(g *plexec.Trigger, row changedRow) error {
	s := l.session
	d := &deferredTrigger{g.Table(), g.Trigger, row.clone(), rowsource.BoxedRowBytes([][]value.Value{row.before, row.after})}
	for _, c := range slices.Backward(s.block.deferred) {
		if last, ok := c.(*deferredTrigger); ok {
			d.queuedBytes += last.queuedBytes
			break
		}
	}
	if d.queuedBytes > max(s.engine.runner.MemoryBytes, function.MaxTextBytes) {
		return sqlstate.New(sqlstate.OutOfMemory, "out of memory").
			With("The rows for deferred triggers exceed the memory for a statement.", "Use SET CONSTRAINTS ... IMMEDIATE, or several transactions.")
	}
	s.block.deferred = append(s.block.deferred, d)
	return nil
}

// run fires the trigger as a command of its own, unless it was dropped.
func (d *deferredTrigger) run(ctx context.Context, f *foreignKeys) error {
	t := otherVersion(f.schema, d.table)
	i := t.Trigger(d.trigger.Name)
	if i < 0 {
		return nil
	}
	g := t.Triggers[i]
	g.Condition, g.Deferrable, g.OnReplica, g.OnlyReplica = "", false, true, false // all that was decided at the event
	st := f.session.newStatement(request{})
	st.plannedAt = f.plannedAt
	c := st.beginCommand(f.tx, f.schema, []*catalog.Table{t}, f.began)
	defer c.end()
	l, err := c.loadTriggers(t, []*catalog.Trigger{&g})
	if err != nil {
		return err
	}
	return l.fireEach(ctx, l.list, d.row.event(), d.row.clone())
}
