package analyze

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/mirror"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// ProgramName is the txn.Program that collects statistics on the node that has the rows.
const ProgramName = "query.analyze"

// partBytes bounds what one transaction of ANALYZE reads, about a tenth of a second's work. A longer
// snapshot would keep old versions of all rows.
const partBytes = 32 << 20

// maxStride bounds partRequest.Stride. Skipping a row costs about that much less than counting it, so a smaller sample would save nothing.
const maxStride = 16

// A partRequest is the argument of ProgramName.
type partRequest struct {
	Table *catalog.Table
	// Threshold is the threshold of the sample so far.
	Threshold uint64
	// Stride, if above 1, asks for only one in so many rows, chosen by a hash of their keys.
	Stride uint64
	// BlockStride, unless 0, asks for the rows of one in so many blocks.
	BlockStride int
}

// A partAnswer is what ProgramName returns.
type partAnswer struct {
	Count []byte // as catalog.StatisticsCollector.Encode returns it
	// Next is the first key that was not read, empty if there is none.
	Next string
	// Skipped is the number of rows that the stride has left out.
	Skipped int64
	// Yield is set for a BlockStride.
	Yield blockYield
	// Failure is a sqlstate.Error as JSON.
	Failure []byte
}

// A partAnalyzer runs ProgramName on a node.
type partAnalyzer struct {
	mirrors *mirror.Cache // nil for none
	defects *sqlstate.Defects
}

// runProgram implements ProgramName: it decodes a partRequest from arg, collects statistics of rows, and returns an
// encoded partAnswer.
func (p partAnalyzer) runProgram(ctx context.Context, rows *txn.Rows, arg []byte) ([]byte, error) {
	var q partRequest
	if err := gob.NewDecoder(bytes.NewReader(arg)).Decode(&q); err != nil {
		return nil, fmt.Errorf("query: decode a request to analyze rows: %w", err)
	}
	var a partAnswer
	c, err := p.collect(ctx, rows, &q, &a)
	if err == nil {
		a.Count, err = c.Encode()
	}
	var known *sqlstate.Error
	if errors.As(err, &known) { // an error that a program returns arrives as a string
		a.Failure, err = json.Marshal(known)
	}
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = gob.NewEncoder(&b).Encode(&a)
	return b.Bytes(), err
}

// collect collects the statistics of the first partBytes of a span, or of all of it from a mirror. It sets a.Next and
// a.Skipped.
func (p partAnalyzer) collect(ctx context.Context, rows *txn.Rows, q *partRequest, a *partAnswer) (c *catalog.StatisticsCollector, err error) {
	defer func() {
		if d := recover(); d != nil {
			err = p.defects.FromPanic(d, "table", q.Table.Name)
		}
	}()
	c = catalog.NewStatisticsCollector(q.Table)
	c.Limit(q.Threshold)
	if q.BlockStride > 0 {
		return c, collectBlocks(ctx, rows, q.BlockStride, c, a)
	}
	start, end := rows.Span()
	if p.mirrors != nil && q.Stride <= 1 {
		allColumns := make([]int, len(q.Table.Columns))
		for i := range allColumns {
			allColumns[i] = i
		}
		if next := p.mirrors.OpenKnown(rows, q.Table, start, end, allColumns, func([]batch.Zone) bool { return false }); next != nil {
			return c, collectBatches(ctx, c, next)
		}
	}
	size, n := 0, 0
	scanned := rows.Scan(start, end, func(key string, data []byte) bool {
		if size >= partBytes {
			a.Next = key
			return false
		}
		size += len(key) + len(data)
		if n++; n%batch.Size == 0 {
			err = ctx.Err()
		}
		if q.Stride > 1 && xxhash.Sum64String(key)%q.Stride != 0 {
			a.Skipped++
		} else if err == nil {
			err = c.Add(key, data)
		}
		return err == nil
	})
	return c, errors.Join(err, scanned)
}

