package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A Source reads the rows of tables.
type Source interface {
	// Open returns the rows with keys in [start, end).
	Open(ctx context.Context, start, end string) Rows
}

// Rows calls visit for each row in key order until visit returns false, and reports whether there may
// be more. The next call continues after the last row. key and data are valid during the call of visit.
type Rows func(visit func(key string, data []byte) bool) (more bool, err error)

// A Columnar is a Source that also stores some tables by column.
type Columnar interface {
	Source
	// Columns returns a cursor of some columns of a table. [start, end) must be a whole bucket. It is
	// nil if the rows must be read instead. skip decides by the zone maps of these columns whether to
	// skip a group of rows. The cursor must not be called again after its end.
	Columns(t *catalog.Table, start, end string, columns []int, skip func([]batch.Zone) bool) func() (*batch.Batch, error)
}

// scan compiles a table scan. It may skip rows for which cond is false, but need not: a filter above
// applies cond.
func (c *compiler) scan(s *plan.Scan, cond *plan.Expr, need needs) (operator, layout, error) {
	l, columns := layout{}, []int{}
	for i, id := range s.Columns {
		if id != 0 && need[id] {
			l.add(id, s.Table.Columns[i].Type.Kind)
			columns = append(columns, i)
		}
	}
	scan, t, d, carried := s, s.Table, s.Table.Decoder(columns), s.Carried
	a, err := c.accessPath(s, cond)
	if err != nil {
		return nil, l, err
	}
	c.scans = append(c.scans, compiledScan{s, a})
	at, spare := len(c.rels)-1, c.addReusable() // its index in Report
	var first keyCutoff
	back := slices.ContainsFunc(c.filteredColumns, func(m filteredColumn) bool { return m.desc })
	if t.Index == 0 {
		first = c.keyCutoff(t, columns, &l, c.filteredColumns)
	}
	var list []*plan.Expr
	if cond != nil {
		list = plan.Conjuncts(cond)
	}
	skips, err := c.zoneConditions(s, list)
	if err != nil {
		return nil, l, err
	}
	for _, x := range list {
		if id, b, bad := c.integerBound(x, &l); b != nil {
			skips = append(skips, zoneCondition{column: slices.Index(s.Columns, id), test: b.test, operands: []expr{b.value}})
		} else if bad != nil {
			return nil, l, bad
		}
	}
	for _, m := range c.filteredColumns {
		if column := slices.Index(s.Columns, m.id); column >= 0 {
			skips = append(skips, zoneCondition{column: column, minMaxFilter: m.filter + 1, sortKeys: m.sortedBy(s)})
		}
	}
	skips = slices.DeleteFunc(skips, func(z zoneCondition) bool { return !z.isWithin(columns) })
	order := c.keyOrder(s, a, columns)
	carriesAll := len(carried) > 0 && (cond == nil || a.Exact) && len(c.filteredColumns) == 0
	a.stopsEarly = order.filter != 0 && (order.exact || t.Index != 0)
	return func(r *run) cursor {
		s := reuse[scanIter](r, spare)
		if s.nextFunc == nil {
			s.nextFunc, s.visit, s.skip, s.search = s.next, s.addRow, s.skipGroup, a.search
			s.scan, s.carried, s.carriesAll = scan, carried, carriesAll
			s.table, s.columns, s.decoder, s.skips, s.out.Columns, s.cutoff, s.greatestFirst, s.order = t, columns, d, skips, newVectors(&l), first, back, order
		}
		s.r, s.access, s.onlySpan, s.rows, s.columnCursor, s.size, s.known, s.backward, s.out.Rows, s.text = r, a, span{}, nil, nil, firstBatchRows, false, nil, 0, ""
		s.readsMisses = false
		if s.counts, s.held = nil, 0; r.counts != nil {
			s.counts = &r.counts[at]
		}
		return s.nextFunc
	}, l, nil
}

// firstBatchRows is how many rows the first batch has: a consumer may only want a few.
const firstBatchRows = 64

// batchBytes ends a batch early, after the row that reaches it.
const batchBytes = 1 << 20

