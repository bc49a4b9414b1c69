package server

import (
	"context"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A bulk load writes rows into an empty span. The client packs them once, in order of keys. The
// leaseholder checks with one seek for each gap between existing keys that the keys are free, and
// proposes the packed rows unchanged. Only the storage engine of the replicas handles single rows.

// serveFill commits a transaction with Fill, and replies with its commit timestamp or a Refusal. It refuses with DiskFull
// if the disk is nearly full.
func (p *Participant) serveFill(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	f, err := protocol.ParseFill(q.Body)
	if err != nil {
		return nil, err
	}
	block, err := mvcc.ParseBlock(f.Block)
	if err != nil {
		return nil, err
	}
	keys := block.Keys()
	if !q.Span.Contains(keys[0]) || !q.Span.Contains(keys[len(keys)-1]) || f.Txn.Anchor != keys[0] {
		return nil, errors.New("txn: rows to fill are in another shard")
	}
	if err := p.monitor.Observe(f.At); err != nil {
		return nil, err
	}
	if err := s.checkFreeSpace(); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	ts, err := s.fill(ctx, &f, block)
	return protocol.EncodeRefusal(protocol.CommittedReply{TS: ts}.Encode(), err)
}

// checkFreeSpace refuses a part of a bulk write while the node's disk is nearly full. A node stops when it
// cannot write, so a load that is too large would otherwise stop all nodes that have its shards at about the same time.
func (s *Leaseholder) checkFreeSpace() error {
	free, enough := s.store.HasFreeSpace()
	if enough {
		return nil
	}
	return &protocol.Refusal{Reason: protocol.DiskFull, Text: fmt.Sprintf("Node %d has %d MB left.", s.p.node.Load().ID(), free>>20)}
}

// fill commits the packed rows of f with one proposal, and returns the commit timestamp. It latches the gaps that contain keys,
// validates the reads, and retries if the timestamp is too low. If a key is in use or locked, it refuses with Occupied.
func (s *Leaseholder) fill(ctx context.Context, f *protocol.FillRequest, block *mvcc.Block) (_ hlc.Timestamp, err error) {
	if err := s.awaitWritable(ctx); err != nil {
		return 0, err
	}
	keys := block.Keys()
	h := &requestLocks{s: s, txn: f.Txn.Key}
	var aboveReads hlc.Timestamp
	if pushed := s.pushed.resume(f.Txn.Key, f.Spans, nil); pushed != nil {
		h.guard, aboveReads = pushed.guard, pushed.lowest
	} else {
		var gaps []meta.Span
		if h.guard, gaps, err = s.latchGaps(ctx, keys, true, latch.Write, wantReads(nil, f.Spans)); err != nil {
			return 0, err
		}
		if gaps == nil {
			return 0, &protocol.Refusal{Reason: protocol.Occupied, Key: keys[0]}
		}
		aboveReads = s.latestRead(f, keys).Next()
	}
	defer func() {
		if lowest := pushedTo(err); lowest != 0 {
			writes := meta.Span{Start: keys[0], End: keys[len(keys)-1] + "\x00"}
			h.keepLatches(&pushedRequest{writes: writes, bytes: len(f.Block), reads: latchedReads(f.Spans, nil), lowest: lowest})
		}
		h.release()
	}()
	if !s.locks.Unlocked(keys) {
		return 0, &protocol.Refusal{Reason: protocol.Occupied, Key: keys[0]}
	}
	if err := s.locks.Check(f.Txn.Key); err != nil {
		return 0, RefusalOf(err)
	}
	for range MaxWriteTries {
		l, err := s.evaluate(ctx, f.Txn, nil, nil, nil) // another transaction may have aborted this one by recovery
		if err != nil {
			return 0, err
		}
		if l.Record.Status == commit.Aborted {
			return 0, &protocol.Refusal{Reason: protocol.Recovered}
		}
		at := max(f.At, s.store.State().Closed.Next(), aboveReads)
		if f.FixedTimestamp && at > f.At {
			return 0, &protocol.Refusal{Reason: protocol.Pushed, TS: at}
		}
		if err := s.validateReads(ctx, f.Txn.Key, f.Spans, f.Read, at); err != nil {
			return 0, err
		}
		a, err := s.proposeFill(ctx, f, block, at, h)
		if err != nil {
			return 0, err
		}
		if a.Verdict != mvcc.TooLow {
			return at, verdictError(a, nil)
		}
		f.At = max(f.At, s.retryTimestamp(a))
		if f.FixedTimestamp {
			return 0, &protocol.Refusal{Reason: protocol.Pushed, TS: f.At}
		}
	}
	return 0, &protocol.Refusal{Reason: protocol.Conflict, Key: keys[0], TS: f.At}
}

// proposeFill builds this replica's SSTable of the block, and then replicates the rows of f as versions at a timestamp.
func (s *Leaseholder) proposeFill(ctx context.Context, f *protocol.FillRequest, block *mvcc.Block, at hlc.Timestamp, h *requestLocks) (mvcc.Answer, error) {
	defer s.store.PrepareFill(&mvcc.Header{Writer: f.Txn.Key, TS: at}, f.Block, block)()
	hd := s.header()
	hd.Writer, hd.TS = f.Txn.Key, at
	if len(f.Spans) > 0 {
		hd.Reads = s.readToRecord(at)
	}
	c := mvcc.AppendFill(mvcc.AppendHeader(make([]byte, 0, 128+len(f.Block)), &hd), f.Block)
	return s.proposeFor(ctx, consensus.Command{Data: c}, h)
}

// latestRead returns an upper bound of the timestamps at which the keys were read.
func (s *Leaseholder) latestRead(f *protocol.FillRequest, keys []string) hlc.Timestamp {
	top := s.reads.Top()
	if !f.FixedTimestamp || top < f.At {
		return top
	}
	top = 0 // a later timestamp costs another round, in which other keys may be read
	for _, key := range keys {
		top = max(top, s.reads.Max(key, f.Txn.Key), s.store.LastCachedRead(key, f.Txn.Key, true))
	}
	return top
}
