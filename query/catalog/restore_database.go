package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A Renumbering maps the IDs of a database in a backup to new ones.
type Renumbering struct {
	ID  uint32            // of the database
	IDs map[uint32]uint32 // new IDs of tables, groups and sequences by their old ones
}

// renumberTable returns a table with its new IDs.
func (r *Renumbering) renumberTable(old *Table) *Table {
	t := old.Copy()
	t.ID, t.Group.ID = r.IDs[old.ID], r.IDs[old.Group.ID]
	t.Number = cmp.Or(old.Number, old.ID) // in the first database, the ID is the number
	t.Sequences = slices.Clone(t.Sequences)
	for i := range t.Sequences {
		t.Sequences[i].Sequence = r.IDs[t.Sequences[i].Sequence]
	}
	return t
}

// renumberSequence returns the record of a sequence as it is in the new database.
func (r *Renumbering) renumberSequence(row *txn.Row) ([]byte, error) {
	q, err := parseSequence(row)
	if err != nil {
		return nil, err
	}
	q.Number, q.ID, q.Incarnation = cmp.Or(q.Number, q.ID), r.IDs[q.ID], rand.Uint64()
	return json.Marshal(q)
}

// ReserveDatabase allocates new IDs for the backup's database name, which is restored under the name as. It returns
// them, and where the rows move. PublishDatabase creates the database when its rows are restored.
func (b Backup) ReserveDatabase(ctx context.Context, tx *txn.Tx, name, as string) (*Renumbering, []Relocation, error) {
	d, err := CreateDirectory(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	if d.Databases[as] != nil {
		return nil, nil, sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", as)
	}
	db, err := b.database(name)
	if err == nil {
		err = b.requireOwnersOfDatabase(ctx, tx, name)
	}
	if err != nil {
		return nil, nil, err
	}
	all, err := b.tables(db.Root())
	if err != nil {
		return nil, nil, err
	}
	sequences, err := b.sequences(db.Root())
	if err != nil {
		return nil, nil, err
	}
	var ids []uint32
	for _, t := range all {
		ids = append(ids, t.ID, t.Group.ID)
	}
	for _, q := range sequences {
		ids = append(ids, q.ID)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	start, err := allocateIDBlocks(ctx, tx, 0, len(ids)/idsPerBlock+1)
	if err != nil {
		return nil, nil, err
	}
	r := &Renumbering{ID: start, IDs: map[uint32]uint32{}}
	for i, id := range ids {
		r.IDs[id] = start + uint32(i)
	}
	var list []Relocation
	for _, t := range all {
		list = appendRelocations(list, t, r.renumberTable(t))
	}
	return r, list, nil
}

// PublishDatabase creates the database as: it writes the catalog of the backup's database name with the IDs in r, and
// adds it to the directory.
func (b Backup) PublishDatabase(ctx context.Context, tx *txn.Tx, name, as string, r *Renumbering) error {
	d, err := LoadDirectory(ctx, tx, nil)
	if err != nil {
		return err
	}
	if d.Databases[as] != nil {
		return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", as)
	}
	if err := b.requireOwnersOfDatabase(ctx, tx, name); err != nil { // one may have been dropped since ReserveDatabase
		return err
	}
	if b, err = b.withRolesOf(ctx, tx); err != nil {
		return err
	}
	old, err := b.database(name)
	if err != nil {
		return err
	}
	from, to, n := old.Root(), RootOf(r.ID), len(r.IDs)
	next := &Schema{Version: 1, Next: r.ID + uint32(n), End: r.ID + uint32((n/idsPerBlock+1)*idsPerBlock), root: to}
	was, err := from.decodeVersion(b.get(from.versionKey), b.get(from.versionKey) != nil)
	if err != nil {
		return err
	}
	if next.Numbers = was.Numbers; from.id == 0 {
		next.Numbers = was.Next
	}
	for _, row := range b {
		if over, rest := splitRootKey(row.Key); over != nil && over.id == from.id {
			err = errors.Join(err, r.restoreRow(tx, to, rest, &row))
		}
	}
	db := *old
	db.ID, db.Name = r.ID, as
	_, e := d.put(tx, nil, &db)
	return errors.Join(err, e, next.saveVersion(tx), tx.Put(to.statisticsVersionKey(), binary.BigEndian.AppendUint64(nil, 1)))
}

// restoreRow writes a row of the catalog in a backup below the root of the new database, with the new IDs. rest is the row's key without
// the prefix of its root. It skips rows that the new database has of its own, such as its version.
func (r *Renumbering) restoreRow(tx *txn.Tx, to *Root, rest string, row *txn.Row) error {
	kind, _, _ := strings.Cut(rest, "/")
	if isTableKey(rest) {
		kind = "table"
	}
	data, err := row.Value, error(nil)
	switch kind {
	case "table":
		var t *Table
		if t, err = parseTable(row); err == nil {
			t.Moving = nil
			data, err = json.Marshal(r.renumberTable(t))
		}
	case "object":
		if strings.HasPrefix(rest, sequenceObjects) {
			data, err = r.renumberSequence(row)
		}
	case "sequence":
		var id uint32
		if _, e := fmt.Sscanf(rest, sequenceStatePrefix+"%08x", &id); e != nil || r.IDs[id] == 0 {
			return nil
		}
		return tx.Put(to.SequenceKey(&Sequence{ID: r.IDs[id]}), data)
	case "statistics":
		var id uint32
		if _, e := fmt.Sscanf(rest, "statistics/%08x", &id); e != nil || r.IDs[id] == 0 {
			return nil
		}
		return tx.Put(to.statisticsKey(&Table{ID: r.IDs[id]}), data)
	case "version", "forms", "ids", "census", "closing", "closing0", "temporary", "remnant", "changes": // the new database has its own
		return nil
	}
	if err != nil {
		return err
	}
	return tx.Put(to.prefix+rest, data)
}

// AbandonDatabase schedules the removal of the rows of a reserved database.
func AbandonDatabase(ctx context.Context, tx *txn.Tx, r *Renumbering) error {
	d, err := LoadDirectory(ctx, tx, nil)
	if err == nil {
		_, err = d.Drop(ctx, tx, &Database{ID: r.ID}) // which has no name yet
	}
	return err
}
