package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

func (r *rig) countByWriter(start, end string, maxReads int) map[id.Key]int {
	r.t.Helper()
	rows, err := r.s.CountByWriter(start, end, maxReads)
	require.NoError(r.t, err)
	return rows
}

func TestCountByWriterReadsOnlyChangedBlocks(t *testing.T) {
	r := newRig(t)
	r.must(r.header(1, 10), fillWith(largeBlock("a")))
	r.must(r.header(2, 11), fillWith(largeBlock("b")))
	require.Equal(t, map[id.Key]int{txn(1): 8, txn(2): 8}, r.countByWriter("a", "", 0))
	r.apply(r.put(3, 12, "a1", ""), r.put(4, 13, "a9", "between the blocks"))
	require.Nil(t, r.countByWriter("a", "", 8))
	require.Equal(t, map[id.Key]int{txn(1): 7, txn(2): 8, txn(4): 1}, r.countByWriter("a", "", 9))
	r.must(Header{Closed: hlc.Timestamp(11).Add(2 * filledSpansAge)})
	require.Empty(t, r.s.filled.list, "writes no longer search the spans")
}

// Whatever changes an ingested block, also in the batch that ingests it, the counts are those of a scan.
func TestCountByWriterEqualsScan(t *testing.T) {
	for seed := range uint64(slowtest.Rounds(4, 12)) {
		r, rng := newRig(t), rand.New(rand.NewPCG(seed, 1))
		r.must(Header{Closed: 1})
		r.must(Header{}, threshold(1))
		prefix := func() string { return string(rune('a' + rng.IntN(4))) }
		key := func() string { return fmt.Sprint(prefix(), rng.IntN(10)) }
		n := uint64(1)
		next := func() []byte {
			n++
			switch h, p := r.header(n, hlc.Timestamp(n)), prefix(); rng.IntN(9) {
			case 0:
				return r.put(n, h.TS, key(), "")
			case 1:
				return r.put(n, h.TS, key(), "new")
			case 2:
				return command(h, provisional("new", key()), conclude(n, h.TS))
			case 3:
				return command(h, fillWith(packed(key()+"x", "new")))
			case 4, 5:
				return command(Header{}, clearing(p, p+"z", 1))
			default:
				return command(h, fillWith(largeBlock(p)))
			}
		}
		for range 16 {
			if rng.IntN(8) == 0 {
				require.NoError(t, r.s.Drop(key(), "", nil))
			}
			r.apply([][]byte{next(), next()}[rng.IntN(2):]...)
			for _, span := range [][2]string{{"a", ""}, {fmt.Sprint("a", rng.IntN(10)), fmt.Sprint("c", rng.IntN(10))}} {
				reader, err := r.s.Reader()
				require.NoError(t, err)
				want := map[id.Key]int{}
				_, err = reader.Scan(span[0], span[1], hlc.Max, 0, func(_ string, v *Version) bool {
					want[v.Writer]++
					return true
				})
				require.NoError(t, err)
				require.NoError(t, reader.Close())
				require.Equal(t, want, r.countByWriter(span[0], span[1], 1_000), "seed %d", seed)
			}
		}
	}
}
