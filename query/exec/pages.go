package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A table is read in pages by keyset pagination. Each request names the key ranges that remain of a bucket, as that of a lookup does. So
// the shards keep no state between pages, and a split or a new leaseholder goes unnoticed.

const (
	// firstPageRows is the size of the first pages of all buckets together.
	firstPageRows = 256
	// A bucket's pages grow fourfold, up to maxPageRows rows or about maxPageBytes.
	maxPageRows, maxPageBytes = 4096, 256 << 10
)

// pages compiles an operator that reads a table in pages.
func (c *compiler) pages(p *plan.Pages, need needs) (operator, layout, error) {
	need = need.with()
	t := p.Scan.Table
	for _, column := range slices.Concat(t.Key, t.Owned) {
		need[p.Scan.Columns[column]] = true
	}
	o, err := c.gatherOp(p.Page, need)
	if err != nil {
		return nil, layout{}, err
	}
	return func(r *run) cursor {
		return lazyCursor((&pagedScan{gatherIter: gatherIter{gatherOp: o, r: r}, pages: p}).begin)
	}, o.layout, nil
}

// A pagedScan is a run of a plan.Pages.
type pagedScan struct {
	gatherIter
	pages *plan.Pages
}

// A pagedBucket is the position of a pagedScan in one bucket.
type pagedBucket struct {
	scan       *pagedScan
	spans      []span // what remains to be read after the current page; all of it until that is known to be full
	page       cursor // nil between pages
	size, left int    // rows of a full page, and how many of them are yet to come
	bytes      int    // of the page so far
	out        batch.Batch
}

// begin requests the first page of all buckets at once.
func (s *pagedScan) begin() (cursor, error) {
	if err := s.computeParams(); err != nil {
		return nil, err
	}
	inner := s.program.begin(s.r.ctx, &s.input, nil)
	inner.parent = s.r
	spans, err := s.access.spans(inner, nil)
	if s.program.recycle(inner); err != nil || len(spans) == 0 {
		return emptyCursor, err
	}
	var buckets []*pagedBucket
	var parts []cursor
	for rest := spans; len(rest) > 0; {
		b := &pagedBucket{scan: s, spans: spansInBucket(rest, rest[0].bucket)}
		buckets, parts, rest = append(buckets, b), append(parts, b.next), rest[len(b.spans):]
	}
	if err := s.request(buckets, spans, min(max(firstPageRows/len(buckets), 4), firstBatchRows)); err != nil {
		return nil, err
	}
	if !s.pages.Merged || len(parts) == 1 {
		return chain(parts), nil
	}
	by := make([]int, len(s.Order))
	for i, k := range s.Order {
		by[i] = s.layout.index(k.Expr.ID)
	}
	return mergeSorted(parts, s.Order, by, &s.layout), nil
}

// request gives some buckets their next page, which has the first size rows of their spans.
func (s *pagedScan) request(buckets []*pagedBucket, spans []span, size int) (err error) {
	in := s.input
	in.Params, in.points = slices.Clone(in.Params), spans
	in.Params[len(in.Params)-1] = value.NewInt(value.Int8, int64(size))
	calls, numbers := make([]Call, len(buckets)), make([]int, len(buckets))
	for i, b := range buckets {
		calls[i], numbers[i] = Call{Start: b.spans[0].start, End: b.spans[len(b.spans)-1].end}, b.spans[0].bucket
	}
	answers := make([][][]byte, len(calls))
	if !s.staysHere(&in) {
		if answers, err = s.runFragment(s.r, &in, calls, numbers); err != nil {
			return err
		}
	}
	here := func(bucket int) cursor {
		in := in
		in.Bucket = bucket
		return new(nestedRun).begin(s.program, s.r, &in)
	}
	for i, b := range buckets {
		if b.page, err = s.answeredRows(answers[i:i+1], numbers[i:i+1], here); err != nil {
			return err
		}
		b.size, b.left, b.bytes = size, size, 0
	}
	return nil
}

// next returns the next rows of the bucket.
func (b *pagedBucket) next() (*batch.Batch, error) {
	for b.page != nil {
		in, err := b.page()
		switch {
		case err != nil:
			return nil, err
		case in == nil:
			if err := b.nextPage(); err != nil {
				return nil, err
			}
		case b.left > 0 && in.Len() > 0: // each shard of a split bucket sends a whole page, and the surplus is dropped
			rows := in.SelectedRows()
			rows = rows[:min(len(rows), b.left)]
			b.bytes += textBytes(in.Columns, rows) + 8*len(rows)*len(in.Columns)
			if b.left -= len(rows); b.left == 0 {
				b.continueAfter(b.scan.keyOf(in, int(rows[len(rows)-1]), b.spans[0].bucket))
			}
			b.out = batch.Batch{Rows: in.Rows, Some: true, Pick: rows, Columns: in.Columns}
			return &b.out, nil
		}
	}
	return nil, nil
}

// nextPage requests the page after the current one, unless that was the last.
func (b *pagedBucket) nextPage() error {
	if b.page = nil; b.left > 0 || len(b.spans) == 0 {
		return nil
	}
	size := max(min(4*b.size, maxPageRows, b.size*maxPageBytes/b.bytes), 1)
	if b.scan.Order[0].Desc { // a backward scan only stops at the end of a small top-N
		size = min(size, maxFirstRows)
	}
	// A scan of a single span may switch to cached columns, which have rows outside of it. An empty second span prevents that.
	last := b.spans[len(b.spans)-1]
	return b.scan.request([]*pagedBucket{b}, append(slices.Clip(b.spans), span{last.end, last.end, last.bucket}), size)
}

// continueAfter removes the keys up to one from the spans, in the order of the scan.
func (b *pagedBucket) continueAfter(key string) {
	var rest []span
	for _, s := range b.spans {
		if b.scan.Order[0].Desc {
			s.end = min(s.end, key)
		} else {
			s.start = max(s.start, key+"\x00")
		}
		if s.start < s.end {
			rest = append(rest, s)
		}
	}
	b.spans = rest
}

// keyOf returns the stored key of a row.
func (s *pagedScan) keyOf(b *batch.Batch, i, bucket int) string {
	t := s.pages.Scan.Table
	prefix, _ := t.Span(bucket)
	key, hasNull := []byte(prefix), false
	add := func(columns []int) {
		for _, column := range columns {
			v := b.Columns[s.layout.index(s.pages.Scan.Columns[column])].Value(i)
			key, hasNull = row.AppendKey(key, v), hasNull || v.IsNull()
		}
	}
	if add(t.Key); hasNull && s.pages.NullsDiffer {
		add(t.Owned)
	}
	return string(key)
}
