package rowsource

import (
	"context"
	"encoding/binary"
	"errors"
	"math"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/txn"
)

// tailProgram is the txn.Program that finds the last rows of a span. Its argument is their number, as a uvarint.
const tailProgram = "query.tail"

var _, _ exec.TailSource = Transaction{}, shardSource{}

// findTail implements tailProgram.
func findTail(_ context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
	n, _ := binary.Uvarint(arg)
	start, end := rows.Span()
	key, err := rows.TailStart(start, end, int(min(n, math.MaxInt32)))
	return []byte(key), err
}

// TailStart implements exec.TailSource.
func (s shardSource) TailStart(_ context.Context, start, end string, n int) (string, error) {
	from, to := s.rows.Span()
	if from, to = max(start, from), min(end, to); from >= to {
		return start, nil
	}
	key, err := s.rows.TailStart(from, to, n)
	if key == from {
		key = start
	}
	return key, err
}

// TailStart implements exec.TailSource. It asks the last shard about the keys from the transaction's own last rows on.
func (s Transaction) TailStart(ctx context.Context, start, end string, n int) (string, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	start = s.Tx.TailOfWrites(start, end, n)
	parts := s.Runner.Node.Parts(meta.Span{Start: start, End: end})
	if _, known := s.prefetchedRows(start, end); known || len(parts) == 0 {
		return start, nil
	}
	last := parts[len(parts)-1].Span
	var answers [][]byte
	err := s.Tx.ReadUnvalidated(func() (err error) { // the answer changes no result
		answers, err = s.Tx.Compute(ctx, tailProgram, []txn.Call{{Start: last.Start, End: last.End, Arg: binary.AppendUvarint(nil, uint64(n))}})
		return err
	})
	if errors.Is(err, cluster.ErrSplit) {
		return start, nil
	} else if err != nil {
		return "", err
	}
	return string(answers[0]), nil
}
