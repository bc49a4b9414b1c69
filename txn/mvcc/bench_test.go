package mvcc

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

const (
	benchBatch = 64  // commands of an Apply
	benchValue = 128 // size of a value, which is not compressible
	benchScan  = 100 // rows of a scan
	// benchVersions bounds the number of versions at the start of a case.
	benchVersions = 1 << 20
)

// BenchmarkMVCC asks what a store costs by itself, without Raft and with a file system in memory,
// depending on the number of versions per row. All versions are in compacted files of 15 to 150 MB
// in total (quick: 0.15 to 15), behind a cache of 8 MiB.
//
// An operation of get reads the latest version of a random row; of put writes such a row by one
// command, 64 in a batch; of scan reads the latest versions of 100 rows; of gc sweeps all rows,
// with the given number of garbage versions each beside the one that remains: entries/s are removed
// versions. For insert see benchInsert.
//
//	go test -run='^$' -bench=MVCC -count=10 ./txn/mvcc
func BenchmarkMVCC(b *testing.B) {
	type size struct{ rows, versions int }
	loaded := harness.Share(b, func(b *testing.B, life testing.TB, z size) *benchStore {
		s := openBench(b, z.rows)
		life.Cleanup(func() { require.NoError(life, s.e.Close()) })
		s.load(z.versions)
		return s
	})
	for _, versions := range harness.Points([]int{1, 100}, []int{1, 10, 100}) {
		rows := 100_000
		if harness.Quick() {
			rows = 1_000
		}
		rows = min(rows, benchVersions/versions)
		name := func(op string) string { return harness.Name("op", op, "versions", versions, "rows", rows) }
		b.Run(name("get"), func(b *testing.B) { benchGet(b, loaded(b, size{rows, versions})) })
		b.Run(name("scan"), func(b *testing.B) { benchScans(b, loaded(b, size{rows, versions})) })
		b.Run(name("put"), func(b *testing.B) { benchPut(b, loaded(b, size{rows, versions})) }) // last, because it changes the store
		b.Run(name("gc"), func(b *testing.B) { benchSweep(b, rows, versions) })
	}
	for _, cacheBytes := range harness.Points(nil, []int64{8 << 20}) { // a short run does not outgrow the cache
		fmt.Println("Unit read-B/op better=lower\nUnit compacted-B/op better=lower")
		b.Run(harness.Name("op", "insert", "cache", cacheBytes), func(b *testing.B) { benchInsert(b, cacheBytes) })
	}
}

// A benchStore is a store in a benchmark. Each command gets the next timestamp.
type benchStore struct {
	b       *testing.B // that loads it
	e       *Engine
	s       *Store
	keys    []string
	version int // of each row, after load
	ts      hlc.Timestamp
	rng     *rand.Rand
	value   []byte
	batch   consensus.Batch
	results [benchBatch]consensus.Result
	bytes   []byte // the commands of the batch
}

func openBench(b *testing.B, rows int) *benchStore {
	e, err := Open(Options{FS: vfs.NewMem(), Dir: "data"})
	require.NoError(b, err)
	s := &benchStore{b: b, e: e, s: e.Shard(meta.ShardID(7)), rng: rand.New(rand.NewPCG(harness.Seed(), 1)), value: make([]byte, benchValue)}
	_, err = s.s.Open()
	require.NoError(b, err)
	for i := range rows {
		s.keys = append(s.keys, fmt.Sprintf("row/%08d", i))
	}
	s.batch.Term = 1
	require.NoError(b, s.add(AppendLease(AppendHeader(s.bytes, &Header{}), 1)))
	return s
}

// put adds a command that writes a row. The value contains the number of the row.
func (s *benchStore) put(row int) error {
	s.ts++
	h := Header{Lease: 1, Closed: s.ts - 1, TS: s.ts, Writer: id.Key{Node: 1, Epoch: 1, Seq: uint64(s.ts), Start: s.ts}}
	binary.BigEndian.PutUint64(s.value, uint64(row))
	for i := 8; i < len(s.value); i += 8 {
		binary.LittleEndian.PutUint64(s.value[i:], s.rng.Uint64())
	}
	return s.add(AppendWrite(AppendHeader(s.bytes, &h), &Write{Key: s.keys[row], Kind: Put, Value: s.value}))
}

// add adds the command at the end of b, and applies the batch when it is full.
func (s *benchStore) add(b []byte) error {
	from := len(s.bytes)
	s.batch.Commands, s.bytes = append(s.batch.Commands, b[from:]), b
	if len(s.batch.Commands) < benchBatch {
		return nil
	}
	return s.flush()
}

// flush applies the batch. All commands must succeed.
func (s *benchStore) flush() error {
	s.batch.Index++
	results := s.results[:len(s.batch.Commands)]
	err := s.s.Apply(&s.batch, results)
	for i := range results {
		if err == nil && (len(results[i].Data) != 1 || Verdict(results[i].Data[0]) != Done) {
			err = fmt.Errorf("command %d of batch %d: answer %x", i, s.batch.Index, results[i].Data)
		}
	}
	s.batch.Commands, s.bytes = s.batch.Commands[:0], s.bytes[:0]
	return err
}

// load writes several versions of each row, one row after another, and compacts them.
func (s *benchStore) load(versions int) {
	for range versions {
		for row := range s.keys {
			require.NoError(s.b, s.put(row))
		}
	}
	s.version = versions
	require.NoError(s.b, s.flush())
	s.compact()
}

func (s *benchStore) compact() {
	require.NoError(s.b, s.s.Flush(s.b.Context(), s.batch.Index))
	require.NoError(s.b, dbOf(s.e).pebble.Compact(s.b.Context(), appendKey(nil, 7, tableRows, ""), appendKey(nil, 7, tableEnd, ""), false))
}

