package mvcc

import (
	"context"
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// A large block of a bulk load bypasses the memtable: each replica writes it as an SSTable, which Pebble links into the lowest
// level where it fits (as AddSSTable of CockroachDB). That saves a skiplist insertion, a flush and the compactions of each row.
// The log carries the packed rows and not the file, so it does not depend on Pebble's file format.
//
// Each replica decides for itself, because the rows are the same either way. But ingested rows are durable at once, before
// earlier commands are. After a crash those commands are applied again and find the rows: see canIngest.

// A block is ingested if it has at least this many rows or bytes. Below, three syncs cost more than the memtable does.
const (
	ingestRows  = 8 << 10
	ingestBytes = 512 << 10
)

// isLarge reports whether a block is worth a file of its own.
func (b *Block) isLarge() bool { return len(b.keys) >= ingestRows || len(b.raw) >= ingestBytes }

// ingest writes the rows of a block as versions by ingestion. It returns false if the caller must stage them in the batch.
func (a *applier) ingest(h *Header, b *Block) bool {
	s := a.s
	can, err := a.canIngest(b)
	if can {
		err = s.ingestVersions(h, b)
	}
	if err != nil { // if the disk has failed, the commit of the batch reports it
		s.e.opts.Logger.Warn("mvcc: ingestion failed; writing the rows to the memtable", "shard", s.id, "err", err)
	}
	return can && err == nil
}

// canIngest reports whether ingesting a block has the same effect as staging it, also after a crash.
func (a *applier) canIngest(b *Block) (bool, error) {
	s := a.s
	switch {
	case a.deletesRange: // the batch is committed later, and would delete the rows
		return false, nil
	case len(a.provisionals) > 0: // likewise if it discards one of these that has the key and the timestamp of a row
		return false, nil
	case s.lastAddition > s.Durable(): // an addition reads the latest version, so its replay could have another result
		return false, nil
	case s.e.Err() != nil:
		return false, nil
	}
	// A file that overlaps other rows forces a flush, and must be compacted anyway.
	span := b.span()
	lower, upper := bounds(s.shard, tableVersions, span.Start, span.End)
	it, err := s.e.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return false, err
	}
	stats.AddReads(stats.Reads{Iterators: 1, Keys: 1})
	empty := !it.First()
	err = it.Close()
	return empty && err == nil, err
}

// ingestVersions writes the rows of a block to an SSTable, and ingests it.
func (s *Store) ingestVersions(h *Header, b *Block) error {
	e := s.e
	name, w, err := e.createStagedTable()
	if err != nil {
		return err
	}
	var key []byte
	value := h.Writer.Append([]byte{byte(Put)})
	head := len(value)
	for i := 0; i < len(b.keys) && err == nil; i++ {
		key, value = appendVersion(key[:0], s.shard, b.keys[i], h.TS), append(value[:head], b.value(i)...)
		err = w.Set(key, value)
	}
	if err = errors.Join(err, w.Close()); err == nil {
		err = e.db.Ingest(context.Background(), []string{name})
	}
	if err != nil {
		if failed := e.opts.FS.Remove(name); !errors.Is(failed, os.ErrNotExist) {
			err = errors.Join(err, failed)
		}
		return err
	}
	e.noteIngested(len(b.raw))
	return nil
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
		_, _ = e.db.AsyncFlush() // fails only on a read-only database
	}
}
