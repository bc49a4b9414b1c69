package query

import (
	"context"
	"hash/maphash"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// An upsert resolves the conflicts of INSERT ... ON CONFLICT, and is the store of its two writers. Its writes are pending in a buffer, where
// its key checks see them.
type upsert struct {
	w writer // of the inserted rows
	// update and updateMember are what the writer of DO UPDATE keeps from one row to the next. They are empty until the first conflict.
	update       stageRunner
	updateMember *member
	p            *compiled
	number       txn.Command      // of its command, 0 without one
	updated      [1][]value.Value // the rows of its batch
	arbiters     []int            // the keys that it checks
	buffer       rowwriter.WriteBuffer
	written      map[keyDigest]bool // the keys of the rows that it has flushed; nil before that
	// The memory of the rows that it has taken since the last flush, and of those that it has locked.
	pendingBytes, lockedBytes int64
}

// A keyDigest stands for a key in less memory. With 128 bits no two keys of a statement have the same.
type keyDigest [2]uint64

// keyDigestBytes is the memory of a keyDigest in a map.
const keyDigestBytes = 32

var keyDigestSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func digestOf(key string) keyDigest {
	return keyDigest{maphash.String(keyDigestSeeds[0], key), maphash.String(keyDigestSeeds[1], key)}
}

// withUpsert returns a copy of a writer that has an upsert.
func withUpsert(w writer) (_ *writer, err error) {
	u := &upsert{w: w, p: w.st.planned, buffer: rowwriter.WriteBuffer{Tx: w.tx, Latest: map[string]int{}, Locked: map[string]rowwriter.BufferedWrite{}}}
	u.w.upsert = u
	if w.command != nil {
		u.number = w.command.number
	}
	u.arbiters, err = binder.ArbiterKeys(u.p.change, w.change.Table, w.params)
	return &u.w, err
}

// beginUpdating prepares the stages of DO UPDATE. Those of a member are the statement's, and it has steps of its own.
func (u *upsert) beginUpdating() error {
	u.update = stageRunner{rowSteps: &u.p.updateSteps, st: u.w.st, tx: u.w.tx, change: u.p.change.Conflict.Update, now: u.w.now}
	err := u.update.castArguments()
	if m := u.w.member; m != nil {
		u.updateMember = &member{m.Member, m.router, new(u.update)}
		u.update.change = u.w.change.Conflict.Update
		u.update.rowSteps = memberSteps(u.update.change)
		u.update.checksBounds = true
	}
	return err
}

// updates reports whether the action is DO UPDATE.
func (u *upsert) updates() bool { return u.p.update != nil }

func (u *upsert) flush(ctx context.Context, last bool) error {
	u.pendingBytes = 0
	if last || !u.updates() { // only DO UPDATE asks for the written keys
		return u.buffer.Flush(ctx)
	}
	if u.written == nil {
		u.written = make(map[keyDigest]bool, len(u.buffer.Latest))
	}
	for key := range u.buffer.Latest {
		if u.w.changedTable().Has(key) {
			u.written[digestOf(key)] = true
		}
	}
	return u.buffer.Flush(ctx)
}

// addAll takes the rows of a chunk together, unless each must pass triggers first.
func (u *upsert) addAll(ctx context.Context, all *rowwriter.ChangedRows) error {
	var held exec.Hold
	defer held.Release()
	isBounded := u.w.command == nil && !all.ExceedsChunk()
	return all.EachChunk(func(rows [][]value.Value) (err error) {
		if len(u.w.triggers) == 0 {
			err = u.w.writeRows(ctx, &rowBatch{event: catalog.Insert, rows: rows, own: rows}, nil)
		}
		for i := 0; err == nil && len(u.w.triggers) > 0 && i < len(rows); i++ {
			err = u.w.writeRow(ctx, rows[i:i+1])
		}
		if err != nil || isBounded {
			return err
		}
		bytes := int64(len(u.written)) * keyDigestBytes
		if u.pendingBytes > maxPendingBytes && u.wouldSeeOwnWrites() { // otherwise they are bounded, and within the statement's grant
			bytes += 2 * u.pendingBytes
		}
		return held.Resize(u.w.st.session.engine.runner.Memory, bytes)
	})
}

// maxPendingBytes is the size of the rows from which an upsert without locks passes its writes to the transaction, which streams them.
const maxPendingBytes = 512 << 10

// makeRoom bounds the memory of the upsert before it takes more rows. While the upsert locks, its writes stay pending: a changed row makes it
// run again, which it could not after it has streamed writes. So it locks only its first rows, as a large UPDATE does. Conflicts on the
// others are found when they are written.
func (u *upsert) makeRoom(ctx context.Context, rows [][]value.Value) error {
	d := &u.buffer
	if u.lockedBytes > u.w.st.session.engine.runner.MemoryBytes/2 {
		d.OmitsLocks = true
	}
	locks := locksRows(ctx, d.Tx) && !d.OmitsLocks
	if !locks && u.pendingBytes >= maxPendingBytes && !u.wouldSeeOwnWrites() {
		if err := u.flush(ctx, false); err != nil {
			return err
		}
	}
	bytes := rowsource.BoxedRowBytes(rows)
	if u.pendingBytes += bytes; locks {
		u.lockedBytes += bytes + int64(len(rows))*rowwriter.LockBytes
	}
	return nil
}

// wouldSeeOwnWrites reports whether a subquery of DO UPDATE, RETURNING or a check reads the table, and only the buffer hides the
// statement's writes from it. A command hides them in the transaction too.
func (u *upsert) wouldSeeOwnWrites() bool {
	scans := func(q *plannedQuery) bool { return q != nil && plan.Scans(q.Rel, u.w.changedTable().ID) }
	return u.number == 0 && (scans(u.p.update) || scans(u.p.steps.viewCheck))
}

// A conflictResolver takes the checked rows of one batch of an upsert.
type conflictResolver struct {
	u          *upsert         // nil without ON CONFLICT
	rows       [][]value.Value // with the values that indexes compute
	locks      *rowwriter.UpsertLocks
	prefetched int
	skipped    []string // the unique keys for which DO NOTHING has skipped a row
}

// beginResolving gives the rows of a batch their stored form, and takes the locks that must precede all others.
func (u *upsert) beginResolving(ctx context.Context, b *rowBatch) conflictResolver {
	t, d := u.w.change.Table, &u.buffer
	if err := u.makeRoom(ctx, b.own); err != nil {
		b.endAt(0, err)
		return conflictResolver{}
	}
	u.w.st.session.engine.rows.NumberClientRows(ctx, t, b.own)
	rowwriter.ClearDropped(t, b.own)
	full, err := rowwriter.WithComputed(ctx, d.Tx, t, b.own)
	b.endAt(len(full), err)
	b.own = full
	locks, err := d.BeginUpsertLocks(ctx, t, u.arbiters, full, u.updates())
	b.endAt(0, err)
	return conflictResolver{u: u, rows: full, locks: locks}
}

// resolve reports whether row i is to be inserted. Otherwise it has run the action of ON CONFLICT.
func (r *conflictResolver) resolve(ctx context.Context, i int) (inserts bool, _ error) {
	u, d, t := r.u, &r.u.buffer, r.u.w.change.Table
	if i == r.prefetched && !u.w.st.session.engine.runner.IsSingleNode() {
		more, err := rowwriter.PrefetchConflicts(ctx, d.Tx, t, u.arbiters, r.rows[i:], u.updates())
		if r.prefetched += more; err != nil {
			return false, err
		}
	}
	if err := r.locks.LockFrom(ctx, i); err != nil {
		return false, err
	}
	computed, proposed := t.Computed(), r.rows[i][:len(t.Columns)]
	key, taken, err := rowwriter.ConflictingKey(ctx, d, computed, u.arbiters, r.rows[i][:len(computed.Columns)])
	switch {
	case err != nil:
		return false, err
	case key == "":
		isExcluded, err := u.isExcluded(ctx, proposed)
		return !isExcluded, err
	case u.updates():
		return false, u.updateRow(ctx, key, proposed)
	}
	if _, own := d.Latest[taken]; !own {
		r.skipped = append(r.skipped, taken)
	}
	return false, nil
}

// awaitSkipped waits for open transactions that may be freeing a key for which DO NOTHING has skipped a row.
func (r *conflictResolver) awaitSkipped(ctx context.Context) error {
	if len(r.skipped) == 0 {
		return nil
	}
	tx := r.u.buffer.Tx
	if tx.PerStatement() || !r.u.w.st.session.isReadCommitted(tx) { // BeginUpsertLocks has waited, or need not
		return nil
	}
	return rowwriter.AwaitTaken(ctx, tx, r.skipped)
}

// updateRow runs DO UPDATE for the existing row at a key. excluded is the proposed row.
func (u *upsert) updateRow(ctx context.Context, key string, excluded []value.Value) error {
	t, d := u.w.change.Table, &u.buffer
	_, pending := d.Latest[key]
	if last, exact := d.Tx.LastWrite(key); pending || u.written != nil && u.written[digestOf(key)] || exact && last >= u.number && u.number != 0 { // also by its functions
		return errAffectedTwice()
	}
	data, found, err := d.GetToUpdate(ctx, key)
	if err == nil && !found {
		err = sqlstate.New(sqlstate.DataCorrupted, "an index entry refers to the missing row %q of table %q", key, t.Name)
	}
	if err != nil {
		return err
	}
	old, err := rowwriter.DecodeRow(ctx, d.Tx, t, key, string(data))
	if err != nil {
		return err
	}
	if u.update.change == nil {
		if err := u.beginUpdating(); err != nil {
			return err
		}
	}
	w := writer{stageRunner: u.update, member: u.updateMember, schema: u.w.schema, command: u.w.command, result: u.w.result, upsert: u}
	defer func() { u.update = w.stageRunner }()
	b, s, existing := rowBatch{event: catalog.Update, existing: existingRow{old, data}}, w.planned(), old
	if u.number != 0 {
		b.readAt = d.Tx.NextCommand()
	}
	if w.member != nil {
		existing, excluded = w.member.Shared(old), w.member.Shared(excluded)
	}
	s.params = append(append(slices.Grow(s.params[:len(s.st.values)], len(existing)+len(excluded)), existing...), excluded...)
	row, err := s.run(ctx, u.p.update, s.params)
	if row == nil || err != nil { // its WHERE clause is false
		return err
	}
	u.updated[0] = row
	b.rows, b.own = u.updated[:], u.updated[:]
	if w.member != nil {
		b.own = [][]value.Value{slices.Concat(old, w.member.Own(versionsOf(s.change, row).after, old))}
	}
	return w.writeRows(ctx, &b, nil)
}

// An existingRow is the row that DO UPDATE changes, as it is stored.
type existingRow struct {
	values  []value.Value
	encoded []byte
}

// store buffers the writes of a checked row, and queues its foreign keys and AFTER triggers. An inserted row is from beginResolving.
func (u *upsert) store(ctx context.Context, b *rowBatch) (err error) {
	t, d, row := u.w.change.Table, &u.buffer, b.own[0]
	n := len(t.Columns)
	var old, next []value.Value // with the values that indexes compute
	var kept rowwriter.LargeValues
	if b.event == catalog.Insert {
		next = row[:len(t.Computed().Columns)]
	} else {
		if kept, err = rowwriter.ReleaseStoredValues(d, t, b.existing.encoded, b.existing.values, row[n:2*n]); err != nil {
			return err
		}
		before, err := rowwriter.WithComputedOrNone(ctx, d.Tx, t, [][]value.Value{b.existing.values})
		if err != nil {
			return err
		}
		old = before[0]
		if next, err = d.PrepareUpdatedRow(ctx, t, old, row[n:2*n:2*n]); err != nil {
			return err
		}
		if err := rowwriter.LockBackfilled(ctx, d.Tx, t, before, [][]value.Value{next}); err != nil {
			return err
		}
	}
	if err := u.w.st.session.engine.rows.PutRow(ctx, d, t.Computed(), next, old, kept); err != nil {
		return err
	}
	u.w.count(b.event, 1)
	return u.w.events.add(ctx, changedRow{old[:min(n, len(old))], next[:n]})
}

// errAffectedTwice returns the error for a conflict with a row that the same statement has written.
func errAffectedTwice() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time").
		With("", "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")
}
