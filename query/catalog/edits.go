package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// defersEdits reports whether changes of definitions go to the log only, until Root.StoreEdits.
func (s *Schema) defersEdits() bool { return s.edits != nil && !s.edits.Direct }

func (s *Schema) recordEdit(key string, definition []byte) {
	if s.edits != nil {
		s.edits.Edits = append(s.edits.Edits, catalogedit.Edit{Key: key[len(s.root.prefix):], Definition: definition})
	}
}

// needLock records that a change of a table needs its lock.
func (s *Schema) needLock(t *Table, mode lock.Mode) {
	if s.edits != nil {
		s.edits.NeedLock(catalogedit.TableLock{ObjectLock: txn.ObjectLock{Key: s.rootOrFirst().lockKeyOf(t.Namespace, t.number()), Mode: mode}, Table: t.QualifiedName()})
	}
}

// WithEdits returns the schema with the edits of a log, to which its further changes go too. s is a committed schema, or an earlier result
// for the same log that no Log.Restore has outdated.
func (s *Schema) WithEdits(log *catalogedit.Log) (*Schema, error) {
	from := 0
	if s.edits == log {
		if from = s.applied; from == len(log.Edits) {
			return s, nil
		}
	}
	next := s.nextVersion()
	next.Version, next.edits, next.applied = s.Version+uint64(len(log.Edits)-from), log, len(log.Edits)
	for _, e := range catalogedit.Latest(log.Edits[from:]) {
		if err := next.replaceObject(&txn.Row{Key: next.root.prefix + e.Key, Value: e.Definition}, e.Definition != nil); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// WithDirectEdits is WithEdits for an empty log that is Direct. tx has locked the schema. The result has the latest counters, which
// Root.ReserveIDs changes without the version.
func (s *Schema) WithDirectEdits(ctx context.Context, tx *txn.Tx, log *catalogedit.Log) (*Schema, error) {
	counters, err := s.rootOrFirst().readCounters(ctx, tx)
	if err != nil {
		return nil, err
	}
	next, err := s.WithEdits(log)
	if err == nil {
		next.Next, next.End, next.Numbers = counters.Next, counters.End, counters.Numbers
	}
	return next, err
}

// Reload returns the schema with all changes that tx has made to s, and to the schemas that are derived from it.
func (s *Schema) Reload(ctx context.Context, tx *txn.Tx) (*Schema, error) {
	if s.defersEdits() {
		return s.WithEdits(s.edits)
	}
	next, err := s.rootOrFirst().Load(ctx, tx, nil)
	if err == nil {
		next.edits = s.edits
	}
	return next, err
}

// StoreEdits locks the schema, and writes edits as its next version. Other transactions may have changed other definitions since the edits
// were made.
func (r *Root) StoreEdits(ctx context.Context, tx *txn.Tx, edits []catalogedit.Edit) error {
	s, err := r.lockCounters(ctx, tx)
	if err != nil {
		return err
	}
	s.log = r.changesOf(s.Version)
	s.Version++
	for _, e := range edits {
		if e.Definition == nil {
			err = s.deleteDefinition(tx, r.prefix+e.Key)
		} else {
			err = s.putDefinition(tx, r.prefix+e.Key, e.Definition)
		}
		if err != nil {
			return err
		}
	}
	return s.saveVersion(tx)
}

// The temporary objects of a session are no part of the schema that others load. They are stored apart, so that another node can drop them
// if the session's node dies.
const privateKeys = "temporary/"

func (r *Root) privatePrefix(token int64) string {
	return fmt.Sprintf("%s%s%016x/", r.prefix, privateKeys, token)
}

// StorePrivateEdits writes edits of the temporary objects of the session with a token.
func (r *Root) StorePrivateEdits(tx *txn.Tx, token int64, edits []catalogedit.Edit) (err error) {
	for _, e := range edits {
		if key := r.privatePrefix(token) + e.Key; e.Definition == nil {
			err = errors.Join(err, tx.Delete(key))
		} else {
			err = errors.Join(err, tx.Put(key, e.Definition))
		}
	}
	return err
}

// PrivateEdits returns what StorePrivateEdits has written for a token.
func (r *Root) PrivateEdits(ctx context.Context, tx *txn.Tx, token int64) ([]catalogedit.Edit, error) {
	prefix := r.privatePrefix(token)
	rows, err := tx.Scan(ctx, prefix, prefix+"\xff", 0)
	edits := make([]catalogedit.Edit, len(rows))
	for i, row := range rows {
		edits[i] = catalogedit.Edit{Key: row.Key[len(prefix):], Definition: row.Value}
	}
	return edits, err
}

// PrivateTokens returns the tokens for which StorePrivateEdits has written something.
func (r *Root) PrivateTokens(ctx context.Context, tx *txn.Tx) (tokens []int64, err error) {
	prefix := r.prefix + privateKeys
	rows, err := tx.Scan(ctx, prefix, prefix+"\xff", 0)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		text, _, _ := strings.Cut(row.Key[len(prefix):], "/")
		token, err := strconv.ParseInt(text, 16, 64)
		if err != nil {
			return nil, fmt.Errorf("catalog: temporary object at %q: %w", row.Key, err)
		}
		tokens = append(tokens, token)
	}
	return slices.Compact(tokens), nil
}
