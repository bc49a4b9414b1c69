package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A Sequence is the definition of a sequence. It is immutable: see AlterSequence.
type Sequence struct {
	ID uint32
	// Number identifies the sequence within its database, as in Table.
	Number uint32 `json:",omitempty"`
	Name   string
	// Namespace is the namespace of the sequence, empty for PublicNamespace.
	Namespace string `json:",omitempty"`
	// Incarnation distinguishes the sequence from one that had the same ID before a restore.
	Incarnation uint64
	// Type is smallint, integer or bigint.
	Type                       value.Kind
	Start, Increment, Min, Max int64
	// Cache is 0 if the definition has no CACHE. Above 1 it lets each node take blocks of numbers, of a size that it chooses.
	Cache int64 `json:",omitempty"`
	// Cycle says that the sequence wraps around after its last number.
	Cycle   bool    `json:",omitempty"`
	Comment string  `json:",omitempty"`
	Access  *Access `json:",omitempty"`

	lockKey string
}

// IsOrdered reports whether numbers must follow the order of the calls on all nodes.
func (q *Sequence) IsOrdered() bool { return q.Cache <= 1 }

// LockKey is like Table.LockKey.
func (q *Sequence) LockKey() string { return q.lockKey }

// A SequenceState has the last number that a sequence has returned.
type SequenceState struct {
	// Last is the next number instead, if Called is false.
	Last   int64
	Called bool
	// Resets counts how often the state was set to other than the next number.
	Resets uint64
}

// SequenceKey returns the key of a sequence's state.
func (r *Root) SequenceKey(q *Sequence) string {
	return fmt.Sprintf("%s%s%08x", r.prefix, sequenceStatePrefix, q.ID)
}

const sequenceStatePrefix = "sequence/"

// IsSequenceKey reports whether a key is that of a sequence's state.
func IsSequenceKey(key string) bool {
	return len(key) > len(sequenceStatePrefix)+8 && strings.HasSuffix(key[:len(key)-8], sequenceStatePrefix)
}

// parseSequence decodes a sequence's definition from the JSON in its catalog row.
func parseSequence(r *txn.Row) (*Sequence, error) {
	q := new(Sequence)
	if err := json.Unmarshal(r.Value, q); err != nil {
		return nil, fmt.Errorf("catalog: sequence at %q: %w", r.Key, err)
	}
	return q, nil
}

// NextvalDefault returns the default of a column whose values come from a sequence with a QualifiedName. Defaults do
// not use the search path: a name without a namespace is in PublicNamespace.
func NextvalDefault(sequence string) string {
	namespace, name := SplitName(sequence)
	if name = function.QuoteName(name); namespace != PublicNamespace {
		name = function.QuoteName(namespace) + "." + name
	}
	return "nextval('" + strings.ReplaceAll(name, "'", "''") + "'::regclass)"
}

// addSequence puts q into s in place, under its qualified name. It writes nothing to the catalog.
func (s *Schema) addSequence(q *Sequence) {
	q.lockKey = s.rootOrFirst().lockKeyOf(q.Namespace, cmp.Or(q.Number, q.ID))
	setObject(&s.sequences, &s.Sequences, q.QualifiedName(), q)
}

// SequenceByID returns a sequence, nil if there is none.
func (s *Schema) SequenceByID(id uint32) *Sequence {
	return first(s.SequencesWith(schemaindex.ID.Number(id)))
}

// CreateSequence creates a sequence. It returns the sequence with its IDs, and the new schema.
func (s *Schema) CreateSequence(tx *txn.Tx, q Sequence) (created *Sequence, next *Schema, err error) {
	next = s.nextVersion()
	if q.Number, err = next.newRelationNumber(); err != nil {
		return nil, nil, err
	}
	if q.ID, err = next.newID(); err != nil {
		return nil, nil, err
	}
	q.Incarnation = rand.Uint64()
	if err = next.root.SetSequence(tx, &q, SequenceState{Last: q.Start}); err == nil {
		err = next.putSequence(tx, &q)
	}
	return &q, next, err
}

// AlterSequence replaces the definition of a sequence, and keeps its state. Unless the sequence is temporary, concurrent
// transactions that have loaded the schema fail.
func (s *Schema) AlterSequence(tx *txn.Tx, old *Sequence, q Sequence) (next *Schema, err error) {
	if next, err = s.withoutSequence(tx, old); err == nil {
		err = next.putSequence(tx, &q)
	}
	return next, err
}

