package query

import (
	"context"
	"sync"

	"github.com/phantomdb/phantomdb/txn"
)

// COMMIT publishes the loads of a block. Most blocks with loads do nothing else: clients that begin a
// transaction for each statement, and restores of a whole database. Before any other statement that
// names a table, the block's own transaction writes the loaded rows.

// readingTx returns the transaction of the block if one of its statements has read tables, and nil
// otherwise.
func (s *Session) readingTx() *txn.Tx {
	if s.readsTables {
		return s.tx
	}
	return nil
}

// publishLoads makes the rows of the block's bulk loads visible, before its transaction commits. If they cannot be
// published as they are, it writes them in the transaction instead.
func (s *Session) publishLoads(ctx context.Context) error {
	if len(s.loaded) == 0 {
		return nil
	}
	done, err := (&statement{Session: s}).publishBulkLoads(ctx, s.loaded, s.readingTx())
	if err != nil {
		return err
	}
	if !done {
		return s.writeLoadsInBlock(ctx)
	}
	s.loaded = nil
	return nil
}

// writeLoadsInBlock copies the rows of the block's unpublished bulk loads into the block's transaction, and discards
// the loads. An error fails the block.
func (s *Session) writeLoadsInBlock(ctx context.Context) error {
	for len(s.loaded) > 0 && !s.failed {
		l := s.loaded[0]
		if err := l.copyInto(ctx, s.tx); err != nil {
			return s.fail(err)
		}
		s.loaded = s.loaded[1:]
		if err := l.abandon(ctx); err != nil {
			return s.fail(err)
		}
	}
	return nil
}

// abandonLoads removes the rows of the block's loads.
func (s *Session) abandonLoads(ctx context.Context) {
	var work sync.WaitGroup
	for _, l := range s.loaded {
		work.Go(func() { _ = l.abandon(ctx) }) // on failure, the rows are removed after loadAge
	}
	work.Wait()
	s.loaded = nil
}

// bulkLoadOf returns the block's load of a table with a qualified name, nil if there is none.
func (s *Session) bulkLoadOf(table string) *bulkLoad {
	for _, l := range s.loaded {
		if l.to.QualifiedName() == table {
			return l
		}
	}
	return nil
}
