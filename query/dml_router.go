package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
)

// A router distributes the rows of a change over the members of a family. The statement's plan has the rows of the family. Each is
// converted for its member, whose triggers and generated columns complete it. It is then converted back for policies, check options and
// RETURNING, and left pending with a writer of the member. All writers share the statement's command.
type router struct {
	root         *writer // of the family's table: it runs the stages and the statement triggers, and writes nothing
	family       *inheritance.Family
	writers      map[memberEvent]*writer
	pendingBytes int64
}

// A memberEvent identifies the writer of one kind of change to one member.
type memberEvent struct {
	table uint32
	event catalog.Event
	moves bool // the rows are deleted because they move to another partition
}

// A member connects the writer of one table of a family with the statement's change.
type member struct {
	*inheritance.Member
	router *router
	plan   *stageRunner // of that change, or of its DO UPDATE
}

// mayFireInFamily reports whether a routed change can fire the triggers of a member, or those of a table that refers to one.
func mayFireInFamily(schema *catalog.Schema, c *binder.Change, f *inheritance.Family) bool {
	fires := func(t *catalog.Table) bool { return len(t.Triggers) > 0 || actionsMayFire(c, schema.Related(t)) }
	return slices.ContainsFunc(f.Members, func(m *inheritance.Member) bool { return fires(m.Table) }) ||
		(c.New && f.Parent.IsPartitioned() && slices.ContainsFunc(schema.Descendants(f.Parent), fires))
}

// beginRouting makes w, which has a command, the root of a router.
func (w *writer) beginRouting(f *inheritance.Family) {
	w.router = &router{root: w, family: f, writers: map[memberEvent]*writer{}}
	w.events = rowEvents{table: f.Parent}
	w.command.queueStatementOnly(w.change, &w.events)
}

// writerFor returns the writer of a member. It locks the table at its first row, so that the others cost nothing.
func (r *router) writerFor(ctx context.Context, t *catalog.Table, e catalog.Event, moves bool) (*writer, error) {
	key := memberEvent{t.ID, e, moves}
	if w := r.writers[key]; w != nil {
		return w, nil
	}
	root, command := r.root, r.root.command
	related := command.schema.Related(t)
	if err := root.st.useLate(ctx, root.tx, t, related); err != nil {
		return nil, err
	}
	c, err := binder.MemberChange(root.change, t, e)
	if err != nil {
		return nil, err
	}
	root.st.session.cursors.NoteKeyChanges(c)
	w := &writer{schema: command.schema, command: command, isMember: true, isCopy: root.isCopy}
	w.stageRunner = stageRunner{rowSteps: memberSteps(c), st: root.st, tx: root.tx, change: c, now: root.now}
	w.completes |= root.completes & binder.DomainChecks
	w.initEvents(len(related) > 0)
	if moves { // see move
		w.events.foreign = nil
	} else {
		w.member, w.result = &member{r.family.MemberFor(t), r, &root.stageRunner}, root.result
	}
	if c.Conflict != nil {
		w.params = root.params
		if w, err = withUpsert(*w); err != nil {
			return nil, err
		}
	}
	if root.isCopy {
		ctx = context.WithoutCancel(ctx)
	}
	r.writers[key] = w
	err = w.join(ctx, w)
	// A row can take the key that an earlier one has freed.
	slices.SortStableFunc(command.pending, func(a, b pendingRows) int { return flushOrder(a) - flushOrder(b) })
	return w, err
}

// memberSteps returns the steps of a change of one member.
func memberSteps(c *binder.Change) *rowSteps {
	triggers := c.Table.TriggersFor(c.Event(), true, true, c.Sets)
	steps := &rowSteps{triggers: triggers, completes: completionOf(c)}
	if !c.Old && len(triggers) > 0 {
		steps.checksBounds, steps.refusesMoves = c.Table.IsPartition(), hasTriggerOfParent(triggers)
	}
	return steps
}

func hasTriggerOfParent(triggers []*catalog.Trigger) bool {
	return slices.ContainsFunc(triggers, func(g *catalog.Trigger) bool { return g.Inherited })
}

