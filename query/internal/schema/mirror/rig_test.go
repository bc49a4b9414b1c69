package mirror

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// A rig is a node with a cache.
type rig struct {
	t *testing.T
	testnodes.Node
	cache   *Cache
	program func(*txn.Rows)
	tables  int
}

func newRig(t *testing.T, limit int64) *rig {
	r := &rig{t: t, cache: New(limit)}
	_, nodes := testnodes.StartRunners(t, 1, map[string]txn.Program{"test": func(_ context.Context, rows *txn.Rows, _ []byte) ([]byte, error) {
		r.program(rows)
		return nil, nil
	}})
	r.Node = nodes[0]
	return r
}

// The columns of a testTable.
const keyColumn, numberColumn, wordColumn, noteColumn = 0, 1, 2, 3

// A testTable has all its rows in one bucket.
type testTable struct {
	*catalog.Table
	span       meta.Span
	keyPadding int
}

// newTable creates a table whose rows have the first even numbers.
func (r *rig) newTable(rows, keyPadding int) *testTable {
	r.tables++
	t := &testTable{keyPadding: keyPadding}
	t.Table = r.CreateTable(r.t, fmt.Sprintf("create table t%d (k text primary key, number bigint, word text, note text)", r.tables)).Copy()
	t.Group.Buckets = 1
	t.span.Start, t.span.End = t.Span(0)
	r.write(t, 0, rows, 2, 1)
	return t
}

func (t *testTable) row(id, version int) []value.Value {
	row := []value.Value{
		value.NewText(fmt.Sprintf("%05d%*s", id, t.keyPadding, "")), value.NewInt(value.Int8, int64(id+version)), {},
		value.NewText(fmt.Sprint(id, version, strings.Repeat("x", 100+id%50))),
	}
	if n := (id + version) % 7; n > 0 {
		row[wordColumn] = value.NewText(fmt.Sprint("word ", n))
	}
	return row
}

func (t *testTable) key(id int) string { return t.keyOf(t.row(id, 0)) }

func (t *testTable) keyOf(row []value.Value) string {
	return t.span.Start + t.RowKey(row)[len(t.span.Start):]
}

// write writes n rows from an ID on. Version 0 deletes them.
func (r *rig) write(t *testTable, from, n, stride, version int) {
	r.Commit(r.t, func(tx *txn.Tx) (err error) {
		for id := from; id < from+n*stride && err == nil; id += stride {
			if version == 0 {
				err = tx.Delete(t.key(id))
			} else {
				err = tx.Put(t.key(id), t.AppendRow(nil, t.row(id, version)))
			}
		}
		return err
	})
}

// begin returns a transaction whose timestamp stays.
func (r *rig) begin() *txn.Tx {
	time.Sleep(2 * testnodes.MaxOffset) // beyond the last commit
	at := hlc.Timestamp(0)
	r.Commit(r.t, func(tx *txn.Tx) error {
		at = tx.At()
		return nil
	})
	tx, err := r.Client.Begin(r.t.Context(), txn.TxOptions{At: at})
	require.NoError(r.t, err)
	return tx
}

// compute calls fn with the rows of a table, in tx or, if that is nil, in a new transaction. fn must not end its goroutine, as require does.
func (r *rig) compute(tx *txn.Tx, t *testTable, fn func(*txn.Rows)) {
	if tx == nil {
		tx = r.begin()
		defer tx.Rollback(r.t.Context())
	}
	r.program = fn
	_, err := tx.Compute(r.t.Context(), "test", []txn.Call{{Start: t.span.Start, End: t.span.End}})
	require.NoError(r.t, err)
}

// A checksum stands for a multiset of rows.
type checksum struct{ rows, sum uint64 }

func (c *checksum) add(row []value.Value) {
	h := uint64(1)
	for _, v := range row {
		h = maphash.Comparable(digestSeeds[0], h) + maphash.String(digestSeeds[0], v.String())
	}
	c.rows++
	c.sum += h
}

// drain passes the rows of a snapshot of a span to visit, and returns the spans that it lacks.
func (r *rig) drain(s Snapshot, span meta.Span, backward bool, visit func(*batch.Batch)) []meta.Span {
	next := s.Open(func([]batch.Zone) bool { return false }, backward)
	if next == nil {
		return []meta.Span{span}
	}
	for {
		b, err := next()
		if b == nil {
			misses, _ := errors.AsType[missError](err)
			return misses
		}
		assert.LessOrEqual(r.t, b.Rows, batch.Size)
		visit(b)
	}
}

// scan scans some columns, and returns how many rows came from the cache, and how many keys it has loaded.
func (r *rig) scan(t *testTable, columns ...int) (hits, loaded int) {
	r.compute(nil, t, func(rows *txn.Rows) {
		before := reads.Total().Keys
		hits = 0
		r.drain(r.cache.Snapshot(rows, t.Table, t.span, t.span, columns), t.span, false, func(b *batch.Batch) { hits += b.Len() })
		loaded += int(reads.Total().Keys - before)
	})
	return hits, loaded
}
