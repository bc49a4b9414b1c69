package query

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
)

// AFTER triggers fire when the statement has written all rows, in the order of their events. In PostgreSQL foreign keys are triggers too.
// So their checks and actions are ordered among the others, and the events of an action join the end of the same queue.

// A triggerQueue has the AFTER trigger events of a statement, of its WITH queries, and of the actions of its foreign keys.
type triggerQueue struct {
	events []triggerEvent
	groups []*triggerGroup
}

// A triggerEvent stands for the changed rows of one change, or for the end of a group's statement.
type triggerEvent struct {
	rows      *rowEvents
	statement *triggerGroup
}

// A triggerGroup is all changes of one kind to one table within a statement. Its statement triggers fire once.
type triggerGroup struct {
	table *catalog.Table
	event catalog.Event
	sets  []int // the columns that its latest UPDATE assigns, which alone count for UPDATE OF in PostgreSQL
	// latest is the position of its last statement event in the queue. The earlier ones do not fire.
	latest int
	// transition is nil unless a trigger has transition tables. closed is set once one has read them: later changes begin a new group.
	transition *plexec.TransitionRows
	closed     bool
}

// showTransitionRows gives the rows of the group to the triggers that have transition tables.
func (g *triggerGroup) showTransitionRows(list []*plexec.Trigger) {
	for _, t := range list {
		if hasTransitionTables(t.Trigger) {
			g.closed = true
			t.SetTransitionRows(g.transition)
		}
	}
}

func hasTransitionTables(g *catalog.Trigger) bool { return g.OldTable != "" || g.NewTable != "" }

// triggerQueue returns the queue for the command's events.
func (c *command) triggerQueue() *triggerQueue {
	if c.triggers == nil && c.isAction {
		c.triggers = c.foreign.triggers
	}
	if c.triggers == nil {
		c.triggers = new(triggerQueue)
	}
	return c.triggers
}

// close removes the files of the events. q may be nil.
func (q *triggerQueue) close() {
	for i := 0; q != nil && i < len(q.events); i++ {
		if e := q.events[i].rows; e != nil {
			e.rows.Close()
		}
	}
}

// group returns the open group of an event, nil if there is none.
func (q *triggerQueue) group(t *catalog.Table, e catalog.Event) *triggerGroup {
	for _, g := range q.groups {
		if g.table.ID == t.ID && g.event == e && !g.closed {
			return g
		}
	}
	return nil
}

// eventsOf returns a change for each kind of event that a statement can have, in the order of their BEFORE STATEMENT triggers.
func eventsOf(c *binder.Change) []*binder.Change {
	if c.Merges != nil {
		return mergeActions(c)
	}
	if c.Conflict != nil && c.Conflict.Update != nil {
		return []*binder.Change{c, c.Conflict.Update}
	}
	return []*binder.Change{c}
}

// beginChange fires the BEFORE STATEMENT triggers of a change, unless the statement has already fired them.
func (c *command) beginChange(ctx context.Context, change *binder.Change) error {
	if len(change.Table.Triggers) == 0 {
		return nil
	}
	for _, part := range eventsOf(change) {
		if err := c.beginEvent(ctx, change.Table, part.Event(), part.Sets); err != nil {
			return err
		}
	}
	return nil
}

// beginEvent is beginChange for one kind of event.
func (c *command) beginEvent(ctx context.Context, t *catalog.Table, e catalog.Event, sets []int) error {
	q := c.triggerQueue()
	if q.group(t, e) != nil {
		return nil
	}
	g := &triggerGroup{table: t, event: e, sets: sets}
	if slices.ContainsFunc(t.Triggers, func(t catalog.Trigger) bool {
		return hasTransitionTables(&t) && !t.Disabled && slices.Contains(t.Events, e)
	}) {
		g.transition = new(plexec.TransitionRows)
	}
	q.groups = append(q.groups, g)
	return c.fireForStatement(ctx, g, true)
}

