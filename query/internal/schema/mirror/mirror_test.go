package mirror

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// compareWithStore checks that the hits and misses of a scan are the rows of the store. It calls meanwhile after each batch. For a part of
// the table, the first column must be the key.
func (r *rig) compareWithStore(tx *txn.Tx, t *testTable, span meta.Span, columns []int, backward bool, meanwhile func()) (isPartial bool) {
	r.compute(tx, t, func(rows *txn.Rows) {
		all, projected := make([]value.Value, len(t.Columns)), make([]value.Value, len(columns))
		addStored := func(to *checksum, span meta.Span) {
			assert.NoError(r.t, rows.Scan(span.Start, span.End, func(key string, data []byte) bool {
				err := t.Decode(key, string(data), all)
				for i, c := range columns {
					projected[i] = all[c]
				}
				to.add(projected)
				return err == nil
			}))
		}
		var got, want checksum
		misses := r.drain(r.cache.Snapshot(rows, t.Table, t.span, span, columns), span, backward, func(b *batch.Batch) {
			meanwhile()
			for _, row := range b.AppendValues(nil) {
				if span == t.span || span.Contains(t.keyOf(row)) {
					got.add(row)
				}
			}
		})
		isPartial = got.rows > 0 && len(misses) > 0
		for _, miss := range misses {
			addStored(&got, miss)
		}
		addStored(&want, span)
		assert.Equal(r.t, want, got, "columns %v of %v, misses %v", columns, span, misses)
	})
	return isPartial
}

// Scans return the rows of the store, also at old timestamps, and while writes and other scans change their groups. The cache stays within
// its limit, and accounts for all that it frees.
func TestRandomScansAgainstStore(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	synctest.Test(t, func(t *testing.T) {
		const ids = 6000
		r, rng, partial := newRig(t, 0), rand.New(rand.NewPCG(seed, 4)), 0
		tables := []*testTable{r.newTable(ids/2, 0), r.newTable(ids/2, 20)}
		tables[1].Group.Buckets = 1 << 10 // for steps of one group
		someColumns := func() []int { return rng.Perm(4)[:rng.IntN(4)] }
		disturb := func() {
			table := tables[rng.IntN(2)]
			switch rng.IntN(24) {
			case 0:
				r.write(table, rng.IntN(ids), rng.IntN(700), 1, rng.IntN(3))
			case 1, 2, 3:
				r.write(table, rng.IntN(10), 10, ids/10+rng.IntN(2), rng.IntN(4))
			case 4, 5:
				r.scan(table, someColumns()...)
			case 6:
				for _, m := range r.cache.sample() {
					m.evict(rng.IntN(len(m.components)))
				}
			}
		}
		for _, limit := range []int64{10 << 10, 60 << 10, 400 << 10, 64 << 20} {
			r.cache = New(limit)
			old := r.begin()
			for range slowtest.Rounds(20, 100) {
				disturb()
				table, columns := tables[rng.IntN(2)], someColumns()
				span := table.span
				if from := rng.IntN(3 * ids); from < ids {
					span = meta.Span{Start: table.key(from), End: table.key(from + 1 + rng.IntN(ids))}
					columns = append([]int{keyColumn}, slices.DeleteFunc(columns, func(c int) bool { return c == keyColumn })...)
				}
				if r.compareWithStore([]*txn.Tx{nil, nil, old}[rng.IntN(3)], table, span, columns, rng.IntN(4) == 0, disturb) {
					partial++
				}
				require.LessOrEqual(t, r.cache.packed.used.Load()+r.cache.deltas.used.Load(), limit)
				if rng.IntN(10) == 0 {
					old.Rollback(t.Context())
					old = r.begin()
				}
			}
			old.Rollback(t.Context())
			for _, m := range r.cache.sample() {
				m.Reset(0)
			}
			require.Zero(t, r.cache.packed.used.Load())
			require.Zero(t, r.cache.deltas.used.Load())
		}
		require.Positive(t, partial)
	})
}

// A load may both read a change and find it in its backlog, or only find it there.
func TestWritesDuringALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1<<20)
		table := r.newTable(100, 0)
		r.scan(table)
		m, columns := r.cache.sample()[0], []int{numberColumn}
		l := newLoader(t.Context(), m, columns)
		require.True(t, l.plan(&request{span: table.span, columns: columns}, table.span.Start))
		r.write(table, 0, 20, 1, 2)
		r.write(table, 10, 20, 1, 0)
		g, growth, err := l.read()
		require.NoError(t, err)
		r.write(table, 5, 20, 3, 3)
		r.write(table, 0, 20, 5, 0)
		require.NotNil(t, l.install(g, growth))
		_, loaded := r.scan(table, columns...)
		require.Zero(t, loaded)
		r.compareWithStore(nil, table, table.span, columns, false, func() {})
	})
}

func TestWritesCostOnlyTheirGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows = 5 * batch.Size
		r := newRig(t, 200<<10) // less than the keys
		table := r.newTable(rows, 60)
		r.scan(table, numberColumn)
		expect := func(groups int) {
			t.Helper()
			hits, loaded := r.scan(table, numberColumn)
			require.Equal(t, []int{rows, groups * batch.Size}, []int{hits, loaded})
		}
		r.write(table, 0, 100, 100, 2)
		expect(0)
		r.write(table, 2*batch.Size, deltaRows+1, 2, 3)
		expect(1)
		r.cache.sample()[0].ResetSpan(meta.Span{Start: table.key(10), End: table.key(20)})
		expect(1)
	})
}

// A load that fails leaves no backlog to grow.
func TestMirrorAfterPanic(t *testing.T) {
	m := newMirror(New(1<<20), mirrorKey{span: meta.Span{Start: "a", End: "b"}}, new(catalog.Table))
	m.observing.Do(func() {})
	require.Panics(t, func() { m.load(&request{span: m.span}) })
	m.Applied(1, []mvcc.Change{{Key: "a"}})
	require.Nil(t, m.loading)
}
