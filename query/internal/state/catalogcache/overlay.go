package catalogcache

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// An Overlay has what only one session sees of the schema: its temporary objects, and the DDL of its open transaction. Both are edits on
// top of whichever committed schema a statement reads, so a transaction with DDL stays at READ COMMITTED, and other DDL commits beside it.
// Locks on names and tables keep that from touching what the edits depend on. Only the commit locks the schema, and stores them.
//
// The zero value is empty. An Overlay must not be copied after its first use.
type Overlay struct {
	log  catalogedit.Log
	kept catalogedit.State // the log without the open transaction: the temporary objects
	// views are the last two committed schemas that Over was given, with the edits.
	views [2]struct{ committed, schema *catalog.Schema }
	batch int // how many IDs the last refill has reserved

	open openEdits
}

// openEdits is the state of a transaction with DDL. It is zero otherwise.
type openEdits struct {
	committed *catalog.Schema // the latest one that the transaction has read
	edited    *catalog.Schema // the one that the edits without locks are based on
	locked    lockedEdits
}

// lockedEdits says how many of the edits and table locks of a log the transaction has the locks for.
type lockedEdits struct{ edits, tables int }

// IsEditing reports whether the open transaction has run DDL.
func (o *Overlay) IsEditing() bool { return o.open.committed != nil }

// HasTemporary reports whether the session has committed temporary objects that the committed schema lacks.
func (o *Overlay) HasTemporary() bool { return len(o.kept.Edits) > 0 }

// IsEmpty reports whether the session sees the same schema as others.
func (o *Overlay) IsEmpty() bool { return !o.IsEditing() && !o.HasTemporary() }

// Over returns the session's view of the committed schema that its transaction has read or leased. For the same schema and edits it
// returns the same pointer.
func (o *Overlay) Over(committed *catalog.Schema) (*catalog.Schema, error) {
	if o.IsEmpty() {
		return committed, nil
	}
	if o.IsEditing() {
		if committed.Version < o.open.committed.Version { // a lease can lack new objects, which the edits may use
			committed = o.open.committed
		}
		o.open.committed = committed
	}
	v := &o.views[0]
	if v.committed != committed {
		if *v, o.views[1] = o.views[1], *v; v.committed != committed {
			v.committed, v.schema = committed, committed
		}
	}
	schema, err := v.schema.WithEdits(&o.log)
	if err == nil {
		v.schema = schema
	}
	return schema, err
}

// WithTemporary returns a committed schema with the session's committed temporary objects.
func (o *Overlay) WithTemporary(committed *catalog.Schema) (*catalog.Schema, error) {
	return committed.WithEdits(&catalogedit.Log{State: o.kept})
}

// Latest returns the session's view of the latest schema that its transaction with DDL, or else the node, has read.
func (o *Overlay) Latest(d *Database) *catalog.Schema {
	committed := cmp.Or(o.open.committed, d.LastSchemaOrEmpty())
	schema, _ := o.Over(committed) // the statement that has made a faulty edit has failed
	return cmp.Or(schema, committed)
}

// The number of IDs that a session reserves at once grows from minBatch to maxBatch.
const minBatch, maxBatch = 4, 64

// Edit begins a DDL statement of tx. It returns the schema whose changes go to the overlay. Lock must follow them.
func (o *Overlay) Edit(ctx context.Context, d *Database, tx *txn.Tx) (*catalog.Schema, error) {
	if !o.IsEditing() {
		if _, err := d.cluster.CreateDirectory(ctx); err != nil {
			return nil, err
		}
		tx.WriteBlindly(catalog.Home, catalog.Prefix) // such as the remnant of a dropped table; Lock guards the definitions
	}
	committed, err := d.SchemaFor(ctx, tx)
	if err != nil {
		return nil, err
	}
	if !o.IsEditing() {
		o.open = openEdits{committed: committed, locked: lockedEdits{edits: len(o.log.Edits)}}
	}
	o.log.Refill = func() (catalogedit.IDs, error) { return o.reserveIDs(ctx, d, tx) }
	schema, err := o.Over(committed)
	if o.open.locked.edits == len(o.log.Edits) {
		o.open.edited = o.open.committed
	}
	return schema, err
}

