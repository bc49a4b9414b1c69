package rowwriter

import (
	"context"
	"iter"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// ChangedTokens returns the entries of a row in the table's inverted indexes, without those that other has too. other is nil or the
// row's other version. The table and the rows include the values that indexes compute: see WithComputed.
func ChangedTokens(t *catalog.Table, values, other []value.Value) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for i := range t.Indexes {
			x, except := &t.Indexes[i], other
			if !x.HasTokens {
				continue
			}
			if other == nil || !SameColumns(t.Key, values, other) {
				except = nil
			} else if isEntryUnchanged(x, values, other) {
				continue
			}
			for key, data := range t.TokenEntries(x, values, except) {
				if !yield(key, data) {
					return
				}
			}
		}
	}
}

// putTokens writes the entries of a new row in inverted indexes. It leaves out those of old, the version that the row replaces, which
// may be nil.
func putTokens(s rowStore, t *catalog.Table, values, old []value.Value) error {
	for key, data := range ChangedTokens(t, values, old) {
		if err := s.Put(key, data); err != nil {
			return err
		}
	}
	return nil
}

// deleteTokens deletes the entries of an old row in inverted indexes. It keeps those of next, the row's new version, which may be nil.
func deleteTokens(s rowStore, t *catalog.Table, values, next []value.Value) error {
	for key := range ChangedTokens(t, values, next) {
		if err := s.Delete(key); err != nil {
			return err
		}
	}
	return nil
}

// addTokens writes those entries of rows in their inverted index whose keys are in onlyKeys.
func addTokens(ctx context.Context, tx *txn.Tx, rows []IndexedRow, onlyKeys map[string]bool) error {
	var keys []string
	for i := range rows {
		for key, data := range rows[i].TokenEntries() {
			if !onlyKeys[key] {
				continue
			}
			keys = append(keys, key)
			if err := tx.Put(key, data); err != nil {
				return err
			}
		}
	}
	return lockUnlessHeld(ctx, tx, keys)
}
