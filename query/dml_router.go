package query

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A router distributes the rows of a change over the members of a family. The statement's plan has the rows of the family. Each is
// converted for its member, whose triggers and generated columns complete it. It is then converted back for check options and RETURNING,
// and left pending with a writer of the member. All writers share the statement's command.
type router struct {
	root         *writer // of the family's table: it runs the stages and the statement triggers, and writes nothing
	family       *inheritance.Family
	writers      map[memberEvent]*memberWriter
	pendingBytes int64
}

// A memberEvent identifies a memberWriter.
type memberEvent struct {
	table uint32
	event catalog.Event
	moves bool // the rows are deleted because they move to another partition
}

// A memberWriter writes one kind of change to one member.
type memberWriter struct {
	*writer
	*inheritance.Member
	router *router
}

// mayFireInFamily reports whether a routed change can fire the triggers of a member, or those of a table that refers to one.
func mayFireInFamily(schema *catalog.Schema, c *binder.Change, f *inheritance.Family) bool {
	fires := func(t *catalog.Table) bool { return len(t.Triggers) > 0 || actionsMayFire(c, schema.Related(t)) }
	return slices.ContainsFunc(f.Members, func(m *inheritance.Member) bool { return fires(m.Table) }) ||
		(c.New && f.Parent.IsPartitioned() && slices.ContainsFunc(schema.Descendants(f.Parent), fires))
}

// beginRouting makes w, which has a command, the root of a router.
func (w *writer) beginRouting(f *inheritance.Family) {
	w.router = &router{root: w, family: f, writers: map[memberEvent]*memberWriter{}}
	w.events = rowEvents{table: f.Parent}
	w.command.queueStatementOnly(w.change, &w.events)
}

// writerFor returns the writer of a member. It locks the table at its first row, so that the others cost nothing.
func (r *router) writerFor(ctx context.Context, t *catalog.Table, e catalog.Event, moves bool) (*memberWriter, error) {
	key := memberEvent{t.ID, e, moves}
	if m := r.writers[key]; m != nil {
		return m, nil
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
	w := &writer{stageRunner: stageRunner{st: root.st, tx: root.tx, change: c, now: root.now}, command: command, result: root.result, isMember: true}
	w.triggers = t.TriggersFor(e, true, true, c.Sets)
	w.initEvents(command.schema, len(related) > 0)
	if moves { // see move
		w.events.foreign = nil
	}
	m := &memberWriter{w, r.family.MemberFor(t), r}
	if c.Conflict != nil {
		u, err := newUpsert(*w)
		if err != nil {
			return nil, err
		}
		m.writer, u.member = &u.w, m
	}
	if root.result == nil {
		ctx = context.WithoutCancel(ctx) // each message of a COPY has its own
	}
	r.writers[key] = m
	m.pending = rowwriter.NewChangedRows(ctx, root.st.session.engine.runner, nil)
	err = m.join(ctx, m.writer)
	// A row can take the key that an earlier one has freed.
	slices.SortStableFunc(command.pending, func(a, b pendingRows) int { return flushOrder(a) - flushOrder(b) })
	return m, err
}

func flushOrder(rows pendingRows) int {
	if w, ok := rows.(*writer); ok && w.isMember {
		return slices.Index(mergeOrder, w.change.Event())
	}
	return -1
}

// add takes one row of the source.
func (r *router) add(ctx context.Context, row []value.Value) (err error) {
	r.pendingBytes += rowsource.BoxedRowBytes([][]value.Value{row})
	if r.pendingBytes > r.root.st.session.engine.runner.ChangeBytes { // each writer alone would keep as much
		r.pendingBytes = 0
		if err := r.root.command.flush(ctx, false); err != nil {
			return err
		}
	}
	shared := versionsOf(r.root.change, row)
	if shared.before == nil {
		return r.insert(ctx, row, shared.after)
	}
	if r.root.isRepeated(row) {
		if r.root.change.Merges != nil {
			return errMergedTwice()
		}
		return nil
	}
	m, err := r.writerFor(ctx, r.family.MemberOf(row).Table, shared.event(), false)
	if err != nil {
		return err
	}
	own := changedRow{m.Own(shared.before, nil), m.Own(shared.after, nil)}
	if proceeds, err := m.prepare(ctx, own); !proceeds || err != nil {
		return err
	}
	if own.after != nil {
		copy(shared.after, m.Shared(own.after))
		if stays, err := m.holds(ctx, own.after); err != nil {
			return err
		} else if !stays {
			return r.move(ctx, m.Table, own, row)
		}
	}
	return m.accept(ctx, own, row)
}

// insert stores next, the new version in a row of the source, in its partition.
func (r *router) insert(ctx context.Context, row, next []value.Value) error {
	t, err := rowwriter.Route(ctx, r.root.command.schema, r.family.Parent, next)
	if err != nil {
		return err
	}
	m, err := r.writerFor(ctx, t, catalog.Insert, false)
	if err != nil {
		return err
	}
	clear(next[r.family.OIDColumn():]) // these belong to the partition that the row has left
	own := changedRow{after: m.Own(next, nil)}
	if proceeds, err := m.prepare(ctx, own); !proceeds || err != nil {
		return err
	}
	if len(m.triggers) > 0 {
		if stays, err := m.holds(ctx, own.after); !stays {
			return cmp.Or(err, errMovedByTrigger())
		}
	}
	copy(next, m.Shared(own.after))
	return m.accept(ctx, own, row)
}

func errMovedByTrigger() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported")
}

