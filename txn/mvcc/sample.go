package mvcc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/sstable/rowblk"
)

// A sample needs parts of a span that are cheap to read and of similar size, however the keys are distributed. The indexes of the SSTables
// have such parts: their data blocks. Seeks to random keys would favor the rows after gaps.

// Measure estimates the data blocks of [start, end), their versions, and their bytes without compression. It does not count recent writes
// that were not flushed.
func (s *Store) Measure(start, end string) (blocks, versions, bytes int64, err error) {
	if err := s.e.enter(); err != nil {
		return 0, 0, 0, err
	}
	defer s.e.leave()
	levels, err := dbOf(s.e).pebble.SSTables(pebble.WithKeyRangeFilter(s.claim.Load().bounds(start, end)), pebble.WithProperties(), pebble.WithApproximateSpanBytes())
	for _, t := range slices.Concat(levels...) {
		share, p := float64(t.ApproximateSpanBytes)/float64(max(t.Size, 1)), t.Properties
		blocks += int64(share * float64(p.NumDataBlocks))
		versions += int64(share * float64(p.NumEntries))
		bytes += int64(share * float64(p.RawKeySize+p.RawValueSize))
	}
	return blocks, versions, bytes, err
}

// BlockBounds returns the sorted keys between start and end at which a data block ends. It reads only indexes. A scan from one bound to the
// next reads about one block in each level, and the rows that were not flushed.
func (s *Store) BlockBounds(ctx context.Context, start, end string) (keys []string, err error) {
	if err := s.e.enter(); err != nil {
		return nil, err
	}
	defer s.e.leave()
	lower, upper := s.claim.Load().bounds(start, end)
	const maxTries = 4
	for range maxTries {
		// Only a compaction within the first microseconds can delete a file.
		if keys, err = blockBounds(ctx, s.e, lower, upper); !errors.Is(err, os.ErrNotExist) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("mvcc: shard %d: read the indexes of SSTables: %w", s.id, err)
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// blockBounds returns the unsorted result of BlockBounds for Pebble's bounds.
func blockBounds(ctx context.Context, e *Engine, lower, upper []byte) (keys []string, err error) {
	levels, err := dbOf(e).pebble.SSTables(pebble.WithKeyRangeFilter(lower, upper))
	if err != nil {
		return nil, err
	}
	pin, err := dbOf(e).pebble.NewIter(nil) // keeps the files
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, pin.Close()) }()
	for _, t := range slices.Concat(levels...) {
		// A virtual table is only a part of its file.
		first := slices.MaxFunc([][]byte{lower, t.Smallest.UserKey}, comparer.Compare)
		last := slices.MinFunc([][]byte{upper, t.Largest.UserKey}, comparer.Compare)
		err := visitSeparators(ctx, e, t.BackingSSTNum.String()+".sst", func(key []byte) {
			if comparer.Compare(key, first) >= 0 && comparer.Compare(key, last) < 0 {
				keys = append(keys, keyOf(key))
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return keys, nil
}

// visitSeparators calls visit with the index key of each data block of an SSTable. It bypasses the block cache.
func visitSeparators(ctx context.Context, e *Engine, name string, visit func(key []byte)) (err error) {
	f, err := e.opts.FS.Open(e.opts.FS.PathJoin(e.opts.Dir, name))
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(ctx, readable, dbOf(e).options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	layout, err := r.Layout()
	if err != nil {
		return err
	}
	var it block.IndexBlockIterator = new(rowblk.IndexIter)
	if layout.Format.BlockColumnar() {
		it = new(colblk.IndexIter)
	}
	for _, handle := range layout.Index {
		index, err := r.BlockReader().Read(ctx, block.NoReadEnv, nil, handle, blockkind.Index, func(*block.Metadata, []byte) error { return nil })
		if err != nil {
			return err
		}
		err = it.Init(r.Comparer, index.BlockData(), block.NoTransforms)
		for ok := err == nil && it.First(); ok; ok = it.Next() {
			visit(it.Separator())
		}
		index.Release()
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}