// written returns the timestamp of the last version that load wrote to a row.
func (s *benchStore) written(row int) hlc.Timestamp {
	return hlc.Timestamp((s.version-1)*len(s.keys) + row + 1)
}

// check returns an error if the latest version of a row is wrong.
func (s *benchStore) check(row int, v *Version) error {
	if v.TS != s.written(row) || len(v.Value) != benchValue || binary.BigEndian.Uint64(v.Value) != uint64(row) {
		return fmt.Errorf("row %d: version at %v of %d bytes, expected %v and %d", row, v.TS, len(v.Value), s.written(row), benchValue)
	}
	return nil
}

func benchGet(b *testing.B, s *benchStore) {
	harness.Micro(b, func() error {
		r, err := s.s.Reader()
		if err != nil {
			return err
		}
		row := s.rng.IntN(len(s.keys))
		v, _, err := r.Get(s.keys[row], hlc.Max, 0)
		if err == nil {
			err = s.check(row, &v)
		}
		if err != nil {
			return err
		}
		return r.Close()
	})
}

func benchPut(b *testing.B, s *benchStore) {
	loaded, puts, sum := s.ts, 0, 0
	harness.Micro(b, func() error {
		row := s.rng.IntN(len(s.keys))
		puts, sum = puts+1, sum+row
		return s.put(row)
	})
	require.NoError(b, s.flush())
	r, err := s.s.Reader()
	require.NoError(b, err)
	require.NoError(b, r.Versions("", "", loaded, hlc.Max, func(_ string, v *Version) bool {
		puts, sum = puts-1, sum-int(binary.BigEndian.Uint64(v.Value))
		return true
	}))
	require.NoError(b, r.Close())
	require.Zero(b, puts, "versions that are missing")
	require.Zero(b, sum, "rows that are missing")
}

func benchScans(b *testing.B, s *benchStore) {
	harness.Run(b, harness.Spec{}, func(*harness.Client) error {
		r, err := s.s.Reader()
		if err != nil {
			return err
		}
		row := s.rng.IntN(len(s.keys) - benchScan + 1)
		seen, wrong := 0, error(nil)
		_, err = r.Scan(s.keys[row], "", hlc.Max, 0, func(key string, v *Version) bool {
			if wrong = s.check(row+seen, v); wrong == nil && key != s.keys[row+seen] {
				wrong = fmt.Errorf("key %q, expected %q", key, s.keys[row+seen])
			}
			seen++
			return wrong == nil && seen < benchScan
		})
		switch {
		case err != nil:
			return err
		case wrong != nil:
			return wrong
		case seen != benchScan:
			return fmt.Errorf("scan from row %d: %d rows", row, seen)
		}
		return r.Close()
	})
}

// benchSweep measures sweeps of new stores, in the same steps as on nodes.
func benchSweep(b *testing.B, rows, versions int) {
	const step = 1000
	// Each sweep has a store of its own, and loading that warms up the process.
	harness.Events(b, harness.Spec{Warmup: -1}, func(int) (harness.Event, error) {
		s := openBench(b, rows)
		s.load(versions + 1)
		if err := s.add(AppendHeader(s.bytes, &Header{Closed: s.ts})); err != nil {
			return harness.Event{}, err
		}
		if err := s.add(AppendThreshold(AppendHeader(s.bytes, &Header{}), s.ts)); err != nil {
			return harness.Event{}, err
		}
		if err := s.flush(); err != nil {
			return harness.Event{}, err
		}
		start, removed := time.Now(), 0
		for ended := false; !ended; {
			var n int
			var err error
			if n, ended, err = s.s.Sweep(step, all); err != nil {
				return harness.Event{}, err
			}
			removed += n
		}
		took := time.Since(start)
		if left := s.count(); removed != rows*versions || left != rows {
			return harness.Event{}, fmt.Errorf("%d versions removed and %d left, expected %d and %d", removed, left, rows*versions, rows)
		}
		return harness.Event{Took: took, Entries: int64(removed)}, s.e.Close()
	})
}

// count returns the number of versions.
func (s *benchStore) count() (n int) {
	it, err := dbOf(s.e).pebble.NewIter(&pebble.IterOptions{LowerBound: appendKey(nil, 7, tableVersions, ""), UpperBound: appendKey(nil, 7, tableEnd, "")})
	require.NoError(s.b, err)
	for ok := it.First(); ok; ok = it.Next() {
		n++
	}
	require.NoError(s.b, it.Close())
	return n
}

// BenchmarkCountLoaded asks how many keys a store reads to count the rows of a bulk load of 8 blocks, after an update of one row.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=CountLoaded -count=10 ./txn/mvcc
func BenchmarkCountLoaded(b *testing.B) {
	if !harness.Full() {
		b.SkipNow()
	}
	fmt.Println("Unit keys/op better=lower")
	const rows = 8 * ingestRows
	b.Run(harness.Name("rows", rows), func(b *testing.B) {
		harness.Begin(b)
		r := newRig(b)
		for first := 0; first < rows; first += ingestRows {
			var p Packer
			for i := range ingestRows {
				p.Add(fmt.Sprintf("row/%08d", first+i), []byte("loaded"))
			}
			r.must(r.header(1, 10), fillWith(p.Pack()))
		}
		r.apply(r.put(2, 11, "row/00000007", "updated"))
		before := stats.TotalReads().Keys
		for b.Loop() {
			require.Equal(b, map[id.Key]int{txn(1): rows - 1, txn(2): 1}, r.countByWriter("row/", "", rows))
		}
		b.ReportMetric(float64(stats.TotalReads().Keys-before)/float64(b.N), "keys/op")
	})
}
