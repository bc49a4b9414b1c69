package mvcc

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// Ingestion leaves an SSTable for each block, and Pebble never merges files that nothing overlaps. It keeps Options.OpenFiles open;
// with more, point reads spend their time opening files. So the engine merges neighbours when there are many.
const (
	// maxSmallTables is the number of small SSTables at which merging starts, unless half of Options.OpenFiles is more.
	maxSmallTables = 512
	// smallTableBytes is the size below which an SSTable is small. Pebble's own are at least as large, but for the last of a
	// compaction.
	smallTableBytes = 1 << 20
	// A merge takes at least minMergedTables neighbours, and at most maxMergedBytes, so that other compactions do not wait long.
	minMergedTables = 8
	maxMergedBytes  = 64 << 20
)

// compactLoop runs the compactions that Pebble does not start by itself, until the engine is closed: compactRequested, and
// mergeSmallTables after that and after each ingestion. Both leave small files.
func (e *Engine) compactLoop() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	e.work.Go(func() {
		<-e.closed
		cancel()
	})
	for {
		var isRequested bool
		select {
		case <-e.compactionRequested:
			isRequested = true
		case <-e.ingested:
		case <-e.closed:
			return
		}
		if e.enter() != nil {
			return
		}
		var err error
		if isRequested {
			err = e.compactRequested(ctx)
		}
		if err == nil {
			err = e.mergeSmallTables(ctx, max(maxSmallTables, e.opts.OpenFiles/2))
		}
		if err != nil && ctx.Err() == nil && e.Err() == nil {
			e.opts.Logger.Warn("mvcc: compaction failed; its disk space is freed by a later one", "dir", e.opts.Dir, "err", err)
		}
		e.leave()
	}
}

// mergeSmallTables merges runs of small SSTables if they have at least limit files in all. The caller keeps the engine open.
func (e *Engine) mergeSmallTables(ctx context.Context, limit int) error {
	if dbOf(e).pebble.Metrics().Total().TablesCount < int64(limit) { // a list of all files for each block would make a load quadratic
		return nil
	}
	levels, err := dbOf(e).pebble.SSTables()
	if err != nil {
		return err
	}
	var spans []pebble.KeyRange
	files := 0
	for _, level := range levels[1:] { // files of L0 are compacted soon
		for _, run := range runsOfSmallTables(level) {
			first, last := run[0].Smallest.UserKey, run[len(run)-1].Largest.UserKey
			spans = append(spans, pebble.KeyRange{Start: first[:suffixOffset(first)], End: comparer.ImmediateSuccessor(nil, last[:suffixOffset(last)])})
			files += len(run)
		}
	}
	if files < limit {
		return nil
	}
	for _, span := range spans {
		// Pebble rewrites files only if a higher level overlaps them. The engine has no range keys, so deleting them has no other
		// effect.
		err := dbOf(e).pebble.RangeKeyDelete(span.Start, span.End, pebble.NoSync)
		if err == nil {
			err = dbOf(e).pebble.Compact(ctx, span.Start, span.End, false)
		}
		if err = errors.Join(err, e.Err()); err != nil {
			return err
		}
	}
	return nil
}

// runsOfSmallTables returns the runs of neighbours in a level that are worth merging.
func runsOfSmallTables(level []pebble.SSTableInfo) (runs [][]pebble.SSTableInfo) {
	for len(level) > 0 {
		n, bytes := 0, uint64(0)
		for ; n < len(level) && level[n].Size < smallTableBytes && bytes < maxMergedBytes; n++ {
			bytes += level[n].Size
		}
		if n >= minMergedTables {
			runs = append(runs, level[:n])
		}
		level = level[max(n, 1):]
	}
	return runs
}
