package exec

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A table is read in pages by keyset pagination. Each request names the key ranges that remain of a bucket, as that of a lookup does. So
// the shards keep no state between pages, and a split or a new leaseholder goes unnoticed.

// A bucket's pages grow as nextSize says, up to maxPageRows rows or about maxPageBytes.
const maxPageRows, maxPageBytes = 4096, 256 << 10

// A shardWalker is a Remote that knows where shards end.
type shardWalker interface {
	// FirstShards returns the part of [start, end) that is in its first n shards, or with backward in its last.
	FirstShards(start, end string, n int, backward bool) (from, to string)
}

// A demand evaluates a plan.Demand: how many rows to try first, and how many are expected. Both are at least 1.
type demand func(r *run) (first, expected int, err error)

func (c *compiler) demand(d plan.Demand) (demand, error) {
	if d.Count == nil {
		return func(*run) (int, int, error) { return d.Extra, d.Extra, nil }, nil
	}
	bounds, err := c.limitBounds(&plan.Limit{Count: d.Count})
	rows := func(n float64) int { return max(int(min(math.Ceil(n), 1<<30))+d.Extra, 1) }
	return func(r *run) (int, int, error) {
		_, count, err := bounds(r)
		n := float64(count)
		if d.Guessed {
			n += math.Sqrt(n)
		}
		return rows(n * d.Factor / max(d.Rarity, 1)), rows(n * d.Factor), err
	}, err
}

// nextSize returns how many rows to ask for after some have been read: the rest of those expected, and then enough to quadruple them.
func nextSize(read, expected int64) int64 {
	if read < expected {
		return expected - read
	}
	return 3 * read
}

// A pagesOp reads a table in pages.
type pagesOp struct {
	*plan.Pages
	page, turned *gatherOp
	first        demand
	keyColumns   []int            // the columns of the stored key, as indexes in the batch
	decoder      *catalog.Decoder // see localPageDecoder
}

// pages compiles an operator that reads a table in pages.
func (c *compiler) pages(p *plan.Pages, need needs) (_ operator, _ layout, err error) {
	o := &pagesOp{Pages: p}
	if o.page, err = c.gatherOp(p.Page, need); err != nil {
		return nil, layout{}, err
	}
	if p.Turned != nil {
		if o.turned, err = c.gatherOp(p.Turned, need); err != nil {
			return nil, layout{}, err
		}
	}
	for _, k := range p.Page.Order {
		o.keyColumns = append(o.keyColumns, o.page.layout.index(k.Expr.ID))
	}
	o.decoder = localPageDecoder(p, o.page)
	o.first, err = c.demand(p.First)
	spare := c.addReusable()
	return func(r *run) cursor {
		it := reuse[pagesIter](r, spare)
		if it.nextFunc == nil {
			it.nextFunc, it.scan.hereFunc, it.scan.onlyFunc = it.next, it.scan.runHere, it.scan.nextOfOnly
		}
		it.pagesOp, it.r, it.rows, it.read = o, r, nil, 0
		return it.nextFunc
	}, o.page.layout, err
}

// A pagesIter is a run of a pagesOp.
type pagesIter struct {
	*pagesOp
	r        *run
	scan     pagedScan
	rows     cursor // nil before the first call of next
	read     int64  // counts against MaxRows
	nextFunc cursor // the method value next, kept to allocate it once
}

func (it *pagesIter) next() (b *batch.Batch, err error) {
	if it.rows == nil {
		if it.rows, err = it.begin(); err != nil {
			return nil, err
		}
	}
	if it.MaxRows > 0 && it.read > it.MaxRows {
		return nil, errMissedGoal
	}
	if b, err = it.rows(); b != nil {
		it.read += int64(b.Len())
	}
	return b, err
}

// begin computes the parameters and the key ranges, and requests the first page.
func (it *pagesIter) begin() (cursor, error) {
	s := &it.scan
	s.op, s.gatherOp, s.r, s.needsFragment = it.pagesOp, it.page, it.r, false
	wanted, expected, err := it.first(it.r)
	if s.expected = expected; err == nil {
		err = s.computeParams()
	}
	if err != nil {
		return nil, err
	}
	s.params = append(append(s.params[:0], s.input.Params...), value.Value{})
	s.input.Params, s.input.given, s.input.points = s.params, s.input.given+1, nil
	inner := s.program.begin(s.r.ctx, &s.input, nil)
	inner.parent = s.r
	spans, err := s.access.spans(inner, s.ownSpan[:0])
	if s.program.recycle(inner); err != nil {
		return nil, err
	}
	if it.Lead > 0 {
		return it.groups(spans, wanted), nil
	}
	return s.read(spans, wanted)
}

// seekRows is as how many rows a seek counts against MaxRows.
const seekRows = 16