// A scanIter is a run of a Scan.
type scanIter struct {
	r       *run
	scan    *plan.Scan
	table   *catalog.Table
	columns []int
	carried []int // see plan.Scan
	decoder *catalog.Decoder
	zoneFilter
	skip          func(zones []batch.Zone) bool      // the method value skipGroup, kept to allocate it once
	nextFunc      cursor                             // likewise next
	visit         func(key string, data []byte) bool // likewise addRow
	access        *accessPath                        // determines spans; nil afterwards
	search        *tokenSearch                       // may be nil
	spans         []span
	bucket        int      // of the span that is being read
	prefetched    int      // how many of spans are announced: see prefetchKeys
	keys          []string // buffer of readLocalKeys
	onlySpan      span     // the key range, if there is only one and zone maps can tell it too
	cutoff        keyCutoff
	order         keyOrder
	greatestFirst bool // a top-N sort above wants the greatest values of a column first; later rows often have them
	carriesAll    bool // it has carried columns, and no filter but its key ranges
	readsMisses   bool // the remaining spans of the current bucket are what its columns have lacked
	// backward is the backward scan of the current span, nil for a forward one.
	backward     *backwardScan
	rows         Rows
	columnCursor cursor // columns of the current bucket, nil when reading rows
	size         int
	out          batch.Batch
	counts       *Counts // nil without a report

	// The rows read: each key and its row in bytes, and where they end.
	bytes    []byte
	ends     []int
	stored   int    // bytes of these rows before they were trimmed
	maxBytes int    // see batchLimit
	text     string // copy of bytes while rows remain to be decoded
	done     int    // rows decoded so far

	largeBytes int64 // of the large values in out
	held       int64 // see run.hold
}

// next returns the next rows of the table: from columnar storage if the source has it, otherwise decoded from
// key-value pairs. It skips rows that zone maps or the filters of a join or top-N sort exclude. It returns nil at the end.
func (s *scanIter) next() (*batch.Batch, error) {
	if err := s.r.ctx.Err(); err != nil {
		return nil, err
	}
	if s.text != "" {
		return s.decode()
	}
	if err := s.r.admitIfLarge(s.out.Rows > 0 && s.stored >= s.maxBytes && s.columnCursor == nil); err != nil {
		return nil, err
	}
	if part := s.r.input.part; part != nil && s.access != nil {
		s.access, s.spans, s.columnCursor = nil, nil, part(s.skip)
	}
	if s.access != nil {
		var err error
		if s.spans, err = s.access.spans(s.r, nil); err != nil {
			return nil, err
		}
		if len(s.spans) == 1 && s.r.input.points == nil && s.access.HasCommonBound() {
			s.onlySpan = s.spans[0]
		}
		s.access, s.prefetched = nil, 0
	}
	if s.columnCursor != nil {
		b, err := s.columnCursor()
		if b != nil || (err != nil && !s.queueMisses(err)) {
			if s.counts != nil {
				s.counts.Columns++
			}
			return b, err
		}
		s.columnCursor = nil
	}
	s.bytes, s.ends, s.stored, s.maxBytes = s.bytes[:0], s.ends[:0], 0, s.r.batchLimit()
	if n := s.out.Rows; s.rows != nil && n > 0 && s.cutoff.filter > 0 && s.cutoff.endsAt(s.r, s.out.Columns[s.cutoff.column].Ints[n-1]) {
		s.rows = nil // no later row can match
	}
	if s.stopsEarly() {
		s.paceOrderedScan()
	}
	if err := s.readRows(); err != nil {
		return nil, err
	}
	if len(s.ends) == 0 {
		if s.columnCursor != nil {
			return s.next()
		}
		return nil, s.r.hold(&s.held, 0)
	}
	if s.size == firstBatchRows && s.rows != nil && !s.readsFirstRows() && !s.order.desc {
		if s.columnCursor = s.switchToCachedColumns(); s.columnCursor != nil {
			return s.next()
		}
	}
	s.r.countScanned(len(s.ends)/2, s.stored)
	s.size = batch.Size
	s.text, s.done = string(s.bytes), 0 // one allocation, which the texts of all rows share
	return s.decode()
}

// readRows reads the key-value pairs of one batch into s.bytes. It stops before a span that is available as columns, and sets
// s.columnCursor for it.
func (s *scanIter) readRows() error {
	if source, ok := s.r.input.Source.(lockingSource); ok {
		source.ReadFor(s.scan)
	}
	for len(s.ends) < 2*s.size && s.stored < s.maxBytes {
		if s.rows == nil && len(s.ends) > 0 && s.stopsEarly() { // the sort must see these rows before the scan goes on
			break
		}
		if s.rows == nil && s.backward != nil {
			at, err := s.backward.nextRange(s.r.ctx)
			if err != nil {
				return err
			}
			if at.start == at.end {
				s.backward = nil
				continue
			}
			s.rows = s.r.input.Source.Open(s.r.ctx, at.start, at.end)
		}
		if s.rows == nil {
			if len(s.spans) == 0 {
				break
			}
			if n, err := s.readLocalKeys(); err != nil {
				return err
			} else if n > 0 {
				continue
			}
			if err := s.openNextSpan(); err != nil || s.columnCursor != nil {
				return err
			}
			continue
		}
		more, err := s.rows(s.visit)
		if err != nil {
			return err
		}
		if !more {
			s.rows = nil
		}
	}
	return nil
}

