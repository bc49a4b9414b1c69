package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A Move says that the rows of a table are being copied to new keys. The table is read-only meanwhile.
type Move struct {
	ID    uint32
	Group Group
	// Build is the ID of the Build, 0 if format 1 has begun it.
	Build uint64 `json:",omitempty"`
	// AutoSharded is that of the new table.
	AutoSharded bool `json:",omitempty"`
}

// BeginMove records that the rows of old will be copied to the definition t, and returns t with new IDs. The caller
// copies the rows, and then calls FinishMove or AbortMove. An earlier unfinished move of old is abandoned.
func (s *Schema) BeginMove(tx *txn.Tx, old, t *Table, build uint64) (to *Table, err error) {
	next, err := s.withoutTable(tx, old)
	if err != nil {
		return nil, err
	}
	if to, err = next.assignNewID(old, t); err != nil {
		return nil, err
	}
	c := old.Copy()
	c.Moving = &Move{to.ID, to.Group, build, to.AutoSharded}
	if err = abandonMove(tx, old); err == nil {
		err = next.putTable(tx, c)
	}
	if err == nil {
		err = to.initDerivedFields()
	}
	return to, err
}

// FinishMove replaces a table by the one to which its rows were copied. It copies the statistics to the new table, and schedules
// the removal of the old rows.
func (s *Schema) FinishMove(ctx context.Context, tx *txn.Tx, old, to *Table) (next *Schema, err error) {
	s.needLock(old, lock.KeyExclusive)
	if err = s.rootOrFirst().recordRewrite(ctx, tx, old, to); err != nil {
		return nil, err
	}
	if next, err = s.withoutTable(tx, old); err != nil {
		return nil, err
	}
	return next, next.putTable(tx, to)
}

// Rekey replaces old by t, whose rows must all be rewritten, and returns t with a new ID. It copies the statistics, and
// schedules the removal of the old rows. The caller writes the new rows in the same transaction.
func (s *Schema) Rekey(ctx context.Context, tx *txn.Tx, old, t *Table) (to *Table, next *Schema, err error) {
	s.needLock(old, lock.KeyExclusive)
	if s, err = s.keepNewKeysOn(tx, old, t); err != nil {
		return nil, nil, err
	}
	if next, err = s.withoutTable(tx, old); err != nil {
		return nil, nil, err
	}
	if to, err = next.assignNewID(old, t); err == nil {
		err = s.rootOrFirst().recordRewrite(ctx, tx, old, to)
	}
	if err == nil {
		err = next.putTable(tx, to)
	}
	return to, next, err
}

// assignNewID returns a copy of t, the new definition of old, with a new ID, because all rows will be rewritten. It keeps
// its sharding unless the primary key changes, or SetSharding was called. The copy has no move and no missing values.
func (s *Schema) assignNewID(old, t *Table) (to *Table, err error) {
	to = t.successor()
	to.Moving = nil
	for i := range to.Columns {
		to.Columns[i].Former = nil
	}
	switch {
	case to.Group.ID == 0 || slices.Equal(to.Key, old.Key):
	case to.AutoSharded:
		to.SetAutoSharding()
	case to.Group.Method == Hash:
		to.Shard = to.DefaultShardKey()
	}
	return to, s.assignID(to, to.Group.Method, to.Group.Buckets, to.Shard)
}

// AbortMove cancels the move of t, and schedules the removal of the copied rows. The table is writable again.
func (s *Schema) AbortMove(tx *txn.Tx, t *Table) (next *Schema, err error) {
	if err = abandonMove(tx, t); err != nil {
		return nil, err
	}
	c := t.Copy()
	c.Moving = nil
	return s.Alter(tx, t, c)
}

// abandonMove schedules the removal of the rows that an unfinished move has copied.
func abandonMove(tx *txn.Tx, t *Table) error {
	if t.Moving == nil {
		return nil
	}
	return recordRemnant(tx, &Table{ID: t.Moving.ID, Group: t.Moving.Group, AutoSharded: t.Moving.AutoSharded}, 0)
}

// successor returns a copy of a table that is about to get another ID. It keeps the number, and so the OID by which clients know it.
func (t *Table) successor() *Table {
	c := t.Copy()
	c.Number = t.number()
	return c
}

// number returns the number that identifies the table in its database: Number, or the ID if that is 0.
func (t *Table) number() uint32 { return cmp.Or(t.Number, t.ID) }