// collectBatches adds to c all batches that next returns.
func collectBatches(ctx context.Context, c *catalog.StatisticsCollector, next func() (*batch.Batch, error)) error {
	for ctx.Err() == nil {
		b, err := next()
		if b == nil || err != nil {
			return err
		}
		c.AddBatch(b)
	}
	return ctx.Err()
}

// A tableAnalysis is an ANALYZE of a table that is under way.
type tableAnalysis struct {
	runner      *runner.Runner
	table       *catalog.Table
	stride      uint64 // see partRequest
	blockStride int    // likewise

	skipped atomic.Int64 // rows

	mu    sync.Mutex
	total *catalog.StatisticsCollector // guarded by mu
	yield blockYield                   // guarded by mu
	page  rowwriter.BatchSize          // guarded by mu; the page size of analyzeLocally
}

// collectStatistics collects the statistics of a table from a sample of its blocks, or else from about one in every so many rows. It reads
// several parts at a time, on the nodes that have them. Each part has a transaction of its own, so no snapshot stays open for long.
func collectStatistics(ctx context.Context, r *runner.Runner, t *catalog.Table, every int) (*catalog.Statistics, error) {
	if loaded, err := TakeLoaded(ctx, r, t); loaded != nil || err != nil {
		return loaded, err
	}
	if sampled, err := sampleBlocks(ctx, r, t); sampled != nil || err != nil {
		return sampled, err
	}
	c := tableAnalysis{runner: r, table: t, total: catalog.NewStatisticsCollector(t)}
	buckets := t.Group.Buckets
	if len(t.Shard) == len(t.Key) { // a bucket is a random sample, and the others need not be read
		buckets = (buckets + every - 1) / every
	} else {
		c.stride = uint64(min(every, maxStride))
	}
	if err := c.readBuckets(ctx, buckets); err != nil {
		return nil, err
	}
	statistics, err := c.total.Statistics()
	switch skipped := c.skipped.Load(); {
	case err != nil:
	case buckets < t.Group.Buckets:
		extrapolate(statistics, float64(buckets)/float64(t.Group.Buckets))
	case skipped > 0 && statistics.Rows > 0:
		all := statistics.Rows + skipped
		extrapolate(statistics, float64(statistics.Rows)/float64(all))
		statistics.Rows = all
	}
	return statistics, err
}

// readBuckets adds the parts of the table's first buckets to the total.
func (c *tableAnalysis) readBuckets(ctx context.Context, buckets int) error {
	r, t := c.runner, c.table
	group, ctx := errgroup.WithContext(ctx)
	s, _ := r.Node.View()
	group.SetLimit(runtime.GOMAXPROCS(0) * max(1, len(s.Nodes())))
	for bucket := range buckets {
		start, end := t.Span(bucket)
		for _, span := range shardsOf(r, meta.Span{Start: start, End: end}) {
			group.Go(func() error {
				for {
					next, err := c.analyzeOnLeaseholder(ctx, span)
					if err != nil || next == "" {
						return err
					}
					span.Start = next
				}
			})
		}
	}
	return group.Wait()
}

// computeOnRows runs a program in each shard of each bucket of a table.
func computeOnRows(ctx context.Context, r *runner.Runner, t *catalog.Table, program string, arg []byte) (answers [][]byte, err error) {
	var calls []txn.Call
	for bucket := range t.Group.Buckets {
		start, end := t.Span(bucket)
		for _, span := range shardsOf(r, meta.Span{Start: start, End: end}) {
			calls = append(calls, txn.Call{Start: span.Start, End: span.End, Arg: arg})
		}
	}
	err = r.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		answers, err = tx.Compute(ctx, program, calls)
		return err
	})
	return answers, err
}

// splitPause is the time that this node gets to learn of a split.
const splitPause = 20 * time.Millisecond