// move turns the update of a row of t into a delete and an insert, as triggers see it. For the foreign keys to the parent it is an update.
func (r *router) move(ctx context.Context, t *catalog.Table, own changedRow, row []value.Value) error {
	m, err := r.writerFor(ctx, t, catalog.Delete, true)
	if err != nil {
		return err
	}
	if proceeds, err := m.prepare(ctx, changedRow{before: own.before}); !proceeds || err != nil {
		return err
	}
	if err := m.pending.Append(own.before, m.change.Rows.Columns); err != nil {
		return err
	}
	next := versionsOf(r.root.change, row).after
	if err := r.insert(ctx, row, next); err != nil {
		return err
	}
	own.after = m.Own(next, nil) // as the triggers of the insert have left it
	return r.root.command.foreignKeys().addRemovedKeys(ctx, t, own, true)
}

// holds reports whether a row of the member is within its bounds.
func (m *memberWriter) holds(ctx context.Context, row []value.Value) (bool, error) {
	return inheritance.IsInBounds(m.command.schema, m.Table, rowwriter.PartitionKeys(ctx, m.Table, row))
}

// prepare takes a row of the member through step 2 of a writer, in place. It returns false if the row is skipped.
func (m *memberWriter) prepare(ctx context.Context, own changedRow) (proceeds bool, err error) {
	proceeds, err = m.isCurrent(ctx, own.before)
	if proceeds {
		proceeds, err = m.completeInPlace(ctx, own)
	}
	if proceeds && len(m.triggers) > 0 {
		return m.isCurrent(ctx, own.before)
	}
	return proceeds, err
}

// completeInPlace is complete for the row of a member, which has no stage for that.
func (s *stageRunner) completeInPlace(ctx context.Context, own changedRow) (proceeds bool, err error) {
	if proceeds, err := s.fireBefore(ctx, own); !proceeds || own.after == nil {
		return proceeds, err
	}
	rows, err := s.st.session.engine.runner.ToStoredForm([][]value.Value{own.after})
	if err == nil {
		err = s.completeRows(ctx, s.change.Table, rows)
		copy(own.after, rows[0])
	}
	return err == nil, err
}

// accept leaves a complete row of the member pending. row is the row of the source with its final values.
func (m *memberWriter) accept(ctx context.Context, own changedRow, row []value.Value) (err error) {
	root := m.router.root
	if row, err = root.runCompletion(ctx, row); err != nil {
		return err
	}
	if m.upsert != nil {
		return m.upsert.proposeMany(ctx, [][]value.Value{slices.Concat(own.after, row)})
	}
	if err := m.pending.Append(slices.Concat(own.before, own.after), m.change.Rows.Columns); err != nil {
		return err
	}
	return m.reportShared(ctx, &root.stageRunner, row)
}

// reportShared adds a row of the family's change s to the parent's transition tables and to the result.
func (m *memberWriter) reportShared(ctx context.Context, s *stageRunner, row []value.Value) error {
	if err := m.router.root.events.keep(versionsOf(s.change, row)); err != nil || m.result == nil {
		return err
	}
	return s.report(ctx, row, m.result)
}

// completeConflict is complete for a row of ON CONFLICT DO UPDATE, whose change is s. It puts the member's versions before the result.
func (m *memberWriter) completeConflict(ctx context.Context, s *stageRunner, old, row []value.Value) ([]value.Value, error) {
	next, c := versionsOf(s.change, row).after, m.change.Conflict.Update
	own := changedRow{old, m.Own(next, old)}
	update := stageRunner{st: s.st, change: c, now: s.now, changeStages: changeStages{triggers: m.Table.TriggersFor(catalog.Update, true, true, c.Sets)}}
	if proceeds, err := update.completeInPlace(ctx, own); !proceeds {
		return nil, err
	}
	copy(next, m.Shared(own.after))
	row, err := s.runCompletion(ctx, row)
	return slices.Concat(old, own.after, row), err
}
