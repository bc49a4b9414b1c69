package query

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"

	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// An upsert is step 3 of the writer of INSERT ... ON CONFLICT: it inserts rows one by one, and runs ON CONFLICT for those whose keys exist.
// Its writes are pending in a buffer, where its key checks see them.
type upsert struct {
	w writer
	p *compiled
	// member is nil without a router. With one, the stages work on rows of the family, which follow the member's versions in a row.
	member   *memberWriter
	number   txn.Command // of its command, 0 without one
	update   stageRunner // of DO UPDATE
	arbiters []int       // the keys that it checks
	buffer   rowwriter.WriteBuffer
	written  map[keyDigest]bool // the keys of the rows that it has flushed; nil before that
	// The memory of the rows that proposeMany has taken since the last flush, and of those that it has locked.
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

// newUpsert returns an upsert with a copy of its writer.
func newUpsert(w writer) (u *upsert, err error) {
	if err := w.castArguments(); err != nil {
		return nil, err
	}
	u = &upsert{w: w, p: w.st.planned, buffer: rowwriter.WriteBuffer{Tx: w.tx, Latest: map[string]int{}, Locked: map[string]rowwriter.BufferedWrite{}}}
	u.w.upsert = u
	if w.command != nil {
		u.number = w.command.number
	}
	if u.updates() {
		u.update = stageRunner{changeStages: u.p.updateStages, st: w.st, tx: w.tx, change: u.p.change.Conflict.Update, now: w.now}
		if err := u.update.castArguments(); err != nil {
			return nil, err
		}
	}
	u.arbiters, err = binder.ArbiterKeys(u.p.change, w.change.Table, w.params)
	return u, err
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
	if u.w.command == nil && !all.ExceedsChunk() {
		return u.propose(ctx, all.Rows)
	}
	var held exec.Hold
	defer held.Release()
	return all.EachChunk(func(rows [][]value.Value) (err error) {
		if len(u.w.triggers) == 0 {
			err = u.proposeMany(ctx, rows)
		}
		for i := 0; err == nil && len(u.w.triggers) > 0 && i < len(rows); i++ {
			err = u.w.add(ctx, rows[i])
		}
		if err != nil {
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

// proposeMany is propose for a part of the rows, in bounded memory. While the upsert locks, its writes stay pending: a changed row makes it
// run again, which it could not after it has streamed writes. So it locks only its first rows, as a large UPDATE does. Conflicts on the
// others are found when they are written.
func (u *upsert) proposeMany(ctx context.Context, rows [][]value.Value) error {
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
	return u.propose(ctx, rows)
}

// wouldSeeOwnWrites reports whether a subquery of DO UPDATE, RETURNING or a check reads the table, and only the buffer hides the
// statement's writes from it. A command hides them in the transaction too.
func (u *upsert) wouldSeeOwnWrites() bool {
	scans := func(q *plannedQuery) bool { return q != nil && plan.Scans(q.Rel, u.w.changedTable().ID) }
	return u.number == 0 && (scans(u.p.update) || scans(u.p.check))
}

// propose inserts complete rows, or resolves their conflicts.
func (u *upsert) propose(ctx context.Context, rows [][]value.Value) error {
	c, d := u.w.change, &u.buffer
	t, n, computed := c.Table, len(c.Table.Columns), c.Table.Computed()
	full, violation := rowwriter.PrepareRows(ctx, d.Tx, t, rows)
	locks, err := d.BeginUpsertLocks(ctx, t, u.arbiters, full, u.updates())
	if err != nil {
		return err
	}
	var skipped []string // the unique keys for which DO NOTHING has skipped a row
	prefetched := 0
	for i, row := range rows {
		if i == prefetched && i < len(full) && !u.w.st.session.engine.runner.IsSingleNode() {
			more, err := rowwriter.PrefetchConflicts(ctx, d.Tx, t, u.arbiters, full[i:], u.updates())
			if prefetched += more; err != nil {
				return err
			}
		}
		if err := rowwriter.CompleteRow(t, row[:n], true, u.w.st.session.engine.rows.NewRowIDs(ctx, c, 1)); err != nil {
			return err
		}
		if i == len(full) {
			return violation
		}
		if err := rowwriter.CheckBounds(ctx, u.p.schema, t, row[:n]); err != nil {
			return err
		}
		next := full[i][:len(computed.Columns)]
		copy(next, row[:n]) // the upsert has completed the row by now
		if err := locks.LockFrom(ctx, i); err != nil {
			return err
		}
		key, taken, err := rowwriter.ConflictingKey(ctx, d, computed, u.arbiters, next)
		excluded := false
		if err == nil && key == "" {
			excluded, err = u.isExcluded(ctx, row[:n])
		}
		if excluded && err == nil {
			continue
		}
		if err == nil && key == "" {
			err = u.insertRow(ctx, row, next)
		} else if err == nil && u.updates() {
			err = u.updateRow(ctx, key, row[:n])
		} else if _, own := d.Latest[taken]; !own {
			skipped = append(skipped, taken)
		}
		if err != nil {
			return err
		}
	}
	if len(skipped) == 0 || d.Tx.PerStatement() || !u.w.st.session.isReadCommitted(d.Tx) { // BeginUpsertLocks has waited, or need not
		return nil
	}
	return rowwriter.AwaitTaken(ctx, d.Tx, skipped) // an open transaction may be freeing one
}

// insertRow writes a row without a conflict, unless it violates the check option of a view. next has the values that indexes compute.
func (u *upsert) insertRow(ctx context.Context, row, next []value.Value) error {
	n := len(u.p.change.Table.Columns)
	if u.member != nil {
		row = row[len(u.member.Table.Columns):]
	}
	if s := &u.w; u.p.check != nil {
		if _, err := s.run(ctx, u.p.check, slices.Concat(s.params[:len(s.st.values)], row[:n])); err != nil {
			return err
		}
	}
	if err := u.put(ctx, nil, next, nil); err != nil {
		return err
	}
	if m := u.member; m != nil {
		return m.reportShared(ctx, &m.router.root.stageRunner, row)
	}
	return u.w.report(ctx, row, u.w.result)
}

// updateRow runs DO UPDATE for the existing row at a key. excluded is the proposed row.
func (u *upsert) updateRow(ctx context.Context, key string, excluded []value.Value) error {
	t, d, s := u.w.change.Table, &u.buffer, &u.update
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
	row, err := u.updatedRow(ctx, key, old, excluded)
	if row == nil || err != nil {
		return err
	}
	after := versionsOf(u.w.change.Conflict.Update, row).after
	if err := rowwriter.CheckBounds(ctx, u.p.schema, t, after); sqlstate.Of(err) == sqlstate.CheckViolation {
		return sqlstate.New(sqlstate.FeatureNotSupported, "invalid ON UPDATE specification").With("The result tuple would appear in a different partition than the original tuple.", "")
	} else if err != nil {
		return err
	}
	kept, err := rowwriter.ReleaseStoredValues(d, t, data, old, after[:len(t.Columns)])
	if err != nil {
		return err
	}
	before, err := rowwriter.WithComputedOrNone(ctx, d.Tx, t, [][]value.Value{old})
	if err != nil {
		return err
	}
	next, err := d.PrepareUpdatedRow(ctx, t, before[0], after)
	if err == nil {
		err = u.put(ctx, before[0], next, kept)
	}
	if err != nil {
		return err
	}
	if u.member != nil {
		return u.member.reportShared(ctx, s, row[2*len(old):])
	}
	return s.report(ctx, row, u.w.result)
}

// updatedRow evaluates DO UPDATE and its BEFORE triggers. It returns nil if its WHERE clause is false, or a trigger skips the row.
func (u *upsert) updatedRow(ctx context.Context, key string, old, excluded []value.Value) ([]value.Value, error) {
	s, tx, began := &u.update, u.buffer.Tx, txn.Command(0)
	if u.number != 0 {
		began = tx.NextCommand()
	}
	existing := old
	if u.member != nil {
		existing, excluded = u.member.Shared(old), u.member.Shared(excluded)
	}
	s.params = append(append(slices.Grow(s.params[:len(s.st.values)], len(existing)+len(excluded)), existing...), excluded...)
	row, err := s.run(ctx, u.p.update, s.params)
	if row != nil && u.member != nil {
		row, err = u.member.completeConflict(ctx, s, old, row)
	} else if row != nil {
		row, err = s.complete(ctx, row)
	}
	if row == nil || err != nil || began == 0 {
		return row, err
	}
	if last, exact := tx.LastWrite(key); last > began && exact {
		return nil, errChangedByTrigger(true)
	} else if last > began {
		if same, err := rowwriter.HasRow(ctx, tx, u.w.change.Table, key, old); !same {
			return nil, cmp.Or(err, errChangedByTrigger(true))
		}
	}
	return row, nil
}

// put buffers the writes of a row, and queues its checks and triggers. Its versions have the values that indexes compute, and old is nil
// for an inserted row.
func (u *upsert) put(ctx context.Context, old, next []value.Value, kept rowwriter.LargeValues) error {
	t := u.w.change.Table
	if err := u.w.st.session.engine.rows.PutRow(ctx, &u.buffer, t.Computed(), next, old, kept); err != nil {
		return err
	}
	row := changedRow{old[:min(len(t.Columns), len(old))], next[:len(t.Columns)]}
	u.w.count(row.event(), 1)
	return u.w.events.add(ctx, row)
}

// errAffectedTwice returns the error for a conflict with a row that the same statement has written.
func errAffectedTwice() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time").
		With("", "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")
}