func flushOrder(rows pendingRows) int {
	if w, ok := rows.(*writer); ok && w.isMember {
		return slices.Index(mergeOrder, w.change.Event())
	}
	return -1
}

// route returns the writer for the row of a batch, and gives the batch that member's versions. If it drops the row, it returns the root.
func (r *router) route(ctx context.Context, b *rowBatch) *writer {
	if len(b.rows) == 0 {
		return r.root
	}
	w, err := r.chooseWriter(ctx, b.event, b.rows[0])
	if w == nil || err != nil {
		b.drop(err)
		return r.root
	}
	shared := versionsOf(r.root.change, b.rows[0])
	own := w.member.Own(shared.after, nil)
	if b.event != catalog.Insert {
		own = append(w.member.Own(shared.before, nil), own...)
	}
	b.own = [][]value.Value{own}
	return w
}

// chooseWriter returns the writer for a row of the source, nil if the row is a repeat. A new row goes by its key, and an old one stays.
func (r *router) chooseWriter(ctx context.Context, e catalog.Event, row []value.Value) (*writer, error) {
	r.pendingBytes += rowsource.BoxedRowBytes([][]value.Value{row})
	if r.pendingBytes > r.root.st.session.engine.runner.ChangeBytes { // each writer alone would keep as much
		r.pendingBytes = 0
		if err := r.root.command.flush(ctx, false); err != nil {
			return nil, err
		}
	}
	switch {
	case e == catalog.Insert:
		next := versionsOf(r.root.change, row).after
		t, err := rowwriter.Route(ctx, r.root.command.schema, r.family.Parent, next)
		if err != nil {
			return nil, err
		}
		clear(next[r.family.OIDColumn():]) // these belong to the partition that the row has left
		return r.writerFor(ctx, t, e, false)
	case !r.root.isRepeated(row):
		return r.writerFor(ctx, r.family.MemberOf(row).Table, e, false)
	case r.root.change.Merges != nil:
		return nil, errMergedTwice()
	}
	return nil, nil
}

// moveIfOutside copies the completed row of w, a member's writer, back to the row of the family. It moves an updated row that has left
// the member's bounds, and drops it from the batch. Neither a trigger of an INSERT nor DO UPDATE can move a row.
func (r *router) moveIfOutside(ctx context.Context, w *writer, b *rowBatch) {
	if len(b.rows) == 0 || b.event == catalog.Delete {
		return
	}
	t, own := w.change.Table, versionsOf(w.change, b.own[0])
	copy(versionsOf(w.member.plan.change, b.rows[0]).after, w.member.Shared(own.after))
	if w.checksBounds || b.event == catalog.Insert {
		return
	}
	if stays, err := inheritance.IsInBounds(w.schema, t, rowwriter.PartitionKeys(ctx, t, own.after)); err != nil {
		b.drop(err)
	} else if !stays {
		b.drop(r.move(ctx, w, own, b.rows[0]))
	}
}

// move turns the update of a member's row into a delete and an insert, as triggers see it. For the foreign keys to the parent it is an
// update. row is that of the source.
func (r *router) move(ctx context.Context, from *writer, own changedRow, row []value.Value) error {
	t := from.change.Table
	w, err := r.writerFor(ctx, t, catalog.Delete, true)
	if err != nil {
		return err
	}
	old, next := [][]value.Value{own.before}, [][]value.Value{row}
	deleted := rowBatch{event: catalog.Delete, rows: old, own: old, readAt: w.command.number}
	if err := w.writeRows(ctx, &deleted, nil); err != nil || len(deleted.rows) == 0 {
		return err
	}
	if err := r.root.writeRows(ctx, &rowBatch{event: catalog.Insert, rows: next, own: next}, nil); err != nil {
		return err
	}
	own.after = from.member.Own(versionsOf(r.root.change, row).after, nil) // as the triggers of the insert have left it
	return r.root.command.foreignKeys().addRemovedKeys(ctx, t, own, true)
}
