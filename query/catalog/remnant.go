package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// remnantKeys is the prefix of remnants, by table and index. All databases share it, because dropping a database leaves
// remnants.
const remnantKeys = Home + "remnant/"

// A Remnant is a key range of a dropped table or index that has yet to be removed. The transaction that drops
// the table records it, so that any node can remove it later.
type Remnant struct {
	Group, Table uint32
	Buckets      int
	// Ordered says that the last of the Buckets is OrderedBucket.
	Ordered bool `json:",omitempty"`
	// Index is the ID of the dropped index, 0 for a table.
	Index uint16
	// Keys is set for a dropped database: one of its key ranges. Table is then the database's ID, and Index the number of the
	// range.
	Keys *meta.Span `json:",omitempty"`
	// Successor is the ID of the table that has got a copy of the statistics, 0 for none.
	Successor uint32 `json:",omitempty"`
	// Until is set for the rows of an unfinished bulk load: they are removed after this time. See Schema.BeginLoad.
	Until time.Time `json:",omitzero"`
	// Dropped is the commit timestamp of the transaction that dropped the table or index.
	Dropped hlc.Timestamp `json:"-"`
}

// key returns the catalog key under which the remnant is recorded.
func (r *Remnant) key() string {
	of := ""
	if r.Keys != nil {
		of = "database/"
	}
	return fmt.Sprintf("%s%s%08x/%04x", remnantKeys, of, r.Table, r.Index)
}

// put writes the remnant's record in tx.
func (r *Remnant) put(tx *txn.Tx) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return tx.Put(r.key(), b)
}

// Span returns its key range in a bucket.
func (r *Remnant) Span(bucket int) (start, end string) {
	t := Table{ID: r.Table, Group: Group{ID: r.Group}}
	if r.Ordered && bucket == r.Buckets-1 {
		bucket = OrderedBucket
	}
	switch {
	case r.Keys != nil:
		return r.Keys.Start, r.Keys.End
	case r.Index > 0:
		return t.IndexSpan(bucket, r.Index)
	}
	s := t.Keys(bucket)
	return s.Start, s.End
}

// Hold reports whether the record of the remnant has not changed since Remnants returned it, and makes the
// transaction fail if it changes before the commit. Otherwise the keys could belong to a restored table.
func (r *Remnant) Hold(ctx context.Context, tx *txn.Tx) (bool, error) {
	rows, err := tx.Scan(ctx, r.key(), r.key()+"\x00", 1)
	if err != nil || len(rows) == 0 || rows[0].TS != r.Dropped {
		return false, err
	}
	return true, tx.Hold(r.key())
}

// Forget deletes the remnant's record. The caller must have removed all its keys.
func (r *Remnant) Forget(tx *txn.Tx) error { return tx.Delete(r.key()) }

// remnantOf returns the remnant of an index, or with index 0 that of a whole table.
func remnantOf(t *Table, index uint16) *Remnant {
	r := &Remnant{Group: t.Group.ID, Table: t.ID, Buckets: t.Group.Buckets, Index: index, Ordered: t.hasTenants()}
	if r.Ordered {
		r.Buckets++
	}
	return r
}

func recordRemnant(tx *txn.Tx, t *Table, index uint16) error { return remnantOf(t, index).put(tx) }

// DropEntries has the entries of an index removed, which the table's definition no longer has.
func DropEntries(tx *txn.Tx, t *Table, index uint16) error { return recordRemnant(tx, t, index) }

// Remnants returns the remnants of all dropped tables and indexes.
func Remnants(ctx context.Context, tx *txn.Tx) ([]Remnant, error) {
	rows, err := tx.Scan(ctx, remnantKeys, remnantKeys+"\xff", 0)
	if err != nil {
		return nil, err
	}
	return parseRemnants(rows)
}

// DroppedSpans returns the keys of all remnants, which no table has and no backup needs. They may overlap.
func DroppedSpans(ctx context.Context, tx *txn.Tx) ([]meta.Span, error) {
	list, err := Remnants(ctx, tx)
	return spansOfRemnants(list), err
}

// DroppedSpans is the function of that name for the catalog of a backup.
func (b Backup) DroppedSpans() ([]meta.Span, error) {
	list, err := parseRemnants(b.rowsWithPrefix(remnantKeys))
	return spansOfRemnants(list), err
}

func spansOfRemnants(list []Remnant) (spans []meta.Span) {
	for _, r := range list {
		for bucket := range r.Buckets {
			start, end := r.Span(bucket)
			spans = append(spans, meta.Span{Start: start, End: end})
		}
	}
	return spans
}

func parseRemnants(rows []txn.Row) ([]Remnant, error) {
	list := make([]Remnant, len(rows))
	for i, row := range rows {
		if err := json.Unmarshal(row.Value, &list[i]); err != nil {
			return nil, fmt.Errorf("catalog: remnant at %q: %w", row.Key, err)
		}
		list[i].Dropped = row.TS
	}
	return list, nil
}