// queueStatementTriggers queues the AFTER STATEMENT triggers of the changes that have ended.
func (c *command) queueStatementTriggers() {
	for _, g := range c.changing {
		q := c.triggerQueue()
		g.latest, q.events = len(q.events), append(q.events, triggerEvent{statement: g})
	}
	c.changing = nil
}

// rowEvents receives the rows that a change has written, for its foreign keys and its AFTER triggers.
type rowEvents struct {
	table    *catalog.Table
	foreign  *foreignKeys // nil if the table has nothing to do with foreign keys
	position int          // in the queue of triggers, at which its checks are due; -1 without a command
	isMember bool         // the root of a router fills the transition tables
	kinds    []rowEventKind
	// rows has the old and the new version of each row, and the index of its kind. It is nil without AFTER row triggers. Otherwise the
	// foreign keys wait until these fire.
	rows    *rowwriter.ChangedRows
	columns []plan.Output // of rows
}

// A rowEventKind is what a change does to some of its rows. An upsert and a MERGE can have several.
type rowEventKind struct {
	group    *triggerGroup
	triggers []*catalog.Trigger
}

// queueRowTriggers gives the events of a change their place in the queue. The member of a family fires no statement triggers.
func (c *command) queueRowTriggers(ctx context.Context, change *binder.Change, e *rowEvents, isMember bool) {
	t, q := change.Table, c.triggerQueue()
	e.position, e.isMember = len(q.events), isMember
	if len(t.Triggers) == 0 {
		return
	}
	parts := eventsOf(change)
	if !isMember {
		c.queueStatementEvents(t, parts, e)
	}
	slices.Reverse(parts)
	for i, part := range parts {
		if isMember {
			e.kinds = append(e.kinds, rowEventKind{group: cmp.Or(q.group(t, part.Event()), &triggerGroup{table: t, event: part.Event()})})
		}
		e.kinds[i].triggers = t.TriggersFor(part.Event(), false, true, part.Sets)
		if len(e.kinds[i].triggers) > 0 && e.rows == nil {
			e.rows = rowwriter.NewChangedRows(ctx, c.session.engine.runner, nil)
			q.events = append(q.events, triggerEvent{rows: e})
		}
	}
}

// queueStatementOnly is queueRowTriggers for the AFTER STATEMENT triggers and their transition tables.
func (c *command) queueStatementOnly(change *binder.Change, e *rowEvents) {
	if len(change.Table.Triggers) > 0 {
		c.queueStatementEvents(change.Table, eventsOf(change), e)
	}
}

func (c *command) queueStatementEvents(t *catalog.Table, parts []*binder.Change, e *rowEvents) {
	for _, part := range slices.Backward(parts) { // they fire in the reverse order
		g := c.triggerQueue().group(t, part.Event())
		g.sets = part.Sets
		e.kinds, c.changing = append(e.kinds, rowEventKind{group: g}), append(c.changing, g)
	}
}

