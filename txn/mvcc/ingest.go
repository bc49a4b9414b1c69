package mvcc

import (
	"context"
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// A large block of a bulk load bypasses the memtable: each replica writes it as an SSTable, which Pebble links into the lowest
// level where it fits (as AddSSTable of CockroachDB). That saves a skiplist insertion, a flush and the compactions of each row.
// The log carries the packed rows and not the file, so it does not depend on Pebble's file format. The leaseholder builds its file
// before it proposes the block: see PrepareFill.
//
// Each replica decides for itself, because the rows are the same either way. But ingested rows are durable at once, before
// earlier commands are. After a crash those commands are applied again and find the rows: see canIngest.

// A block is ingested if it has at least this many rows or bytes. Below, three syncs cost more than the memtable does.
const (
	ingestRows  = 8 << 10
	ingestBytes = 512 << 10
)

// isLarge reports whether a block is worth a file of its own.
func (b *Block) isLarge() bool {
	return len(b.keys) >= shortcut.FilledSpans.Limit(ingestRows) || len(b.raw) >= ingestBytes
}

// ingest writes the versions that a block has for a table by ingestion. It returns false if the caller must stage them in the batch.
func (a *applier) ingest(h *Header, b *Block, t table) bool {
	s := a.s
	can, err := a.canIngest(b, t)
	if can {
		err = s.ingestVersions(h, b)
	}
	if err != nil { // if the disk has failed, the commit of the batch reports it
		s.e.opts.Logger.Warn("mvcc: ingestion failed; writing the rows to the memtable", "shard", s.id, "err", err)
	}
	return can && err == nil
}

// canIngest reports whether ingesting a block has the same effect as staging it, also after a crash.
func (a *applier) canIngest(b *Block, t table) (bool, error) {
	s := a.s
	switch {
	case a.deletesRange: // the batch is committed later, and would delete the rows
		return false, nil
	case len(a.provisionals) > 0: // likewise if it discards one of these that has the key and the timestamp of a row
		return false, nil
	case s.mayReplayAddition(), s.e.Err() != nil:
		return false, nil
	}
	return s.isEmpty(t, b.span()) // a file that overlaps other rows forces a flush, and must be compacted anyway
}

// mayReplayAddition reports whether a crash would apply an addition again. It reads the latest version, so with ingested rows it
// could have another result. The caller holds mu.
func (s *Store) mayReplayAddition() bool { return s.lastAddition > s.Durable() }

// isEmpty reports whether a table has no version in a span.
func (s *Store) isEmpty(t table, span meta.Span) (bool, error) {
	lower, upper := s.claim.Load().boundsIn(t, span.Start, span.End)
	it, err := dbOf(s.e).pebble.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return false, err
	}
	stats.AddReads(stats.Reads{Iterators: 1, Keys: 1})
	empty := !it.First()
	err = it.Close()
	return empty && err == nil, err
}

// ingestVersions ingests the rows of a block as an SSTable.
func (s *Store) ingestVersions(h *Header, b *Block) error {
	name, err := s.tableFor(h, b)
	if err != nil {
		return err
	}
	if err := dbOf(s.e).pebble.Ingest(context.Background(), []string{name}); err != nil {
		s.e.removeStaged(name)
		return err
	}
	s.e.noteIngested(len(b.raw))
	return nil
}

// buildTable writes the versions of a block's mainTable to a staged SSTable, and returns its name.
func (s *Store) buildTable(space uint64, h *Header, b *Block) (name string, err error) {
	name, w, err := createStagedTable(s.e)
	if err != nil {
		return "", err
	}
	var key []byte
	value := h.Writer.Append([]byte{byte(Put)})
	head := len(value)
	t, _ := b.mainTable()
	for i := 0; i < len(b.keys) && err == nil; i++ {
		if versionTableOf(b.keys[i]) != t {
			continue
		}
		key, value = appendVersion(key[:0], space, b.keys[i], h.TS), append(value[:head], b.value(i)...)
		err = w.Set(key, value)
	}
	if err = errors.Join(err, w.Close()); err != nil {
		s.e.removeStaged(name)
		return "", err
	}
	return name, nil
}

// removeStaged removes a staged file that will not be ingested.
func (e *Engine) removeStaged(name string) {
	if err := e.opts.FS.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
		e.opts.Logger.Warn("mvcc: cannot remove a staged file; the next start removes it", "file", name, "err", err)
	}
}

// noteIngested wakes the goroutine that merges small SSTables, and starts a memtable flush after each MemTableBytes of
// ingested rows.
func (e *Engine) noteIngested(bytes int) {
	select {
	case e.ingested <- struct{}{}:
	default:
	}
	// Only a flush makes the applied index durable. Without one, a restart would apply the whole load again.
	if e.unflushedIngestBytes.Add(int64(bytes)) >= e.opts.MemTableBytes {
		e.unflushedIngestBytes.Store(0)
		_, _ = dbOf(e).pebble.AsyncFlush() // fails only on a read-only database
	}
}