// reserveIDs refills the log.
func (o *Overlay) reserveIDs(ctx context.Context, d *Database, tx *txn.Tx) (catalogedit.IDs, error) {
	if len(o.log.Edits) == 0 {
		o.batch = 0
	}
	o.batch = min(max(2*o.batch, minBatch), maxBatch)
	if err := tx.Hold(d.Root().Key(catalogedit.RestoreKey)); err != nil {
		return catalogedit.IDs{}, err
	}
	return d.ReserveIDs(ctx, o.batch)
}

// ReuseNumber gives the number of a dropped function to the session's next object, if it is the newest one and temporary. Sequelize's
// findOrCreate creates and drops a function for each row, which would use up the OIDs of the database.
func (o *Overlay) ReuseNumber(d *Database, dropped *catalog.Function) {
	switch {
	case !o.IsEditing(), !catalog.IsTemporary(dropped.Namespace):
	case d.Root().ID() == 0: // in the first database, numbers and table IDs share a counter
		o.log.ReturnID(dropped.Number)
	default:
		o.log.ReturnNumber(dropped.Number)
	}
}

// ReserveIDs reserves n IDs in a transaction of its own.
func (d *Database) ReserveIDs(ctx context.Context, n int) (ids catalogedit.IDs, err error) {
	err = d.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) (err error) {
		if err = lockwait.LockSchema(ctx, d.Root(), tx); err == nil {
			ids, err = d.Root().ReserveIDs(ctx, tx, n)
		}
		return err
	})
	return ids, runner.ErrOfPreparation(ctx, err)
}

// LockTables locks tables whose rows a statement is about to read or replace, and moves the snapshot past their earlier writers. It
// returns txn.ErrStatementStale if the schema has changed meanwhile.
func (o *Overlay) LockTables(ctx context.Context, d *Database, h *tablelock.Holder, list []tablelock.Request) error {
	list = slices.DeleteFunc(h.Lacks(list), func(r tablelock.Request) bool { return slices.Contains(o.log.New, r.Key) })
	if len(list) == 0 {
		return nil
	}
	before, err := d.SchemaFor(ctx, h.Tx)
	if err != nil {
		return err
	}
	if _, err := h.Lock(ctx, list, false); err != nil {
		return err
	}
	if err := TakeSnapshot(ctx, h.Tx); err != nil {
		return err
	}
	after, err := d.SchemaFor(ctx, h.Tx)
	if err == nil && after.Version != before.Version {
		return txn.ErrStatementStale
	}
	return err
}

// TakeSnapshot moves the snapshot of a transaction to the present. Above READ COMMITTED that fails if what it has read has changed.
func TakeSnapshot(ctx context.Context, tx *txn.Tx) error {
	if tx.PerStatement() {
		return tx.NextSnapshot(ctx)
	}
	return tx.AdvanceSnapshot(ctx)
}

// Lock takes the locks that the edits so far need. It returns txn.ErrStatementStale if the statement may have missed what an earlier holder
// has done. It must then run again, with these locks.
func (o *Overlay) Lock(ctx context.Context, d *Database, h *tablelock.Holder) error {
	if !o.IsEditing() {
		return nil
	}
	tables, edits := h.Lacks(o.log.TableLocks[o.open.locked.tables:]), o.log.Edits[o.open.locked.edits:]
	hadWriters := slices.ContainsFunc(tables, func(r tablelock.Request) bool { return !h.Tx.ObjectMode(r.Key).Conflicts(lock.Add) })
	if _, err := h.Lock(ctx, tables, false); err != nil {
		return err
	}
	if hadWriters {
		return txn.ErrStatementStale
	}
	schema, err := o.Over(o.open.committed)
	if err != nil {
		return err
	}
	exclusive, shared := schema.NameLocks(o.open.edited, edits)
	roles, err := roleLocks(h.Tx, edits)
	if err == nil {
		err = lockRoles(ctx, h, roles, false)
	}
	if err != nil {
		return err
	}
	acquired, err := h.LockNames(ctx, exclusive, shared, false)
	if acquired {
		err = d.refuseOutdated(ctx, o.open.edited)
	}
	for i := 0; err == nil && i < len(edits); i++ { // against a restore, which takes no locks
		err = h.Tx.Hold(d.Root().Key(edits[i].Key))
	}
	if err == nil {
		o.open.locked = lockedEdits{len(o.log.Edits), len(o.log.TableLocks)}
	}
	return err
}

