package mvcc

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
)

// largeBlock returns a block that is worth ingesting, with the keys prefix0 to prefix7. The first is a counter of 100.
func largeBlock(prefix string) []byte {
	var p Packer
	p.Add(prefix+"0", AppendCounter(nil, 100))
	for i := 1; i < 8; i++ {
		p.Add(fmt.Sprint(prefix, i), []byte(strings.Repeat(fmt.Sprint(i), ingestBytes/7)))
	}
	return p.Pack()
}

func (r *rig) ingestions() uint64 { return dbOf(r.e).pebble.Metrics().Ingest.Count }

func (r *rig) flush() {
	r.t.Helper()
	require.NoError(r.t, r.s.Flush(r.t.Context(), r.index))
}

// An ingested block has the effect of a staged one, also for later commands of its batch, and when it is applied again.
func TestIngestionEqualsStaging(t *testing.T) {
	ingested, staged := newRig(t), newRig(t)
	batch := [][]byte{
		command(staged.header(1, 10), fillWith(largeBlock("a"))),
		command(staged.header(2, 11), write(add("a0", 3, 0, 200))),
		command(staged.header(3, 12), after("a1", 10, txn(1)), write(putOf("a1", "new"))),
	}
	for r, key := range map[*rig]string{ingested: "b", staged: "a11"} { // a row within the block prevents the ingestion
		r.must(r.header(4, 5), write(putOf(key, "1")))
		r.flush()
		require.Equal(t, []Answer{{}, {}, {}}, r.apply(batch...))
	}
	require.Equal(t, []uint64{1, 0}, []uint64{ingested.ingestions(), staged.ingestions()})
	check := func() {
		t.Helper()
		for i := range 8 {
			key := fmt.Sprint("a", i)
			require.Empty(t, ingested.get(key, 9))
			require.NotEmpty(t, ingested.get(key, 10))
			require.Equal(t, staged.get(key, 10), ingested.get(key, 10))
			require.Equal(t, staged.get(key, 12), ingested.get(key, 12))
		}
		require.EqualValues(t, 103, ingested.count("a0", 12))
	}
	check()
	ingested.crash()
	require.EqualValues(t, 1, ingested.index)
	require.NotEmpty(t, ingested.get("a1", 10), "the rows are durable before their command")
	require.Equal(t, []Answer{{}, {}, {}}, ingested.apply(batch...))
	check()
}

// An addition that was refused is refused again after a crash, although a later block has written its counter.
func TestReplayedAdditionDoesNotSeeLaterBlock(t *testing.T) {
	r := newRig(t)
	h := r.header(1, 10)
	h.Float = true
	withdraw := command(h, write(add("a0", -5, 0, 200)))
	require.Equal(t, OutOfRange, r.apply(withdraw)[0].Verdict)
	r.must(r.header(2, 20), fillWith(largeBlock("a")))
	r.crash()
	require.Equal(t, OutOfRange, r.apply(withdraw)[0].Verdict)
	r.flush()
	r.must(r.header(2, 20), fillWith(largeBlock("a")))
	require.EqualValues(t, 1, r.ingestions(), "the addition is durable now")
}

func TestBlockAfterClearInTheSameBatchStays(t *testing.T) {
	r := newRig(t)
	r.must(Header{Closed: 5})
	r.must(Header{}, threshold(5))
	r.apply(command(Header{}, clearing("a", "b", 5)), command(r.header(6, 10), fillWith(largeBlock("a"))))
	require.EqualValues(t, 100, r.count("a0", 10))
}

func TestLargeBlockResetsItsObservers(t *testing.T) {
	r := newRig(t)
	var inside, outside recordingObserver
	defer r.s.Observe(&inside, "a5", "b", func(uint64) {})()
	defer r.s.Observe(&outside, "b", "c", func(uint64) {})()
	r.must(r.header(1, 10), fillWith(largeBlock("a")))
	require.Equal(t, []string{"1: reset"}, inside.events)
	require.Empty(t, outside.events)
}

// A noStageFS cannot create the files of ingestions.
type noStageFS struct{ vfs.FS }

func (fs noStageFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.Contains(name, "stage") {
		return nil, os.ErrPermission
	}
	return fs.FS.Create(name, c)
}

func TestFailedIngestionFallsBackToMemtable(t *testing.T) {
	r := newRig(t)
	r.e.opts.FS = noStageFS{r.fs}
	r.must(r.header(1, 10), fillWith(largeBlock("a")))
	require.Zero(t, r.ingestions())
	require.EqualValues(t, 100, r.count("a0", 10))
}

// A load does not fill memtables, and still bounds what a restart applies again.
func TestIngestionsAdvanceDurableIndex(t *testing.T) {
	r := newRig(t)
	r.e.opts.MemTableBytes = 2 * ingestBytes
	for i := range uint64(3) {
		r.must(r.header(1+i, 10), fillWith(largeBlock(fmt.Sprint(i))))
	}
	require.Eventually(t, func() bool { return r.s.Durable() > 0 }, time.Minute, time.Millisecond)
}

func TestSmallTablesAreMerged(t *testing.T) {
	r := newRig(t)
	for i := range uint64(minMergedTables + 2) {
		r.must(r.header(1+i, 10), fillWith(largeBlock(fmt.Sprintf("%02d", i))))
	}
	before := r.contents()
	files := func() int64 { return dbOf(r.e).pebble.Metrics().Total().TablesCount }
	require.NoError(t, r.e.mergeSmallTables(t.Context(), minMergedTables+3))
	require.EqualValues(t, minMergedTables+2, files(), "too few")
	require.NoError(t, r.e.mergeSmallTables(t.Context(), minMergedTables+2))
	require.LessOrEqual(t, files(), int64(3))
	require.Equal(t, before, r.contents())
}

// The batch is committed after the ingestion. Its removal of an aborted version must not hit a row of the same key and timestamp.
func TestBlockAfterDiscardInTheSameBatchStays(t *testing.T) {
	r := newRig(t)
	discard := func(b []byte) []byte { return AppendDiscard(b, txn(1), "a", "b") }
	require.Equal(t, []Answer{{}, {}, {}, {}}, r.apply(
		command(r.header(1, 10), provisional("aborted", "a1")),
		command(Header{}, conclude(1, 0)),
		command(Header{}, discard),
		command(r.header(2, 10), fillWith(largeBlock("a"))),
	))
	require.NotEmpty(t, r.get("a1", 10))
}

// A store that is opened again does not know which of its unflushed entries were additions.
func TestReopenedStoreIngestsOnlyAfterFlush(t *testing.T) {
	r := newRig(t)
	r.must(r.header(1, 10), write(add("a0", 5, 0, 200)))
	require.NoError(t, r.s.Close())
	r.s = r.shard(7)
	r.must(r.header(2, 20), fillWith(largeBlock("b")))
	require.Zero(t, r.ingestions())
	r.flush()
	r.must(r.header(3, 30), fillWith(largeBlock("c")))
	require.EqualValues(t, 1, r.ingestions())
}