// openNextSpan removes the first of s.spans, and sets one of s.rows, s.columnCursor and s.backward to read it.
func (s *scanIter) openNextSpan() (err error) {
	// No more than the batch has room for, because reading can lock a row.
	if s.prefetched <= 0 && len(s.spans) > 1 && !s.stopsEarly() && s.search == nil {
		if s.prefetched, err = s.r.prefetchKeys(s.spans, s.size-len(s.ends)/2); err != nil {
			return err
		}
	}
	at := s.spans[0]
	if last := len(s.spans) - 1; s.order.desc && s.stopsEarly() {
		at, s.spans = s.spans[last], s.spans[:last]
	} else {
		s.spans = s.spans[1:]
	}
	s.readsMisses = s.readsMisses && at.bucket == s.bucket
	s.bucket, s.prefetched = at.bucket, s.prefetched-1
	if !s.readsMisses {
		if s.rows, err = s.search.open(s.r, at); s.rows != nil || err != nil {
			s.onlySpan = span{} // or the scan would switch to cached columns
			return err
		}
		if s.columnCursor = s.columnsOf(at); s.columnCursor != nil {
			return nil
		}
	}
	if s.backward = s.scanBackward(at); s.backward == nil {
		s.rows = s.r.input.Source.Open(s.r.ctx, at.start, at.end)
	}
	return nil
}

// decode decodes the key-value pairs that readRows has read into a batch, and fetches their large values. If these exceed
// maxBatchLargeBytes, it leaves the remaining rows for the next call.
func (s *scanIter) decode() (*batch.Batch, error) {
	n, from := len(s.ends)/2-s.done, 0
	if s.largeBytes = 0; s.done > 0 {
		from = s.ends[2*s.done-1]
	}
	s.decoder.Begin(s.out.Columns, n)
	for i := range n {
		ends := s.ends[2*(s.done+i):]
		key, data := s.text[from:ends[0]], s.text[ends[0]:ends[1]]
		from = ends[1]
		err := s.decoder.Decode(key, data, s.out.Columns, i)
		if err == nil {
			continue
		}
		if err := s.readLargeValues(key, i, err); err != nil {
			return nil, err
		}
		if s.largeBytes > maxBatchLargeBytes && i < n-1 {
			for _, v := range s.out.Columns {
				v.Truncate(i + 1)
			}
			s.done += i + 1
			s.out.Rows = i + 1
			return &s.out, nil
		}
	}
	s.text, s.out.Rows = "", n
	return &s.out, nil
}

// addRow adds a row, and reports whether the batch can take more.
func (s *scanIter) addRow(key string, data []byte) bool {
	s.bytes = append(s.bytes, key...)
	s.ends = append(s.ends, len(s.bytes))
	s.bytes = s.decoder.AppendTrimmed(s.bytes, data)
	s.stored += len(key) + len(data)
	s.ends = append(s.ends, len(s.bytes))
	return len(s.ends) < 2*s.size && s.stored < s.maxBytes
}

// columnsOf returns a cursor of the columns of a whole bucket, nil if the rows must be read.
func (s *scanIter) columnsOf(at span) cursor {
	c, ok := s.r.input.Source.(Columnar)
	if !ok || s.table.Index != 0 || s.readsFirstRows() {
		return nil
	}
	if start, end := s.table.Span(at.bucket); at.start != start || at.end != end || s.carriesMuch(at) {
		return nil
	}
	if back, ok := c.(BackwardColumnar); ok && s.prefersBackward(back, at) {
		return back.ColumnsBackward(s.table, at.start, at.end, s.columns, s.skip)
	}
	if first, divides := s.firstPartOf(at, false); divides {
		return first
	}
	return c.Columns(s.table, at.start, at.end, s.columns, s.skip)
}

// skipGroup reports whether zone maps exclude a group of rows, and counts it.
func (s *scanIter) skipGroup(zones []batch.Zone) bool {
	none := s.zoneFilter.excludes(s.r, zones)
	if none && s.counts != nil {
		s.counts.Skipped++
	}
	return none
}
