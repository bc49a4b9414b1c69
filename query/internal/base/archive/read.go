package archive

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// ReadProgram is the name of Program in txn.Options.Programs.
const ReadProgram = "query.backup"

// Program builds a block of the rows of a span, on a node that stores them. arg is Read.Known.
func Program(_ context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
	start, end := rows.Span()
	b, err := PackRows(arg, func(add func(key string, value []byte) bool) error { return rows.ScanWithAttachments(start, end, add) })
	if err != nil {
		return nil, err
	}
	return Encode(b, b.Data)
}

// PackRows returns a block with the first rows that scan passes to add. known is Read.Known.
func PackRows(known []byte, scan func(add func(key string, value []byte) bool) error) (*Block, error) {
	p := newPacker(known)
	if err := scan(p.add); err != nil {
		return nil, err
	}
	return p.pack(known)
}

// newPacker returns a packer for one block. known is the digest of the range in an earlier backup, or empty. With a
// digest the block may be larger.
func newPacker(known []byte) *packer {
	if len(known) > 0 {
		return &packer{maxBytes: knownBytes}
	}
	return &packer{maxBytes: blockBytes}
}

func timestamp(at uint64) hlc.Timestamp { return hlc.Timestamp(at) }

// read returns a block with the first rows of a span. It reads them in a transaction of its own, at the timestamp q.At, or
// at the present if that is 0.
func (s *Server) read(ctx context.Context, q *Read) (*Block, error) {
	span := q.metaSpan()
	if span.End != "" && span.End <= span.Start {
		return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "span %v: expected an end after its start", span)
	}
	o := txn.TxOptions{At: timestamp(q.At), Followers: true}
	if q.At == 0 {
		o = txn.TxOptions{Level: txn.Strict, ReadOnly: true}
	}
	tx, err := s.Client.Begin(ctx, o)
	if err != nil {
		return nil, err
	}
	defer tx.Rollback(ctx)
	b, err := s.buildBlockAtReplica(ctx, tx, span, q.Known)
	if b == nil && (err == nil || errors.Is(err, cluster.ErrSplit)) {
		b, err = buildBlockByScan(ctx, tx, span, q.Known)
	}
	if errors.Is(err, txn.ErrSnapshotTooOld) {
		return nil, sqlstate.New(sqlstate.SnapshotTooOld, "the snapshot has expired, because its hold was not renewed: %w", err)
	}
	return b, err
}

// buildBlockAtReplica has a node that stores the rows build the block. It returns nil if the rows are in several shards and
// must stay in one range, because an earlier backup has it. Otherwise the block ends with the first shard.
func (s *Server) buildBlockAtReplica(ctx context.Context, tx *txn.Tx, span meta.Span, known []byte) (*Block, error) {
	parts := s.Node.Parts(span)
	switch {
	case len(parts) == 0:
		return new(Block), nil
	case len(parts) > 1 && len(known) > 0:
		return nil, nil //nolint:nilnil // the caller uses scan
	}
	first := parts[0].Span
	answers, err := tx.Compute(ctx, ReadProgram, []txn.Call{{Start: first.Start, End: first.End, Arg: known}})
	if err != nil {
		return nil, err
	}
	b := new(Block)
	if b.Data, err = Decode(answers[0], b); err != nil {
		return nil, err
	}
	if len(b.Next) == 0 && len(parts) > 1 {
		b.Next = []byte(parts[1].Span.Start)
	}
	return b, nil
}

// buildBlockByScan builds a block from rows that it reads from other nodes, some hundred KiB at a time.
func buildBlockByScan(ctx context.Context, tx *txn.Tx, span meta.Span, known []byte) (*Block, error) {
	p := newPacker(known)
	for limit := 16; ; {
		rows, next, err := tx.ScanWithAttachments(ctx, span.Start, span.End, limit)
		if err != nil {
			return nil, err
		}
		bytes := 0
		for _, r := range rows {
			if !p.add(r.Key, r.Value) {
				return p.pack(known)
			}
			bytes += len(r.Key) + len(r.Value)
		}
		if next == "" || next == span.End {
			return p.pack(known)
		}
		span.Start = next
		limit = min(4*limit, max(16, (512<<10)*len(rows)/max(1, bytes)))
	}
}
