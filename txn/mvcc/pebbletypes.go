package mvcc

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// No field or method of an exported type leads to Pebble's DB, or each importer would compile its generic types again: see
// docs/contributing.md#build-time. They hold these interfaces instead, and only functions name what is behind them.

// A database is the Pebble instance of an Engine.
type database struct {
	*pebble.DB
	options *pebble.Options
	opened  atomic.Bool // DB is set; compactions may begin before that
}

func dbOf(e *Engine) *database { return e.db.(*database) }

// A batch is a *pebble.Batch.
type batch interface {
	Set(key, value []byte, o *pebble.WriteOptions) error
	Delete(key []byte, o *pebble.WriteOptions) error
	DeleteRange(start, end []byte, o *pebble.WriteOptions) error
	Commit(o *pebble.WriteOptions) error
	Close() error
}

// An iterator is a *pebble.Iterator. Loops over many rows use that type, whose accessors are inlined.
type iterator interface {
	First() bool
	Next() bool
	NextPrefix() bool
	SeekGE(key []byte) bool
	SeekGEWithLimit(key, limit []byte) pebble.IterValidityState
	SeekPrefixGE(key []byte) bool
	SetBounds(lower, upper []byte)
	Valid() bool
	Key() []byte
	Value() []byte
	Error() error
	Close() error
}

// cloneIterator returns an iterator over the same state, with other bounds.
func cloneIterator(it iterator, lower, upper []byte) (iterator, error) {
	clone, err := it.(*pebble.Iterator).Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: lower, UpperBound: upper}})
	if err != nil {
		return nil, err
	}
	return clone, nil
}
