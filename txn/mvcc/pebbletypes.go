package mvcc

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// No field or method of an exported type leads to Pebble's DB, or each importer would compile its generic types again: see
// docs/contributing.md#build-time. They hold these interfaces instead, and only functions name what is behind them.

// A database is the Pebble instance of an Engine.
type database struct {
	pebble  *pebble.DB
	options *pebble.Options
	opened  atomic.Bool // pebble is set; compactions may begin before that
}

func dbOf(e *Engine) *database { return e.db.(*database) }

// Calls go to the concrete types: through an interface, each key would be allocated on the heap.
type (
	batch    interface{ Close() error } // a *pebble.Batch
	iterator interface{ Close() error } // a *pebble.Iterator
)

func asBatch(b batch) *pebble.Batch           { return b.(*pebble.Batch) }
func asIterator(it iterator) *pebble.Iterator { return it.(*pebble.Iterator) }

// cloneIterator returns an iterator over the same state, with other bounds.
func cloneIterator(it iterator, lower, upper []byte) (iterator, error) {
	clone, err := asIterator(it).Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: lower, UpperBound: upper}})
	if err != nil {
		return nil, err
	}
	return clone, nil
}
