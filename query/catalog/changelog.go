package catalog

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/txn"
)

// A node that has one version of a schema reads only the definitions that have changed since. Each change lists their keys below the
// version from which it began:
//
//	changes/VERSION/      the version at which the change ended
//	changes/VERSION/KEY   the definition at KEY has changed
//
// The log only saves work. Where it has a gap, because it was trimmed or a restore has written the catalog, the node reads all.

const (
	changeKeys = "changes/"
	// maxChangeRows is the length of the log from which reading all definitions is no more work.
	maxChangeRows = 2_000
)

// changesOf returns the prefix of the log rows of the change that began at a version.
func (r *Root) changesOf(version uint64) string {
	return r.prefix + changeKeys + string(fmt.Appendf(make([]byte, 0, 17), "%016x/", version))
}

// putDefinition writes the definition of an object, and logs that.
func (s *Schema) putDefinition(tx *txn.Tx, key string, definition []byte) error {
	if s.recordEdit(key, definition); s.defersEdits() {
		return nil
	}
	if err := tx.Put(key, definition); err != nil {
		return err
	}
	return s.logChange(tx, key)
}

// deleteDefinition deletes the definition of an object, and logs that.
func (s *Schema) deleteDefinition(tx *txn.Tx, key string) error {
	if s.recordEdit(key, nil); s.defersEdits() {
		return nil
	}
	if err := tx.Delete(key); err != nil {
		return err
	}
	return s.logChange(tx, key)
}

func (s *Schema) logChange(tx *txn.Tx, key string) error {
	if s.log == "" {
		return nil
	}
	return tx.Put(s.log+key[len(s.root.prefix):], nil)
}

// changedKeys returns the sorted keys of the definitions that have changed between two versions. ok is false if the log does not tell.
func (r *Root) changedKeys(ctx context.Context, tx *txn.Tx, from, to uint64) (keys []string, ok bool, err error) {
	rows, err := tx.Scan(ctx, r.changesOf(from), r.changesOf(to), maxChangeRows)
	if err != nil || len(rows) == maxChangeRows {
		return nil, false, err
	}
	current := "" // the prefix of the change whose rows these are
	for _, row := range rows {
		switch {
		case current != "" && strings.HasPrefix(row.Key, current):
			keys = append(keys, r.prefix+row.Key[len(current):])
		case row.Key == r.changesOf(from) && len(row.Value) == 8:
			current, from = row.Key, binary.BigEndian.Uint64(row.Value)
		default:
			return nil, false, nil
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), from == to, nil
}

// loadChanges gives s, which has no objects yet, those of an earlier version with the changes since. It returns false if it cannot.
func (s *Schema) loadChanges(ctx context.Context, tx *txn.Tx, earlier *Schema) (bool, error) {
	if earlier == nil || earlier.tables.root == nil || earlier.log == "" || earlier.Version >= s.Version {
		return false, nil
	}
	keys, ok, err := s.root.changedKeys(ctx, tx, earlier.Version, s.Version)
	if !ok {
		return false, err
	}
	return s.loadChanged(ctx, tx, earlier, keys)
}

// loadChanged is loadChanges with the result of changedKeys.
func (s *Schema) loadChanged(ctx context.Context, tx *txn.Tx, earlier *Schema, keys []string) (bool, error) {
	if slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, s.root.prefix+defaultObjects) }) {
		return false, nil
	}
	if err := tx.Prefetch(ctx, keys); err != nil {
		return false, err
	}
	s.shareObjects(earlier)
	for _, key := range keys {
		definition, found, err := tx.Get(ctx, key)
		if err == nil {
			err = s.replaceObject(&txn.Row{Key: key, Value: definition}, found)
		}
		if err != nil {
			return false, err
		}
	}
	s.dropEmptyGroups()
	return true, nil
}

