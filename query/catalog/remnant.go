package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// DDL records a remnant by table and index. The sweep moves it to a queue by the time of the drop, and does not read it again until it is due.
// All databases share these keys, because dropping a database leaves remnants.
const (
	remnantKeys       = Home + "remnant/"
	queuedRemnantKeys = remnantKeys + "queue/" // sorts after the others
)

func remnantQueueAt(dropped hlc.Timestamp) string {
	return fmt.Sprintf("%s%016x/", queuedRemnantKeys, uint64(dropped))
}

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
	// Temporary says that the table was a temporary one.
	Temporary bool `json:",omitempty"`
	// Until is set for the rows of an unfinished bulk load: they are removed after this time. See Schema.BeginLoad.
	Until time.Time `json:",omitzero"`
	// Dropped is the commit timestamp of the transaction that dropped the table or index.
	Dropped hlc.Timestamp `json:"-"`

	// storedKey and storedAt identify the version of the record that was read.
	storedKey string
	storedAt  hlc.Timestamp
}

// key returns the catalog key under which the remnant is recorded.
func (r *Remnant) key() string {
	if r.storedKey != "" {
		return r.storedKey
	}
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
	if err != nil || len(rows) == 0 || rows[0].TS != cmp.Or(r.storedAt, r.Dropped) {
		return false, err
	}
	return true, tx.Hold(r.key())
}

// Forget deletes the remnant's record. The caller must have removed all its keys.
func (r *Remnant) Forget(tx *txn.Tx) error { return tx.Delete(r.key()) }

// Enqueue moves a result of NewRemnants to the queue of DueRemnants.
func (r *Remnant) Enqueue(tx *txn.Tx) error {
	queued := *r
	queued.storedKey = remnantQueueAt(r.Dropped) + r.key()[len(remnantKeys):]
	return errors.Join(r.Forget(tx), queued.put(tx))
}

// remnantOf returns the remnant of an index, or with index 0 that of a whole table.
func remnantOf(t *Table, index uint16) *Remnant {
	r := &Remnant{Group: t.Group.ID, Table: t.ID, Buckets: t.Group.Buckets, Index: index, Ordered: t.hasTenants(), Temporary: IsTemporary(t.Namespace)}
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
	return scanRemnants(ctx, tx, remnantKeys, remnantKeys+"\xff", nil, 0)
}

// NewRemnants returns up to limit remnants that are not in the queue. They follow after, unless that is nil.
func NewRemnants(ctx context.Context, tx *txn.Tx, after *Remnant, limit int) ([]Remnant, error) {
	return scanRemnants(ctx, tx, remnantKeys, queuedRemnantKeys, after, limit)
}

// DueRemnants is NewRemnants for the remnants in the queue that were dropped before a timestamp, the oldest first.
func DueRemnants(ctx context.Context, tx *txn.Tx, before hlc.Timestamp, after *Remnant, limit int) ([]Remnant, error) {
	return scanRemnants(ctx, tx, queuedRemnantKeys, remnantQueueAt(before), after, limit)
}

func scanRemnants(ctx context.Context, tx *txn.Tx, start, end string, after *Remnant, limit int) ([]Remnant, error) {
	if after != nil {
		start = after.key() + "\x00"
	}
	rows, err := tx.Scan(ctx, start, end, limit)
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
		list[i].storedKey, list[i].storedAt = row.Key, row.TS
		list[i].Dropped = row.TS
		if rest, isQueued := strings.CutPrefix(row.Key, queuedRemnantKeys); isQueued {
			if _, err := fmt.Sscanf(rest, "%016x/", &list[i].Dropped); err != nil {
				return nil, fmt.Errorf("catalog: remnant at %q: %w", row.Key, err)
			}
		}
	}
	return list, nil
}
