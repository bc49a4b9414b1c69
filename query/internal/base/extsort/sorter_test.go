package extsort

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/base/spill"
	"github.com/phantomdb/phantomdb/txn"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A recorder is a sorter with the blocks that it has emitted.
type recorder struct {
	*Sorter
	blocks [][]txn.Row
}

func newRecorder(t *testing.T, rows, bytes, memory int) *recorder {
	r, file := new(recorder), &spill.File{FS: vfs.NewMem()}
	t.Cleanup(file.Close)
	r.Sorter = New(Options{PrefixBytes: 1, BlockRows: rows, BlockBytes: bytes, MemoryBytes: memory, File: file, Emit: func(block []txn.Row) error {
		r.blocks = append(r.blocks, block)
		return nil
	}})
	return r
}

func byKey(a, b txn.Row) int { return strings.Compare(a.Key, b.Key) }

// pairs returns all emitted pairs, with the blocks in the order of their first keys.
func (r *recorder) pairs() []txn.Row {
	slices.SortStableFunc(r.blocks, func(a, b []txn.Row) int { return byKey(a[0], b[0]) })
	return slices.Concat(r.blocks...)
}

func texts(rows []txn.Row) (list []string) {
	for _, r := range rows {
		list = append(list, r.Key+"="+string(r.Value))
	}
	slices.Sort(list)
	return list
}

// Whatever the order and the memory, each pair is emitted once, in a sorted block of bounded size.
func TestRandomInput(t *testing.T) {
	t.Log("seed", harness.Seed())
	random := rand.New(rand.NewPCG(harness.Seed(), 1))
	for range 150 {
		rows, bytes, memory := 1+random.IntN(100), 100+random.IntN(3000), 1<<random.IntN(18)
		r, ordered := newRecorder(t, rows, bytes, memory), random.IntN(1500)
		var want []txn.Row
		for i := range random.IntN(1000) {
			n := i
			if i >= ordered {
				n = random.IntN(1000)
			}
			key := fmt.Sprintf("%c%s%04d", 'a'+n%3, strings.Repeat("-", 4*(n%3)), n) // some differ only after the head
			want = append(want, txn.Row{Key: key, Value: []byte(strings.Repeat("v", random.IntN(30)))})
			if r.Add([]byte(key), want[i].Value); random.IntN(20) == 0 {
				require.NoError(t, r.EndBatch())
				require.LessOrEqual(t, r.bytes, memory)
			}
		}
		require.NoError(t, r.Finish(t.Context()))
		require.Equal(t, texts(want), texts(r.pairs()))
		for _, block := range r.blocks {
			require.True(t, slices.IsSortedFunc(block, byKey))
			size := 0
			for _, pair := range block[1:] {
				size += len(pair.Key) + len(pair.Value)
			}
			require.LessOrEqual(t, size, 2*bytes+50)
			require.LessOrEqual(t, len(block), 2*rows)
		}
	}
}

// Blocks do not overlap, so that they can be ingested. Those of ordered input are written before the input ends.
func TestBlocksDoNotOverlap(t *testing.T) {
	for name, step := range map[string]int{"ordered": 1, "shuffled": 7919} {
		t.Run(name, func(t *testing.T) {
			const n = 20_011
			r := newRecorder(t, 500, 1<<20, 100<<10)
			for i := range n {
				key := i * step % n
				if r.Add(fmt.Appendf(nil, "%c%05d", 'a'+key%4, key), nil); i%100 == 99 {
					require.NoError(t, r.EndBatch())
				}
			}
			early := len(r.pairs())
			require.NoError(t, r.Finish(t.Context()))
			require.Len(t, r.pairs(), n)
			require.True(t, slices.IsSortedFunc(r.pairs(), byKey))
			require.Equal(t, step == 1, early > n*8/10)
		})
	}
}

// A late duplicate of ordered input follows its twin.
func TestTotalOrder(t *testing.T) {
	r := newRecorder(t, 10, 1<<20, 1<<10)
	r.o.TotalOrder = true
	for i := range 101 {
		r.Add(fmt.Appendf(nil, "%c%03d", 'a'+i%2, i%100), nil)
		require.NoError(t, r.EndBatch())
	}
	require.NoError(t, r.Finish(t.Context()))
	require.True(t, slices.IsSortedFunc(slices.Concat(r.blocks...), byKey))
	require.Len(t, r.pairs(), 101)
}