// addAll adds the rows of a change. With last, no other rows of the statement are pending.
func (e *rowEvents) addAll(ctx context.Context, c *binder.Change, rows *rowwriter.ChangedRows, last bool) error {
	if e.rows != nil || slices.ContainsFunc(e.kinds, func(k rowEventKind) bool { return k.group.transition != nil }) {
		err := rows.EachChunk(func(chunk [][]value.Value) (err error) {
			for i := 0; err == nil && i < len(chunk); i++ {
				err = e.keep(versionsOf(c, chunk[i]))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if e.foreign == nil || e.rows != nil {
		return nil
	}
	defer e.foreign.queueAt(e.foreign.queueAt(e.position))
	return e.foreign.addWritten(ctx, c, rows, last && e.position <= 0)
}

// add adds one row.
func (e *rowEvents) add(ctx context.Context, row changedRow) error {
	if err := e.keep(row); err != nil || e.foreign == nil || e.rows != nil {
		return err
	}
	defer e.foreign.queueAt(e.foreign.queueAt(e.position))
	return e.foreign.AddRow(ctx, e.table, row.before, row.after)
}

// keep stores a row for the triggers that need it.
func (e *rowEvents) keep(row changedRow) error {
	i := slices.IndexFunc(e.kinds, func(k rowEventKind) bool { return k.group.event == row.event() })
	if i < 0 {
		return nil
	}
	if rows := e.kinds[i].group.transition; rows != nil && !e.isMember {
		if err := rows.Add(e.table, row.before, row.after); err != nil {
			return err
		}
	}
	if e.rows == nil {
		return nil
	}
	n := len(e.table.Columns)
	if e.columns == nil {
		e.columns = make([]plan.Output, 2*n+1)
		for j := range 2 * n {
			e.columns[j].Type = e.table.Columns[j%n].Type
		}
		e.columns[2*n].Type.Kind = value.Int4
	}
	stored := make([]value.Value, 2*n+1)
	copy(stored, row.before)
	copy(stored[n:], row.after)
	stored[2*n] = value.NewInt(value.Int4, int64(i))
	return e.rows.Append(stored, e.columns)
}

// each calls visit for the rows that keep has stored, with the index of their kind.
func (e *rowEvents) each(visit func(row changedRow, kind int) error) error {
	n := len(e.table.Columns)
	return e.rows.EachChunk(func(chunk [][]value.Value) (err error) {
		for i := 0; err == nil && i < len(chunk); i++ {
			row, kind := changedRow{chunk[i][:n:n], chunk[i][n : 2*n : 2*n]}, int(chunk[i][2*n].Int())
			switch e.kinds[kind].group.event {
			case catalog.Insert:
				row.before = nil
			case catalog.Delete:
				row.after = nil
			}
			err = visit(row, kind)
		}
		return err
	})
}

// fireAfterTriggers fires the queued events, each after the checks and actions of foreign keys that were queued before it. Both can queue
// more.
func (c *command) fireAfterTriggers(ctx context.Context) error {
	q := c.triggerQueue()
	for i := 0; ; i++ {
		err := c.foreign.finishUpTo(ctx, i)
		if err != nil || i == len(q.events) {
			return err
		}
		if e := q.events[i]; e.rows != nil {
			err = c.fireRowEvents(ctx, e.rows)
		} else if e.statement.latest == i {
			err = c.fireForStatement(ctx, e.statement, false)
		}
		if err != nil {
			return err
		}
	}
}

// foreignKeyTriggers is how PostgreSQL names the triggers of foreign keys. Triggers fire in the order of their names.
const foreignKeyTriggers = "RI_ConstraintTrigger"

// fireRowEvents fires the AFTER row triggers of a change, and enforces its foreign keys.
func (c *command) fireRowEvents(ctx context.Context, e *rowEvents) error {
	defer e.rows.Reset()
	if e.rows.IsEmpty() {
		return nil
	}
	lists, first := make([]*triggerList, len(e.kinds)), make([]int, len(e.kinds))
	for i, k := range e.kinds {
		var err error
		if lists[i], err = c.loadTriggers(e.table, k.triggers); err != nil {
			return err
		}
		k.group.showTransitionRows(lists[i].list)
		first[i] = sort.Search(len(k.triggers), func(j int) bool { return k.triggers[j].Name > foreignKeyTriggers })
	}
	missing, err := e.foreign.findsMissingReferences(ctx, e)
	if err != nil {
		return err
	}
	return e.each(func(row changedRow, kind int) error {
		l := lists[kind]
		err := l.fireEach(ctx, l.list[:first[kind]], row.event(), row)
		if err == nil && e.foreign != nil {
			err = e.foreign.enforceRow(ctx, e.table, row, missing)
		}
		if err != nil {
			return err
		}
		return l.fireEach(ctx, l.list[first[kind]:], row.event(), row)
	})
}