// groups returns the rows of some spans group by group. It seeks the next value of the leading columns, and reads its rows in the other
// direction, or only the first.
func (it *pagesIter) groups(rest []span, wanted int) cursor {
	s, group, one := &it.scan, cursor(emptyCursor), batch.Batch{Some: true}
	return func() (*batch.Batch, error) {
		if b, err := group(); b != nil || err != nil {
			return b, err
		}
		s.gatherOp, it.read = it.page, it.read+seekRows*int64(it.Page.Group.Buckets)
		b, err := s.firstRow(rest, &one)
		if b == nil || err != nil {
			return nil, err
		}
		var inside, beyond []span
		for _, at := range rest {
			start := s.keyOf(b, int(b.SelectedRows()[0]), at.bucket, it.Lead)
			end := string(toPrefixEnd([]byte(start)))
			inside = appendOverlap(inside, at, start, end)
			if s.isBackward() {
				beyond = appendOverlap(beyond, at, "", start)
			} else {
				beyond = appendOverlap(beyond, at, end, at.end)
			}
		}
		if rest = beyond; it.Turned == nil {
			return b, nil
		}
		if s.gatherOp = it.turned; it.Skips {
			return s.firstRow(inside, &one)
		}
		if group, err = s.read(inside, wanted); err != nil {
			return nil, err
		}
		return group()
	}
}

// firstRow returns the first row of some spans in out, nil if they have none.
func (s *pagedScan) firstRow(spans []span, out *batch.Batch) (*batch.Batch, error) {
	rows, err := s.read(spans, 1)
	if err != nil {
		return nil, err
	}
	b, err := rows()
	if b == nil || err != nil {
		return nil, err
	}
	out.Rows, out.Columns, out.Pick = b.Rows, b.Columns, b.SelectedRows()[:1]
	return out, nil
}

// appendOverlap appends the part of a span that is in [start, end), if there is one.
func appendOverlap(list []span, s span, start, end string) []span {
	if s.start, s.end = max(s.start, start), min(s.end, end); s.start < s.end {
		return append(list, s)
	}
	return list
}

// A pagedScan reads spans in one direction.
type pagedScan struct {
	gatherIter
	op      *pagesOp
	buckets []pagedBucket
	// requested is how many of the buckets have got their first page, which has firstSize rows.
	requested, firstSize int
	expected             int // rows of all buckets
	// needsFragment is true once readLocally has failed. localPages are its buffers, by bucket.
	needsFragment bool
	localPages    []*localPage
	// Buffers of request.
	calls   []Call
	numbers []int
	points  []span
	params  []value.Value
	// The method values runHere and nextOfOnly, kept to allocate them once.
	hereFunc func(bucket int) cursor
	onlyFunc cursor
}

// A pagedBucket is the position of a pagedScan in one bucket.
type pagedBucket struct {
	scan  *pagedScan
	index int    // in scan.buckets
	spans []span // what remains to be read, with the current page until that is known to be full
	asked span   // the part of them from which the current page comes
	// passed is how many shards have had too few rows in a row. The next request goes to as many, so that empty ones take few round trips.
	passed     int
	page       cursor // nil at the end
	size, left int    // rows of a full page, and how many of them are yet to come
	bytes      int    // of the page so far
	read       int64  // rows of all pages
	out        batch.Batch
}

func (s *pagedScan) isBackward() bool { return s.Order[0].Desc }

// read returns the rows of sorted spans, of which a number is wanted. It ends the last such cursor.
func (s *pagedScan) read(spans []span, wanted int) (cursor, error) {
	s.buckets, s.requested, s.firstSize = s.buckets[:0], 0, min(wanted, maxPageRows)
	for len(spans) > 0 {
		own := spansInBucket(spans, spans[0].bucket)
		s.buckets, spans = append(s.buckets, pagedBucket{scan: s, index: len(s.buckets), spans: own}), spans[len(own):]
	}
	if len(s.buckets) == 1 {
		return s.onlyFunc, nil
	}
	parts := make([]cursor, len(s.buckets))
	for i := range parts {
		parts[i] = s.buckets[i].next
	}
	if !s.op.Merged || len(parts) == 0 {
		return chain(parts), nil
	}
	// Few buckets have more than twice their share of the first rows.
	s.firstSize, s.requested = min(s.firstSize, 2*wanted/len(parts)+8), len(parts)
	return mergeOnDemand(parts, s.Order, s.op.keyColumns, &s.layout), s.request(s.buckets, s.firstSize)
}

func (s *pagedScan) nextOfOnly() (*batch.Batch, error) { return s.buckets[0].next() }

// request gives some buckets their next page, which has the first size rows of their spans.
func (s *pagedScan) request(buckets []pagedBucket, size int) error {
	for i := range buckets {
		buckets[i].chooseShards()
	}
	for ; len(buckets) > 0; buckets = buckets[1:] {
		if done, err := s.readLocally(&buckets[0], size); err != nil {
			return err
		} else if !shortcut.LocalPage.Count(done) {
			return s.requestFragment(buckets, size)
		}
	}
	return nil
}