// shardsOf splits a span at the bounds of shards, as far as this node knows them.
func shardsOf(r *runner.Runner, span meta.Span) (list []meta.Span) {
	for _, p := range r.Node.Parts(span) {
		if p.Span.Start > span.Start {
			list = append(list, meta.Span{Start: span.Start, End: p.Span.Start})
			span.Start = p.Span.Start
		}
	}
	return append(list, span)
}

// analyzeOnLeaseholder collects the statistics of the first rows of a span on their leaseholder, and merges them into
// the total. It returns the first key that remains, empty at the end.
func (c *tableAnalysis) analyzeOnLeaseholder(ctx context.Context, span meta.Span) (next string, err error) {
	c.mu.Lock()
	q := partRequest{c.table, c.total.Threshold(), c.stride, c.blockStride}
	c.mu.Unlock()
	var arg bytes.Buffer
	if err := gob.NewEncoder(&arg).Encode(&q); err != nil {
		return "", fmt.Errorf("query: encode a request to analyze rows: %w", err)
	}
	first, answers := shardsOf(c.runner, span)[0], [][]byte(nil)
	err = c.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		answers, err = tx.Compute(ctx, ProgramName, []txn.Call{{Start: first.Start, End: first.End, Arg: arg.Bytes()}})
		return err
	})
	if errors.Is(err, cluster.ErrSplit) && c.blockStride > 0 {
		return span.Start, runner.Sleep(ctx, splitPause)
	}
	if errors.Is(err, cluster.ErrSplit) {
		return c.analyzeLocally(ctx, span) // by then this node knows the new shards
	}
	if err != nil {
		return "", err
	}
	var a partAnswer
	if err := gob.NewDecoder(bytes.NewReader(answers[0])).Decode(&a); err != nil {
		return "", fmt.Errorf("query: decode the count of a part of table %q: %w", c.table.Name, err)
	}
	if a.Failure != nil {
		failure := new(sqlstate.Error)
		if err := json.Unmarshal(a.Failure, failure); err != nil {
			return "", fmt.Errorf("query: decode the error from analyzing a part of table %q: %w", c.table.Name, err)
		}
		return "", failure
	}
	part, err := catalog.DecodeStatisticsCollector(c.table, a.Count)
	if err != nil {
		return "", err
	}
	c.skipped.Add(a.Skipped)
	c.mu.Lock()
	c.yield.add(a.Yield)
	c.mu.Unlock()
	if a.Next == "" && first.End != span.End {
		a.Next = first.End
	}
	return a.Next, c.merge(part)
}

// analyzeLocally reads one page of a span's rows to this node, and merges their statistics into the total. It returns
// the first key that remains, empty at the end. It is the fallback after a split, and for clusters with nodes that do
// not know ProgramName.
func (c *tableAnalysis) analyzeLocally(ctx context.Context, span meta.Span) (next string, err error) {
	c.mu.Lock()
	limit := c.page.Rows()
	c.mu.Unlock()
	var rows []txn.Row
	if err := c.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		rows, err = tx.Scan(ctx, span.Start, span.End, limit)
		return err
	}); err != nil {
		return "", err
	}
	part := catalog.NewStatisticsCollector(c.table)
	for _, r := range rows {
		if err := part.Add(r.Key, r.Value); err != nil {
			return "", err
		}
	}
	if len(rows) == limit {
		next = rows[limit-1].Key + "\x00"
	}
	c.mu.Lock()
	c.page.Adapt(len(rows), rowwriter.StoredBytes(rows), maxLocalRows)
	c.mu.Unlock()
	return next, c.merge(part)
}

// merge adds the statistics of a part to the total.
func (c *tableAnalysis) merge(part *catalog.StatisticsCollector) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total.Merge(part)
}

// maxLocalRows bounds the rows that one transaction of analyzeLocally reads.
const maxLocalRows = 16 << 10

// Program returns the txn.Program with the name ProgramName. It reads columnar mirrors where they exist; mirrors may be nil.
func Program(mirrors *mirror.Cache, d *sqlstate.Defects) txn.Program {
	return partAnalyzer{mirrors, d}.runProgram
}
