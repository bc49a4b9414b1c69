package mvcc

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// Intents and records live for milliseconds, and only a restart reads them from Pebble. With the position they would be four fifths of the
// rows that a commit in two shards writes. So a batch of replayable commands writes only its versions. A checkpoint writes the rest: the
// position, and those intents and records that differ from the last checkpoint.
//
// After a crash the store opens at a checkpoint, and may have versions of later commands. The log applies these commands again. They get
// the same verdicts, since these depend only on what the checkpoint restores, and write the same versions. Until then no read sees
// those versions: each is above the checkpoint's closed timestamp, or behind one of its intents.

const (
	// maxLazyCommands bounds the commands between two checkpoints, which a restart applies again and the log must keep.
	maxLazyCommands = 256
	// maxLazyCommandBytes bounds each of them.
	maxLazyCommandBytes = 16 << 10
)

// A txnRow names an intent by its key, or a record by its anchor.
type txnRow struct {
	table table
	key   string
	txn   id.Key
}

// lazyRows is what has changed since the last checkpoint.
type lazyRows struct {
	commands int
	isStored map[txnRow]bool // the changed rows, and whether Pebble has an older value of each
}

// isReplayable reports whether the accepted command in a.ops has the same effect on a store that has its versions and later ones.
func (a *applier) isReplayable() bool {
	for i := range a.ops {
		switch o := &a.ops[i]; o.kind {
		case opWrite, opIntent:
			if o.write.Kind == Add { // its verdict and its sum depend on the latest version
				return false
			}
		case opResolve:
			if in := a.s.findIntent(o.txn.Key, o.write.Key); in != nil && in.Write.Kind == Add {
				return false
			}
		case opRecord:
			if o.record.Status == Aborted { // memory does not keep it
				return false
			}
		case opDeleteRecord:
			if a.s.records[o.txn.Key] == nil {
				return false
			}
		case opDependency: // the version exists, and garbage collection needs a new threshold, and so a checkpoint, to remove it
		default:
			return false
		}
	}
	return true
}

// admitLazily precedes the operations of a command, and makes the batch a checkpoint unless the command is replayable. A refused one is
// not: the version that it has missed may exist at its replay.
func (a *applier) admitLazily(h *Header, verdict Verdict, bytes int) {
	if !a.isLazy {
		return
	}
	a.s.lazy.commands++
	fits := a.s.lazy.commands <= shortcut.LazyIntents.Limit(maxLazyCommands) && bytes <= maxLazyCommandBytes
	if !shortcut.LazyIntents.Take(h.Lazy && verdict == Done && fits && a.isReplayable()) {
		a.beginCheckpoint()
	}
}

// deferRow notes the change of a row, and returns true, unless the batch must stage it. existed and exists describe memory before and
// after the change.
func (a *applier) deferRow(row txnRow, existed, exists bool) bool {
	if !a.isLazy {
		return false
	}
	changed := a.s.lazy.isStored
	switch isStored, hasChanged := changed[row]; {
	case !hasChanged:
		changed[row] = existed
	case !isStored && !exists:
		delete(changed, row)
	}
	return true
}

// beginCheckpoint stages the deferred rows. The rest of the batch stages its own, and commit the position.
func (a *applier) beginCheckpoint() {
	s := a.s
	a.isLazy = false
	for row := range s.lazy.isStored {
		a.stageTxnRow(row)
	}
	clear(s.lazy.isStored)
	s.lazy.commands = 0
}

// stageTxnRow stages an intent or a record as memory has it.
func (a *applier) stageTxnRow(row txnRow) {
	a.value = a.value[:0]
	if row.table == tableIntents {
		if in := a.s.findIntent(row.txn, row.key); in != nil {
			a.value = in.append(a.value)
		}
	} else if r := a.s.records[row.txn]; r != nil {
		a.value = r.append(a.value)
	}
	key := appendTxnKey(a.buf[:0], a.s.shard, row.table, row.key, row.txn)
	if len(a.value) == 0 {
		a.stageDelete(key)
	} else {
		a.stageSet(key, a.value)
	}
}

func (a *applier) stagePosition(index, term uint64) {
	p := positionOf(&a.state, &a.s.size, index, term)
	a.value = p.append(a.value[:0])
	a.stageSet(appendKey(a.buf[:0], a.s.shard, tableRows, string([]byte{rowPosition})), a.value)
}

// checkpoint brings Pebble up to the applied index. If that fails, it closes the store. The caller holds mu, and has entered the engine.
func (s *Store) checkpoint() error {
	if s.lazy.commands == 0 {
		return nil
	}
	a := s.beginBatch()
	defer a.release()
	a.beginCheckpoint()
	a.stagePosition(s.applied.Load(), s.term)
	err := s.e.Err()
	if err == nil {
		err = asBatch(a.batch).Commit(pebble.NoSync)
	}
	if err = errors.Join(err, a.batch.Close()); err != nil {
		s.resetMemory()
		return fmt.Errorf("mvcc: shard %d: checkpoint: %w", s.id, err)
	}
	return nil
}

// lockAndCheckpoint is checkpoint for a caller that holds nothing. It also saves the garbage statistics.
func (s *Store) lockAndCheckpoint() error {
	if err := s.e.enter(); err != nil {
		return err
	}
	defer s.e.leave()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkpoint(); err != nil {
		return err
	}
	return s.saveStats()
}
