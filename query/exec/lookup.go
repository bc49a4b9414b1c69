package exec

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// lookupRows is how many rows of the left side are collected before the right side is read.
const lookupRows = batch.Size

// A lookupOp is a join that reads the rows of its right side by their keys (an index nested-loop
// join).
type lookupOp struct {
	left       operator
	keys       []expr
	keyColumns []int // by key: its column in the table
	access     accessPath
	batchRows  int // of the left side, for one read of the right side
	// pairs joins the collected rows, which it receives, with the rows read.
	pairs       *Program
	reportIndex int // where its operators begin in Report
}

// lookup compiles an index nested-loop join.
func (c *compiler) lookup(j *plan.Lookup, need needs) (operator, layout, error) {
	left, ofLeft, err := c.rel(j.Left, need.with(j.On).with(j.Keys...))
	if err != nil {
		return nil, ofLeft, err
	}
	table := j.Scan().Table
	o := &lookupOp{left: left, keyColumns: table.Key[:len(j.Keys)], access: accessPath{table: table}, batchRows: lookupRows}
	if c.singleRows != nil && plan.CallsBelow(j.Left) != 0 {
		o.batchRows = 1
	}
	for _, k := range j.Keys {
		e, err := c.expr(k, &ofLeft)
		if err != nil {
			return nil, ofLeft, err
		}
		o.keys = append(o.keys, e)
	}
	in := &plan.Received{Columns: ofLeft.ids}
	for _, k := range ofLeft.kinds {
		in.Types = append(in.Types, value.Type{Kind: k})
	}
	join := j.Join
	join.Left = in
	var result []plan.ID
	for _, id := range j.Columns {
		if need[id] {
			result = append(result, id)
		}
	}
	if o.pairs, err = Compile(&join, result); err != nil {
		return nil, layout{}, err
	}
	o.reportIndex = len(c.rels)
	c.rels = append(c.rels, o.pairs.rels...)
	return func(r *run) cursor {
		l := &lookupIter{lookupOp: o, r: r, left: left(r)}
		return l.next
	}, layout{result, o.pairs.kinds}, nil
}

// A lookupIter is a run of a lookupOp.
type lookupIter struct {
	*lookupOp
	r    *run
	left cursor // nil after the last row

	inner   *run   // of pairs
	matches cursor // its rows
}

// next returns the next pairs of a left row with the rows that were looked up for it.
func (l *lookupIter) next() (*batch.Batch, error) {
	for {
		if l.matches != nil {
			b, err := l.matches()
			if b != nil || err != nil {
				return b, err
			}
			l.pairs.recycle(l.inner)
			l.matches = nil
		}
		if l.left == nil {
			return nil, nil
		}
		if err := l.nextBatch(); err != nil {
			return nil, err
		}
	}
}

// nextBatch reads about lookupRows rows of the left side, and starts their join with the rows at their keys. It sets
// l.matches to the result, unless no rows are left.
func (l *lookupIter) nextBatch() error {
	var rows []byte
	list := []span{}
	for n := 0; n < l.batchRows && len(rows) < batchBytes; {
		b, err := l.left()
		if err != nil {
			return err
		}
		if b == nil {
			l.left = nil
			break
		}
		if b.Len() == 0 {
			continue
		}
		n += b.Len()
		rows = batch.Append(rows, b)
		if list, err = l.appendKeySpans(b, list); err != nil {
			return err
		}
	}
	if rows == nil {
		return nil
	}
	if list = joinAdjacentSpans(sortAndDedupSpans(list)); l.probesAllBuckets() {
		list = repeatInBuckets(list, 0, l.access.table.Group.Buckets-1)
	}
	in := *l.r.input
	in.received, in.local, in.points = [][]byte{rows}, nil, list
	l.inner = l.pairs.begin(l.r.ctx, &in, nil)
	if l.inner.parent = l.r; l.r.counts != nil {
		l.inner.counts = l.r.counts[l.reportIndex:]
	}
	l.matches = selectColumns(l.pairs.root(l.inner), l.pairs.results)
	(&reservation{r: l.inner}).setReserved(int64(len(rows))) // reserved even beyond the limit: it needs at least these rows
	return nil
}

// probesAllBuckets reports whether each key is searched in all buckets.
func (l *lookupIter) probesAllBuckets() bool {
	return l.r.input.Bucket < 0 && !l.access.selectsBucket(l.keyColumns)
}

// appendKeySpans appends the keys to read for a batch. With probesAllBuckets it appends those of the first bucket only.
func (l *lookupIter) appendKeySpans(b *batch.Batch, list []span) ([]span, error) {
	rows := b.SelectedRows()
	keys, err := evalAll(l.keys, l.r, b, rows)
	if err != nil {
		return nil, err
	}
	values := make([]value.Value, len(l.access.table.Columns))
	inFirst := l.probesAllBuckets()
	for _, i := range rows {
		if slices.ContainsFunc(keys, func(v *batch.Vector) bool { return v.Null(int(i)) }) {
			continue // a null key matches nothing
		}
		for j, v := range keys {
			values[l.keyColumns[j]] = v.Value(int(i))
		}
		if inFirst {
			list, err = l.access.appendInBucket(l.r, 0, l.keyColumns, values, list)
		} else {
			list, err = l.access.appendMatching(l.r, l.keyColumns, values, list)
		}
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

// joinAdjacentSpans joins sorted spans without a gap between them, as those of consecutive integers. One scan then replaces many seeks.
func joinAdjacentSpans(list []span) []span {
	joined := list[:0]
	for _, s := range list {
		if n := len(joined) - 1; n >= 0 && joined[n].end == s.start && joined[n].bucket == s.bucket {
			joined[n].end = s.end
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// sortAndDedupSpans sorts spans by key and removes duplicates. Spans of one list have the same number of key
// columns, so two of them are equal or disjoint.
func sortAndDedupSpans(list []span) []span {
	slices.SortFunc(list, func(a, b span) int {
		if a.bucket != b.bucket { // quicker than the long common prefix of their keys
			return a.bucket - b.bucket
		}
		return strings.Compare(a.start, b.start)
	})
	return slices.Compact(list)
}

// spansInBucket returns the spans in a bucket, with -1 all. The list is sorted.
func spansInBucket(list []span, bucket int) []span {
	if bucket < 0 || list == nil {
		return list
	}
	from, _ := slices.BinarySearchFunc(list, bucket, func(s span, b int) int { return s.bucket - b })
	to, _ := slices.BinarySearchFunc(list, bucket+1, func(s span, b int) int { return s.bucket - b })
	return list[from:to]
}

// appendEncodedSpans encodes spans of one bucket: 0 for nil, otherwise their number + 1 and then the start and end of
// each. An empty end means a single key.
func appendEncodedSpans(b []byte, list []span) []byte {
	if list == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(list))+1)
	for _, s := range list {
		b = appendLengthPrefixed(b, []byte(s.start))
		if s.end == s.start+"\x00" {
			s.end = ""
		}
		b = appendLengthPrefixed(b, []byte(s.end))
	}
	return b
}
