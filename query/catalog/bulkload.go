package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A bulk load writes the rows of one statement in many transactions, under a new table ID that no query reads. At the end the table
// gets this ID, which makes all rows visible atomically. Until then a Remnant with an expiration time records the ID: if the
// statement's node dies, the rows are removed at that time.

// BeginLoad returns the table with a new ID, under which rows are invisible until EndLoad. They are removed
// after until, unless ExtendLoad extends that.
func (s *Schema) BeginLoad(tx *txn.Tx, t *Table, until time.Time) (to *Table, err error) {
	id, err := s.ReserveID(tx)
	if err == nil {
		to, err = t.WithID(id)
	}
	if err == nil {
		err = ExtendLoad(tx, to, until)
	}
	return to, err
}

// ReserveID returns an ID for a load, which no other table gets once tx has committed. See Reserve.
func (s *Schema) ReserveID(tx *txn.Tx) (uint32, error) {
	next := s.nextVersion()
	id, err := next.newID()
	if err != nil {
		return 0, err
	}
	return id, next.saveVersion(tx)
}

// WithID returns a copy of the table that has its rows under another ID, and the same OID.
func (t *Table) WithID(id uint32) (*Table, error) {
	to := t.successor()
	to.ID = id
	return to, to.initDerivedFields()
}

// ExtendLoad extends the time for which the rows of an unfinished load are kept. The zero time ends the load,
// and its rows are removed.
func ExtendLoad(tx *txn.Tx, to *Table, until time.Time) error {
	r := remnantOf(to, 0)
	r.Until = until
	return r.put(tx)
}

// reload returns the remnant as a transaction sees it, the zero Remnant if it was removed.
func (r *Remnant) reload(ctx context.Context, tx *txn.Tx) (now Remnant, err error) {
	b, there, err := tx.Get(ctx, r.key())
	if !there || err != nil {
		return now, err
	}
	if err := json.Unmarshal(b, &now); err != nil {
		return now, fmt.Errorf("catalog: load at %q: %w", r.key(), err)
	}
	return now, nil
}

// ExpireLoad ends the load to which a remnant belongs if its time is over.
func (r *Remnant) ExpireLoad(ctx context.Context, tx *txn.Tx) error {
	now, err := r.reload(ctx, tx)
	if err != nil {
		return err
	}
	if now.Until.IsZero() || tx.At().Time().Before(now.Until) {
		return nil
	}
	now.Until = time.Time{}
	return now.put(tx)
}

// HoldLoad makes a transaction that writes rows of a load fail if the load ends before it commits. It returns an error if
// the load has ended already.
func HoldLoad(ctx context.Context, tx *txn.Tx, to *Table) error {
	r := remnantOf(to, 0)
	now, err := r.reload(ctx, tx)
	if err != nil {
		return err
	}
	if now.Until.IsZero() {
		return sqlstate.New(sqlstate.QueryCanceled, "the load of table %q has expired: its node was unresponsive for too long", to.Name)
	}
	return tx.Hold(r.key())
}

// AttachLoad gives a table that tx has created or truncated the ID of a load, whose rows become its rows. to is the table with that ID.
// The load continues until CommitLoad.
func (s *Schema) AttachLoad(tx *txn.Tx, to *Table) error { return s.nextVersion().putTable(tx, to) }

// CommitLoad makes the commit of tx end a load of AttachLoad, and keep its rows. It returns an error if the load has expired.
func (s *Schema) CommitLoad(ctx context.Context, tx *txn.Tx, to *Table) error {
	r := remnantOf(to, 0)
	if _, err := tx.Lock(ctx, []string{r.key()}, txn.LockOptions{}); err != nil { // the load may have been extended after the snapshot
		return err
	}
	ended := HoldLoad(ctx, tx, to)
	if ended == nil {
		return r.Forget(tx)
	}
	now, err := s.rootOrFirst().Load(ctx, tx, nil)
	if err == nil && s.defersEdits() {
		now, err = now.WithEdits(s.edits)
	}
	if err != nil {
		return err
	}
	for t := range now.AllTables() {
		if t.ID == to.ID {
			return ended
		}
	}
	return nil // tx has ended the load itself: it has dropped or rewritten the table
}

// SameDefinition reports whether a and b are the same table with the same definition, so that one can take over the rows and the
// OID of the other. Their IDs may differ.
func SameDefinition(a, b *Table) bool {
	if a.number() != b.number() {
		return false
	}
	c := a.Copy()
	c.ID, c.Number = b.ID, b.Number
	x, errX := json.Marshal(c)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && string(x) == string(y)
}

// EndLoad makes the rows of a load visible: the table gets the load's ID. It schedules the removal of the old rows and their
// statistics, and aborts the transactions that hold the table's version. Transactions on other tables are not affected.
func (s *Schema) EndLoad(tx *txn.Tx, old, to *Table) (next *Schema, err error) {
	s.needLock(old, lock.TableExclusive)
	if err = recordRemnant(tx, old, 0); err == nil {
		err = remnantOf(to, 0).Forget(tx)
	}
	if err != nil {
		return nil, err
	}
	if err = ChangeTableVersion(tx, old); err != nil {
		return nil, err
	}
	next = s.nextVersion()
	setObject(&next.tables, &next.Tables, old.QualifiedName(), nil)
	return next, next.putTable(tx, to)
}
