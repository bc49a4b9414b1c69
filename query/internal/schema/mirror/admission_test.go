package mirror

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/txn"
)

func TestAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows = 3 * batch.Size
		r := newRig(t, 920<<10) // for four groups of notes
		tables := []*testTable{r.newTable(rows, 0), r.newTable(rows, 0), r.newTable(rows, 0)}
		cycle := func(column int) (hits, loaded int) {
			for _, table := range tables {
				h, l := r.scan(table, column)
				hits += h
				loaded += l
			}
			return hits, loaded
		}
		cycle(noteColumn)
		for range 6 {
			hits, loaded := cycle(noteColumn)
			require.Equal(t, []int{4 * batch.Size, 0}, []int{hits, loaded}, "a cyclic scan keeps a stable part")
		}

		r.cache.packed.limit = r.cache.packed.used.Load()
		cycle(numberColumn)
		hits, _ := cycle(numberColumn)
		require.Equal(t, 3*rows, hits, "a narrow column displaces a wide one")
		hits, _ = cycle(noteColumn)
		require.GreaterOrEqual(t, hits, 3*batch.Size, "but no more of it than necessary")

		for range 4 {
			hits, _ = r.scan(tables[2], noteColumn)
		}
		require.Equal(t, rows, hits, "a frequent scan displaces idle ones")
	})
}

func TestScansThatStopEarlyLoadOneStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1<<20)
		table := r.newTable(3*batch.Size, 0)
		table.Group.Buckets = 1 << 10 // for steps of one group
		for range 3 {
			r.compute(nil, table, func(rows *txn.Rows) {
				assert.Len(t, r.cache.Snapshot(rows, table.Table, table.span, table.span, nil).groups, 1)
			})
		}
		hits, _ := r.scan(table)
		require.Equal(t, 3*batch.Size, hits)
	})
}