// requestFragment is request by a fragment for each bucket.
func (s *pagedScan) requestFragment(buckets []pagedBucket, size int) (err error) {
	s.calls, s.numbers, s.points = s.calls[:0], s.numbers[:0], s.points[:0]
	for i := range buckets {
		b := &buckets[i]
		for _, at := range b.spans {
			s.points = appendOverlap(s.points, at, b.asked.start, b.asked.end)
		}
		s.calls, s.numbers = append(s.calls, Call{Start: b.asked.start, End: b.asked.end}), append(s.numbers, b.asked.bucket)
	}
	in := &s.input
	in.Params[len(in.Params)-1], in.points = value.NewInt(value.Int8, int64(size)), s.points
	defer in.budget.releaseAnswers()
	var answers [][][]byte
	if s.staysHere(in) {
		answers = make([][][]byte, len(buckets))
	} else if answers, err = s.runAdmitted(s.r, in, s.calls, s.numbers); err == nil && in.Report != nil {
		err = in.Report.extractFragmentReports(s.gatherOp, s.numbers, answers)
	}
	for i := 0; i < len(buckets) && err == nil; i++ {
		b := &buckets[i]
		b.size, b.left, b.bytes = size, size, 0
		b.page, err = s.answeredRows(answers[i:i+1], s.numbers[i:i+1], s.hereFunc)
	}
	return err
}

// runHere reads the requested page of a bucket on this node.
func (s *pagedScan) runHere(bucket int) cursor {
	in := s.input
	in.Bucket, in.Params, in.points = bucket, slices.Clone(in.Params), slices.Clone(spansInBucket(in.points, bucket))
	return s.r.beginNested(s.program, &in)
}

// chooseShards sets b.asked to the keys of the next shards.
func (b *pagedBucket) chooseShards() {
	b.asked = span{b.spans[0].start, b.spans[len(b.spans)-1].end, b.spans[0].bucket}
	if shards, ok := b.scan.input.Remote.(shardWalker); ok {
		b.asked.start, b.asked.end = shards.FirstShards(b.asked.start, b.asked.end, 1<<min(max(b.passed-1, 0), 10), b.scan.isBackward())
	}
}

// next returns the next rows of the bucket.
func (b *pagedBucket) next() (*batch.Batch, error) {
	if s := b.scan; b.index >= s.requested { // the buckets before had too few rows, so more are asked at once
		s.requested = min(4*b.index+1, len(s.buckets))
		if err := s.request(s.buckets[b.index:s.requested], s.firstSize); err != nil {
			return nil, err
		}
	}
	if b.left == 0 && b.out.Pick != nil { // its rows are valid until the page is asked for more
		b.endPage()
	}
	for b.page != nil {
		in, err := b.page()
		switch {
		case err != nil:
			return nil, err
		case in == nil:
			if err := b.nextPage(); err != nil {
				return nil, err
			}
		case b.left > 0 && in.Len() > 0: // each shard that is asked sends a whole page, and the surplus is dropped
			rows := in.SelectedRows()
			rows = rows[:min(len(rows), b.left)]
			b.bytes += textBytes(in.Columns, rows) + 8*len(rows)*len(in.Columns)
			b.left, b.read = b.left-len(rows), b.read+int64(len(rows))
			b.out = batch.Batch{Rows: in.Rows, Some: true, Pick: rows, Columns: in.Columns}
			return &b.out, nil
		}
	}
	return nil, nil
}

// endPage narrows b.asked to the keys up to that of the last row of a full page.
func (b *pagedBucket) endPage() {
	key := b.scan.keyOf(&b.out, int(b.out.Pick[len(b.out.Pick)-1]), b.asked.bucket, len(b.scan.op.keyColumns))
	b.out.Pick = nil
	if b.scan.isBackward() {
		b.asked.start = key
	} else {
		b.asked.end = key + "\x00"
	}
}

// nextPage requests the page after the current one, unless that was the last.
func (b *pagedBucket) nextPage() error {
	var rest []span
	for _, at := range b.spans {
		if b.scan.isBackward() {
			rest = appendOverlap(rest, at, "", b.asked.start)
		} else {
			rest = appendOverlap(rest, at, b.asked.end, at.end)
		}
	}
	if b.page, b.spans = nil, rest; len(rest) == 0 {
		return nil
	}
	size := b.size
	if b.passed++; b.left == 0 {
		more := nextSize(b.read, int64(b.scan.expected/len(b.scan.buckets)))
		b.passed, size = 0, max(min(int(min(more, maxPageRows)), b.size*maxPageBytes/b.bytes), 1)
	}
	return b.scan.request(b.scan.buckets[b.index:b.index+1], size)
}

// keyOf returns the stored key of a row, up to its first n columns.
func (s *pagedScan) keyOf(b *batch.Batch, i, bucket, n int) string {
	t := s.op.Scan.Table
	prefix, _ := t.Span(bucket)
	var buffer [128]byte
	key, hasNull := append(buffer[:0], prefix...), false
	for at, column := range s.op.keyColumns[:n] {
		if at == len(t.Key) && !(hasNull && s.op.NullsDiffer) { // a unique index's entry ends here
			break
		}
		v := b.Columns[column].Value(i)
		key, hasNull = row.AppendKey(key, v), hasNull || v.IsNull()
	}
	return string(key)
}
