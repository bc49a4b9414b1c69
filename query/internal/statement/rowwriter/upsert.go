package rowwriter

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A WriteBuffer holds the writes of a statement until Flush. The statement's own key checks see them,
// its queries do not.
type WriteBuffer struct {
	Tx      *txn.Tx
	list    []BufferedWrite
	Latest  map[string]int // by key: the index of the last write in list
	flushed bool           // other statements may have written since the keys were locked
	// OmitsLocks makes the rest of the statement lock nothing.
	OmitsLocks bool
	locks      bool                     // the statement locks what it writes
	read       BufferedWrite            // what Get has last read from the transaction, until GetToUpdate
	Locked     map[string]BufferedWrite // what the transaction has read at keys that it has locked
}

// Get returns the value that the statement has written to a key, or else the stored one.
func (d *WriteBuffer) Get(ctx context.Context, key string) ([]byte, bool, error) {
	d.read.key = ""
	if i, ok := d.Latest[key]; ok {
		return d.list[i].value, !d.list[i].deleted, nil
	}
	if w, ok := d.Locked[key]; ok && !(d.flushed && d.Tx.Wrote(key, key+"\x00")) {
		return w.value, !w.deleted, nil
	}
	data, found, err := d.Tx.Get(ctx, key)
	d.read = BufferedWrite{key: key, value: data, deleted: !found || err != nil}
	return data, found, err
}

// Put buffers a write of key until Flush.
func (d *WriteBuffer) Put(key string, b []byte) error {
	return d.write(BufferedWrite{key: key, value: b})
}

// Delete buffers a deletion of key until Flush.
func (d *WriteBuffer) Delete(key string) error {
	return d.write(BufferedWrite{key: key, deleted: true})
}

// write buffers a put or a deletion until Flush. It never fails.
func (d *WriteBuffer) write(w BufferedWrite) error {
	d.Latest[w.key] = len(d.list)
	d.list = append(d.list, w)
	return nil
}

// Flush applies the buffered writes to the transaction in order, and calls Tx.Stream after each of them.
func (d *WriteBuffer) Flush(ctx context.Context) error {
	for _, w := range d.list {
		var err error
		if w.deleted {
			err = d.Tx.Delete(w.key)
		} else {
			err = d.Tx.Put(w.key, w.value)
		}
		if err == nil {
			err = d.Tx.Stream(ctx)
		}
		if err != nil {
			return err
		}
	}
	clear(d.Latest)
	d.list, d.flushed = d.list[:0], true
	return nil
}

// PrepareUpdatedRow locks the keys of the row that DO UPDATE has computed, as far as they differ from those of old.
// It returns the row with the computed columns of its indexes.
func (d *WriteBuffer) PrepareUpdatedRow(ctx context.Context, t *catalog.Table, old, row []value.Value) ([]value.Value, error) {
	rows := [][]value.Value{row}
	ClearDropped(t, rows)
	updated, err := WithComputed(ctx, d.Tx, t, rows)
	if err != nil {
		return nil, err
	}
	return updated[0], d.lockChangedKeys(ctx, t.Computed(), old, updated[0])
}

// A BufferedWrite is one write of a WriteBuffer.
type BufferedWrite struct {
	key     string
	value   []byte
	deleted bool // the write is a deletion
}

// ConflictingKey returns the key of an existing row with the same values in one of the unique keys, and that unique key. Both
// are empty if there is none.
func ConflictingKey(ctx context.Context, s rowStore, t *catalog.Table, keys []int, values []value.Value) (row, taken string, _ error) {
	var entries []catalog.Entry
	if len(keys) == 1 && keys[0] == 0 { // the usual case needs neither the encoded row nor its index entries
		entries = []catalog.Entry{{Key: t.RowKey(values), Unique: true}}
	} else {
		entries = t.Entries(values)
	}
	for _, i := range keys {
		if !entries[i].Unique {
			continue // a key with a null is never a duplicate
		}
		b, found, err := s.Get(ctx, entries[i].Key)
		switch {
		case err != nil:
			return "", "", err
		case found && (i == 0 || b == nil): // without a value, only DO NOTHING can follow
			return entries[i].Key, entries[i].Key, nil
		case found:
			row, err = t.Owner(string(b))
			return row, entries[i].Key, err
		}
	}
	return "", "", nil
}

// PrefetchConflicts fetches what an upsert reads for the first of some rows: their unique keys, and the rows to which those of its
// arbiters lead. That takes up to two round trips, instead of some for each row. It returns the number of rows that it has covered.
func PrefetchConflicts(ctx context.Context, tx *txn.Tx, t *catalog.Table, arbiters []int, rows [][]value.Value, updates bool) (int, error) {
	const maxKeys = 512
	first, _ := t.Span(0)
	if len(rows) == 1 || tx.LeadsKeys(first, t.Keys(t.Group.Buckets-1).End) {
		return len(rows), nil
	}
	rows = rows[:min(len(rows), max(maxKeys/(1+len(t.Indexes)), 1))]
	var keys, entries []string
	for _, r := range proposedRows(t, arbiters, rows) {
		keys = append(keys, r.keys...)
		for _, key := range r.keys[:r.arbiters] {
			if updates && !t.Has(key) {
				entries = append(entries, key)
			}
		}
	}
	if err := tx.Prefetch(ctx, keys); err != nil || len(entries) < 2 || tx.PerStatement() { // there the rows are locked as they are read
		return len(rows), err
	}
	keys = keys[:0]
	err := tx.ReadUnvalidated(func() error {
		for _, entry := range entries {
			b, found, err := tx.Get(ctx, entry)
			if err != nil {
				return err
			}
			if row, err := t.Owner(string(b)); found && err == nil { // the upsert reports a damaged entry
				keys = append(keys, row)
			}
		}
		return nil
	})
	if err == nil {
		err = tx.Prefetch(ctx, keys)
	}
	return len(rows), err
}