// AfterCommit returns what LoadSince will return when tx has committed, without a request. s is the result of LoadSince under the lock of
// the schema, and tx has changed it by a direct log. The result is nil unless that has exactly the changes that tx has written.
func (s *Schema) AfterCommit(ctx context.Context, tx *txn.Tx, log *catalogedit.Log) (*Schema, error) {
	if s.tables.root == nil || s.log == "" || !tx.Wrote(s.log, s.log+"\x00") {
		return nil, nil
	}
	next, err := s.root.readCounters(ctx, tx)
	if err != nil || next.Version <= s.Version {
		return nil, err
	}
	next.beginLoad(true)
	keys := make([]string, len(log.Edits))
	for i, e := range log.Edits {
		keys[i] = s.root.prefix + e.Key
	}
	slices.Sort(keys)
	keys, gap := slices.Compact(keys), s.log+"\x00"
	for _, key := range keys {
		row := s.log + key[len(s.root.prefix):]
		if tx.Wrote(gap, row) || !tx.Wrote(row, row+"\x00") {
			return nil, nil
		}
		gap = row + "\x00"
	}
	if end, _, err := tx.Get(ctx, s.log); err != nil || len(end) != 8 || binary.BigEndian.Uint64(end) != next.Version || tx.Wrote(gap, next.log) {
		return nil, err
	}
	if done, err := next.loadChanged(ctx, tx, s, keys); !done {
		return nil, err
	}
	return next, nil
}

// replaceObject gives s the definition in a row, or removes the object unless it exists.
func (s *Schema) replaceObject(row *txn.Row, exists bool) error {
	if rest := row.Key[len(s.root.prefix):]; !exists || strings.HasPrefix(rest, defaultObjects) { // addObject overwrites the other kinds
		s.forget(rest)
	}
	if !exists {
		return nil
	}
	return s.addObject(row)
}

// forget removes an object from s in place. rest is the key of its definition without the prefix of the root.
func (s *Schema) forget(rest string) {
	if name, ok := strings.CutPrefix(rest, "table/"); ok {
		setObject(&s.tables, &s.Tables, name, nil)
	} else if name, ok := strings.CutPrefix(rest, tableObjects); ok {
		setObject(&s.tables, &s.Tables, name, nil)
	} else if name, ok := strings.CutPrefix(rest, sequenceObjects); ok {
		namespace, name, _ := strings.Cut(name, "\x00")
		setObject(&s.sequences, &s.Sequences, QualifiedName(namespace, name), nil)
	} else if name, ok := strings.CutPrefix(rest, functionObjects); ok {
		s.setFunction(name, nil)
	} else if name, ok := strings.CutPrefix(rest, extensionObjects); ok {
		setInCopy(&s.extensions, &s.Extensions, name, nil)
	} else if name, ok := strings.CutPrefix(rest, typeObjects); ok {
		setInCopy(&s.types, &s.Types, name, nil)
	} else if name, ok := strings.CutPrefix(rest, schemaObjects); ok {
		setInCopy(&s.namespaces, &s.Namespaces, name, nil)
	} else if strings.HasPrefix(rest, defaultObjects) {
		s.Defaults = slices.Clip(slices.DeleteFunc(slices.Clone(s.Defaults), func(d DefaultAccess) bool { return d.key() == rest }))
	}
}

// dropEmptyGroups removes the groups without tables from s, as a new table must not join one whose shards are being removed.
func (s *Schema) dropEmptyGroups() {
	s.Groups = slices.DeleteFunc(slices.Clone(s.Groups), func(g Group) bool {
		return first(s.TablesWith(schemaindex.HashGroup.Number(g.ID))) == nil
	})
}

// TrimChanges deletes some rows of the log of changes before a version, and reports whether more are left.
func (r *Root) TrimChanges(ctx context.Context, tx *txn.Tx, before uint64) (more bool, err error) {
	rows, err := tx.Scan(ctx, r.changesOf(0), r.changesOf(before), maxChangeRows)
	for i := 0; err == nil && i < len(rows); i++ { // the first row of a change goes first, and without it the others do not count
		err = tx.Delete(rows[i].Key)
	}
	return len(rows) == maxChangeRows, err
}
