package analyze

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// A large table is cut at the bounds of its storage blocks, and one piece in stride is read. So each row has the probability 1/stride,
// whatever its key, its size and its dead neighbours are, and stride times the rows found is an unbiased count. The measured size only
// chooses the stride.

// A storedSize is a result of mvcc.Store.Measure.
type storedSize struct{ Blocks, Versions, Bytes int64 }

// sampleSize has the least blocks of a sample, and its versions unless they exceed the bytes. Tests lower it.
var sampleSize = storedSize{Blocks: 512, Versions: sampleRows, Bytes: 64 << 20}

const (
	// minSavings is how many times as large as its sample a table must be. Exact statistics are worth reading a smaller one.
	minSavings = 4
	// A sample is repeated with more blocks if it has less than 1/maxShortfall of the intended rows, or of the blocks with rows. It then
	// grows at most maxGrowth times.
	maxShortfall, maxGrowth = 6, 16
	// stratumBlocks are chosen from each run of stratumBlocks*stride blocks. That spreads them evenly. With one, no neighbours would be
	// chosen, which show how far values are clustered.
	stratumBlocks = 4
)

// stride returns the stride for a table of this size.
func (s storedSize) stride() int { return int(min(s.Blocks/sampleSize.Blocks, s.samples())) }

// samples returns how many times the versions or the bytes of a sample a table has.
func (s storedSize) samples() int64 {
	return max(s.Versions/sampleSize.Versions, s.Bytes/sampleSize.Bytes)
}

func (s storedSize) isLarge() bool { return s.samples() >= minSavings && s.stride() >= 2 }

// sampleBlocks returns statistics from a sample of a table's blocks, or nil if all rows should be read.
func sampleBlocks(ctx context.Context, r *runner.Runner, t *catalog.Table) (*catalog.Statistics, error) {
	size, err := measureTable(ctx, r, t, nil)
	if err != nil || !shortcut.BlockSample.Take(size.isLarge() || shortcut.BlockSample.IsEager()) {
		return nil, err
	}
	if size, err = measureTable(ctx, r, t, afterFlush); err != nil { // rows that were appended to the memtable would all be one block
		return nil, err
	}
	for stride := max(size.stride(), 2); stride >= 2; {
		c := tableAnalysis{runner: r, table: t, blockStride: stride, total: catalog.NewStatisticsCollector(t)}
		if err := c.readBuckets(ctx, t.Group.Buckets); err != nil {
			return nil, err
		}
		shortfall := c.yield.shortfall(size.Bytes / int64(stride))
		if shortfall <= maxShortfall {
			return c.total.Statistics()
		}
		stride = int(float64(stride) / min(2*shortfall/maxShortfall, maxGrowth))
	}
	return nil, nil
}

// A blockYield sums up the numbers of rows in the blocks of a sample, and their squares.
type blockYield struct{ Rows, Squares float64 }

func (y *blockYield) add(o blockYield) {
	y.Rows += o.Rows
	y.Squares += o.Squares
}

// shortfall returns how many times too small a sample of some bytes is: most rows may be deleted, or most may be in a few of the blocks.
func (y *blockYield) shortfall(bytes int64) float64 {
	rows := max(y.Rows, 1)
	blocks := rows * rows / max(y.Squares, 1) // Kish's effective sample size
	return max(float64(sampleSize.Blocks)/blocks, min(float64(sampleSize.Versions)/rows, maxShortfall*float64(sampleSize.Bytes)/float64(max(bytes, 1))))
}

// collectBlocks adds the rows of one in stride blocks of a span to c, up to partBytes. It sets a.Next and a.Yield.
func collectBlocks(ctx context.Context, rows *txn.Rows, stride int, c *catalog.StatisticsCollector, a *partAnswer) error {
	start, end := rows.Span()
	bounds, err := rows.Store().BlockBounds(ctx, start, end)
	if err != nil {
		return err
	}
	bounds = slices.Compact(slices.Concat([]string{start}, bounds, []string{end}))
	random := rand.New(rand.NewPCG(xxhash.Sum64String(start), uint64(stride))) // the same files give the same plans
	size, wanted := 0, 0
	for i, from := range bounds[:len(bounds)-1] {
		left := stratumBlocks*stride - i%(stratumBlocks*stride)
		if left == stratumBlocks*stride {
			if size >= partBytes {
				a.Next = from
				break
			}
			wanted = stratumBlocks
		}
		if random.IntN(left) >= wanted { // selection sampling: Knuth's Algorithm S
			continue
		}
		wanted--
		if err := errors.Join(ctx.Err(), c.BeginBlock(stride)); err != nil {
			return err
		}
		n := 0.0
		scanned := rows.Scan(from, bounds[i+1], func(key string, data []byte) bool {
			n++
			size += len(key) + len(data)
			err = c.Add(key, data)
			return err == nil
		})
		if err := errors.Join(err, scanned); err != nil {
			return err
		}
		a.Yield.add(blockYield{n, n * n})
	}
	return nil
}

// MeasureProgramName is the name of MeasureProgram.
const MeasureProgramName = "query.measure"

// afterFlush is the argument that makes MeasureProgram flush the memtable first.
var afterFlush = []byte{1}

// MeasureProgram returns a node's txn.Program that answers with the storedSize of a span.
func MeasureProgram() txn.Program {
	var flushedFor atomic.Uint64 // a read timestamp: one flush serves the calls for all shards
	return func(ctx context.Context, rows *txn.Rows, arg []byte) (_ []byte, err error) {
		store := rows.Store()
		if at, _ := rows.At(); len(arg) > 0 && flushedFor.Load() != uint64(at) && store.Durable() < store.Applied() {
			if err := store.Flush(ctx, store.Applied()); err != nil {
				return nil, err
			}
			flushedFor.Store(uint64(at))
		}
		var s storedSize
		if s.Blocks, s.Versions, s.Bytes, err = store.Measure(rows.Span()); err != nil {
			return nil, err
		}
		return binary.Append(nil, binary.BigEndian, s)
	}
}

// measureTable returns the size of a table's rows on their leaseholders.
func measureTable(ctx context.Context, r *runner.Runner, t *catalog.Table, arg []byte) (total storedSize, err error) {
	answers, err := computeOnRows(ctx, r, t, MeasureProgramName, arg)
	for errors.Is(err, cluster.ErrSplit) {
		if err = runner.Sleep(ctx, splitPause); err == nil {
			answers, err = computeOnRows(ctx, r, t, MeasureProgramName, arg)
		}
	}
	if err != nil {
		return total, err
	}
	for _, b := range answers {
		var s storedSize
		if _, err := binary.Decode(b, binary.BigEndian, &s); err != nil {
			return total, fmt.Errorf("query: decode the size of a part of table %q: %w", t.Name, err)
		}
		total = storedSize{total.Blocks + s.Blocks, total.Versions + s.Versions, total.Bytes + s.Bytes}
	}
	return total, nil
}
