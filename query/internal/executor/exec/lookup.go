package exec

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// lookupRows is how many rows of the left side are collected before the right side is read.
const lookupRows = batch.Size

// tokenLookupRows replaces plan.PairedLookupRows for the operators of inverted indexes, which take longer to test a pair.
const tokenLookupRows = 16

// A lookupOp is a join that reads the rows of its right side by their keys (an index nested-loop
// join).
type lookupOp struct {
	left operator
	// keys are the ranges of plan.Lookup.Keys, unless it has probes.
	keys      keyRanges
	probes    []probeOp
	batchRows int // of the left side, for one read of the right side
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
	o := &lookupOp{left: left, batchRows: lookupRows}
	if j.Keys != nil {
		table := j.Scan().Table
		o.keys, err = c.keyRanges(table, plan.PrefixRange(len(table.Key), j.Keys), &ofLeft)
	} else {
		o.probes, err = c.probeOps(plan.ProbesOf(j), &ofLeft)
	}
	switch {
	case err != nil:
		return nil, ofLeft, err
	case c.singleRows != nil && plan.CallsBelow(j.Left) != 0, plan.LocksOnDemand(j.Left):
		o.batchRows = 1
	case j.Keys != nil || !plan.TestsAllPairs(&j.Join):
	case slices.ContainsFunc(o.probes, func(p probeOp) bool { return p.queries != nil }):
		o.batchRows = tokenLookupRows
	default:
		o.batchRows = plan.PairedLookupRows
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
	if o.pairs, err = c.nested(&join, result); err != nil {
		return nil, layout{}, err
	}
	o.reportIndex = len(c.rels)
	c.rels = append(c.rels, o.pairs.rels...)
	return func(r *run) cursor {
		l := &lookupIter{lookupOp: o, r: r, left: left(r)}
		if o.batchRows > 1 && o.batchRows < lookupRows {
			l.left = inSmallBatches(l.left, o.batchRows)
		}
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
func (l *lookupIter) nextBatch() (err error) {
	var rows []byte
	keys := spanBuilder{keyRanges: &l.keys, r: l.r, located: []span{}}
	probes := beginProbes(l.probes, l.r)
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
		for i := range probes {
			probes[i].add(b)
		}
		if probes != nil {
			continue
		}
		if err := keys.add(b, b.SelectedRows()); err != nil {
			return err
		}
	}
	if rows == nil {
		return nil
	}
	in := *l.r.input
	if in.received, in.local, in.points = [][]byte{rows}, nil, nil; probes == nil {
		if in.points, err = keys.finish(); err != nil {
			return err
		}
	}
	l.inner = l.pairs.begin(withProbes(l.r.ctx, probes), &in, nil)
	l.inner.parent, l.inner.caller = l.r, l.r
	if l.r.counts != nil {
		l.inner.counts = l.r.counts[l.reportIndex:]
	}
	l.matches = selectColumns(l.pairs.root(l.inner), l.pairs.results)
	(&reservation{r: l.inner}).setReserved(int64(len(rows))) // reserved even beyond the limit: it needs at least these rows
	return nil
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