// DropSequence drops a sequence. A column that owns it no longer does. Unless the sequence is temporary, concurrent
// transactions that have loaded the schema fail.
func (s *Schema) DropSequence(tx *txn.Tx, q *Sequence) (next *Schema, err error) {
	if next, err = s.withoutSequence(tx, q); err != nil {
		return nil, err
	}
	if err := errors.Join(tx.Delete(next.root.SequenceKey(q)), next.saveVersion(tx)); err != nil {
		return nil, err
	}
	if t, _ := next.OwnerOf(q); t != nil {
		c := t.Copy()
		c.Disown(q.ID)
		return next.Alter(tx, t, c)
	}
	return next, nil
}

// OwnerOf returns the table and the column that own a sequence. The table is nil if there is none.
func (s *Schema) OwnerOf(q *Sequence) (t *Table, column int) {
	for t := range s.TablesWith(schemaindex.OwnsSequence.Number(q.ID)) {
		for _, o := range t.Sequences {
			if o.Sequence == q.ID {
				return t, o.Column
			}
		}
	}
	return nil, 0
}

// dropOwnedSequences drops the sequences that columns of old own, if t, the table's new version, no longer has those columns. t is
// nil if the table was dropped. It changes s and t in place.
func (s *Schema) dropOwnedSequences(tx *txn.Tx, old, t *Table) error {
	for _, o := range old.Sequences {
		q := s.SequenceByID(o.Sequence)
		if q == nil || t != nil && !t.Columns[o.Column].Dropped() {
			continue
		}
		if t != nil {
			t.Disown(q.ID)
		}
		setObject(&s.sequences, &s.Sequences, q.QualifiedName(), nil)
		if err := errors.Join(s.deleteDefinition(tx, s.root.sequenceDefinitionKey(q.QualifiedName())), tx.Delete(s.root.SequenceKey(q))); err != nil {
			return err
		}
	}
	return nil
}

// withoutSequence returns the next version of the schema without a sequence, deletes its definition, and invalidates
// loaded schemas. Its state remains.
func (s *Schema) withoutSequence(tx *txn.Tx, q *Sequence) (*Schema, error) {
	next := s.nextVersion()
	setObject(&next.sequences, &next.Sequences, q.QualifiedName(), nil)
	return next, errors.Join(next.invalidateLoadedSchemas(tx, q.Namespace), next.deleteDefinition(tx, next.root.sequenceDefinitionKey(q.QualifiedName())))
}

// putSequence stores a sequence's definition and the schema's version, and adds the sequence to s, which must be a new
// version.
func (s *Schema) putSequence(tx *txn.Tx, q *Sequence) error {
	b, err := json.Marshal(q)
	if err != nil {
		return err
	}
	s.addSequence(q)
	return errors.Join(s.putDefinition(tx, s.root.sequenceDefinitionKey(q.QualifiedName()), b), s.saveVersion(tx))
}

// SequenceState reads the state of a sequence. With update it reads for update, as the transaction will change the
// state.
func (r *Root) SequenceState(ctx context.Context, tx *txn.Tx, q *Sequence, update bool) (state SequenceState, err error) {
	get := tx.Get
	if update {
		get = tx.GetForUpdate
	}
	b, there, err := get(ctx, r.SequenceKey(q))
	switch {
	case err != nil:
		return state, err
	case !there:
		return state, ErrSequenceDropped
	case len(b) != 17:
		return state, fmt.Errorf("catalog: state of sequence %q: %x, expected 17 bytes", q.Name, b)
	}
	return SequenceState{int64(binary.BigEndian.Uint64(b)), b[16] != 0, binary.BigEndian.Uint64(b[8:])}, nil
}

// ErrSequenceDropped reports a sequence that was dropped.
var ErrSequenceDropped = errors.New("catalog: the sequence has been dropped")

// SetSequence changes the state of a sequence.
func (r *Root) SetSequence(tx *txn.Tx, q *Sequence, state SequenceState) error {
	return tx.Put(r.SequenceKey(q), state.Append(nil))
}

// Append appends the stored form of the state.
func (s SequenceState) Append(b []byte) []byte {
	return codec.AppendBool(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(s.Last)), s.Resets), s.Called)
}