// refuseOutdated returns txn.ErrStatementStale unless a schema is the latest one.
func (d *Database) refuseOutdated(ctx context.Context, schema *catalog.Schema) error {
	return d.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		latest, err := d.SchemaFor(ctx, tx)
		if err == nil && latest.Version != schema.Version {
			return txn.ErrStatementStale
		}
		return err
	})
}

// A Mark is a state of an Overlay within a transaction.
type Mark struct {
	log    catalogedit.State
	locked lockedEdits
}

// Mark returns the state for Restore.
func (o *Overlay) Mark() Mark {
	if !o.IsEditing() {
		return Mark{o.log.Mark(), lockedEdits{edits: len(o.log.Edits)}}
	}
	return Mark{o.log.Mark(), o.open.locked}
}

// Restore undoes the edits since a mark.
func (o *Overlay) Restore(m Mark) {
	if !o.IsEditing() {
		return
	}
	if len(o.log.Edits) != len(m.log.Edits) {
		clear(o.views[:])
	}
	o.log.Restore(m.log)
	o.open.locked = m.locked
}

// End undoes the edits of the transaction, unless Commit has succeeded.
func (o *Overlay) End() {
	o.Restore(Mark{log: o.kept})
	o.open, o.log.Refill = openEdits{}, nil
}

// keep makes some edits the temporary objects of the session.
func (o *Overlay) keep(edits []catalogedit.Edit) {
	o.log.Keep(edits)
	o.kept, o.open.locked = o.log.Mark(), lockedEdits{edits: len(edits)}
	clear(o.views[:])
}

// Commit commits a transaction with DDL. token identifies the session's temporary objects. If nothing changes for other sessions, it calls
// commitRows instead of ending the leases of the schema.
func (o *Overlay) Commit(ctx context.Context, d *Database, tx *txn.Tx, token int64, commitRows func() error) error {
	if len(o.log.Edits) == len(o.kept.Edits) {
		return commitRows()
	}
	schema, err := o.Over(o.open.committed)
	if err != nil {
		return err
	}
	root := d.Root()
	private, public := schema.SplitPrivate(o.open.committed, catalogedit.Latest(o.log.Edits))
	private = catalogedit.Written(private)
	if err := root.StorePrivateEdits(tx, token, catalogedit.Difference(o.kept.Edits, private)); err != nil {
		return err
	}
	if len(public) == 0 {
		err = commitRows()
	} else if err = lockwait.LockSchema(ctx, root, tx); err == nil {
		tx.MakeStrict() // so that transactions on all nodes see the change once it has returned
		if err = root.StoreEdits(ctx, tx, public); err == nil {
			err = d.commitChange(ctx, tx)
		}
	}
	if err == nil {
		o.keep(private)
	}
	return err
}

// Reload reads the session's temporary objects from the catalog, after a commit of them whose outcome is unknown.
func (o *Overlay) Reload(ctx context.Context, d *Database, token int64) error {
	ctx, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	return d.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true, ReadOnly: true}, func(tx *txn.Tx) error {
		edits, err := d.Root().PrivateEdits(ctx, tx, token)
		if err == nil {
			o.keep(nil) // that commit may have used the reserved IDs
			o.keep(edits)
		}
		return err
	})
}

// Clear forgets the session's temporary objects, after DropPrivate.
func (o *Overlay) Clear() { o.keep(nil) }

// DropPrivate drops the temporary objects that the session with a token has kept in its Overlay. drop gets a schema with them, and must
// schedule the removal of their data.
func (d *Database) DropPrivate(ctx context.Context, token int64, drop ChangeFunc) error {
	root := d.Root()
	return d.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		edits, err := root.PrivateEdits(ctx, tx, token)
		if len(edits) == 0 || err != nil {
			return err
		}
		schema, err := d.SchemaFor(ctx, tx)
		if err == nil {
			schema, err = schema.WithEdits(&catalogedit.Log{State: catalogedit.State{Edits: edits}})
		}
		if err != nil {
			return err
		}
		return errors.Join(drop(tx, schema), root.StorePrivateEdits(tx, token, catalogedit.Difference(edits, nil)))
	})
}
