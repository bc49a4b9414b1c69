package exec

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
)

// maxPointReads is the most rows that are read by key instead of with a fragment.
const maxPointReads = 16

// planCalls returns the calls to make, and their buckets. There are none if the fragment is to run on this node: a node
// does not know its format, or it reads only a few rows. In the last case it may set
// g.input.points to these keys.
func (g *gatherIter) planCalls() (calls []Call, buckets []int, err error) {
	o, r, in := g.gatherOp, g.r, &g.input
	single := len(o.tables) == 1
	if o.staysHere(in) {
		return nil, nil, nil
	}
	if o.access == nil {
		calls, buckets = make([]Call, 0, o.Group.Buckets), make([]int, 0, o.Group.Buckets)
		for b := range o.Group.Buckets {
			calls, buckets = append(calls, o.bucketCall(b)), append(buckets, b)
		}
		return calls, buckets, nil
	}
	in.Bucket = -1
	inner := o.program.begin(r.ctx, in, nil)
	inner.parent = r
	list, err := o.access.spans(inner, g.ownSpan[:0])
	if err == nil && o.searchesFirst(in) {
		list, err = o.access.search.searchFirst(inner, list)
		in.points, single = list, true
	}
	var dense intRange
	if err == nil && len(list) > 0 && !list[0].isKey() && locksRange(in.Source, list) {
		dense, err = o.access.denseRange(inner)
	}
	if o.program.recycle(inner); err != nil {
		return nil, nil, err
	}
	points := 0
	for _, s := range list {
		if s.end == s.start+"\x00" {
			points++
		}
	}
	if single && points == len(list) && (points <= maxPointReads && in.points == nil || points <= 1 || o.access.index != nil) {
		if in.points = list[:len(list):len(list)]; list == nil {
			in.points = []span{}
		}
		return nil, nil, nil
	}
	if few, err := g.readsFewLocalRows(list, points, dense); shortcut.LocalGather.Count(few) || err != nil {
		if single {
			in.points = list[:len(list):len(list)]
		}
		return nil, nil, err
	}
	calls, buckets = make([]Call, 0, len(list)), make([]int, 0, len(list))
	for _, s := range list { // in bucket order
		n := len(calls)
		if n == 0 || buckets[n-1] != s.bucket {
			c := o.bucketCall(s.bucket)
			if single {
				c.Start, c.End, c.Whole = s.start, s.end, o.Whole
			}
			calls, buckets = append(calls, c), append(buckets, s.bucket)
		} else if single {
			calls[n-1].End = s.end
		}
	}
	return calls, buckets, nil
}

// staysHere reports whether the fragment cannot be sent, as when some nodes run an older version. No part of a fragment
// needs more than meta.Format, which TestWireFormat checks. The error of a parameter cannot be sent either.
func (o *gatherOp) staysHere(in *Input) bool {
	if slices.ContainsFunc(in.failures, func(err error) bool { return err != nil }) {
		return true
	}
	return in.Remote == nil || (in.Format != 0 && in.Format < meta.Format && o.minFormat() > in.Format)
}

// bucketCall returns a call for all rows that the fragment can read in a bucket.
func (o *gatherOp) bucketCall(bucket int) Call {
	c := Call{Whole: o.Whole || len(o.tables) > 1}
	if len(o.tables) == 0 { // any node can run it: take the one with the bucket
		c.Start = catalog.BucketStart(o.Group.ID, bucket)
		c.End = c.Start + "\x00"
	}
	for i, t := range o.tables {
		start, end := t.Span(bucket)
		if i == 0 {
			c.Start, c.End = start, end
		}
		c.Start, c.End = min(c.Start, start), max(c.End, end)
	}
	return c
}

// runFragment sends the fragment to its buckets, and returns the answers of each call. The first request has only its
// name. Servers that do not know the name get a second one with the fragment.
func (o *gatherOp) runFragment(r *run, in *Input, calls []Call, buckets []int, isSmall bool) ([][][]byte, error) {
	q, ctx := request{params: in.Params, now: in.Now, report: in.Report != nil, isSmall: isSmall}, r.ctx
	if !isSmall && !q.report {
		q.halvings = in.budget.reserveAnswers(len(calls), o.divisible)
	}
	q.divisible = o.divisible && !isSmall && q.halvings == 0
	if answers, err := o.askReplicas(r, in, &q, calls, buckets); answers != nil || err != nil {
		return answers, err
	}
	code, err := o.encodeFragment()
	if err != nil {
		return nil, err
	}
	q.name = code.name
	if in.local != nil {
		q.name, ctx = localName(q.name), context.WithValue(ctx, localKey{}, in.local)
	}
	q.setArgs(in, calls, buckets)
	answers, err := r.input.Remote.Ask(ctx, calls)
	if in.local != nil {
		in.local.releaseAnswers()
	}
	if err != nil {
		return nil, err
	}
	var again []Call
	var of, theirBuckets []int
	for i, list := range answers {
		if slices.ContainsFunc(list, func(b []byte) bool { return len(b) == 1 && b[0] == unknownFragment }) {
			again, of, theirBuckets = append(again, calls[i]), append(of, i), append(theirBuckets, buckets[i])
		}
	}
	if len(again) == 0 {
		return answers, expandParts(answers)
	}
	if in.local != nil { // a shard has moved to another node
		in.local.encode(in)
	}
	q.name, q.fragment = code.name, code.bytes
	q.setArgs(in, again, theirBuckets)
	more, err := r.input.Remote.Ask(r.ctx, again)
	for i := range more {
		answers[of[i]] = more[i]
	}
	return answers, cmp.Or(err, expandParts(answers))
}

// setArgs encodes the request for the bucket of each call.
func (q *request) setArgs(in *Input, calls []Call, buckets []int) {
	var buffer []byte // shared by the arguments
	common := q.appendCommon(make([]byte, 0, 64+len(q.fragment)))
	for i, bucket := range buckets {
		q.bucket, q.keys, q.inputs = bucket, spansInBucket(in.points, bucket), in.receivedFor(bucket)
		most := len(common) + 8
		for _, s := range q.inputs {
			most += len(s) + binary.MaxVarintLen32
		}
		for _, s := range q.keys {
			most += len(s.start) + len(s.end) + 3
		}
		if cap(buffer)-len(buffer) < most {
			buffer = make([]byte, 0, max(most, len(calls)*(len(common)+8)))
		}
		from := len(buffer)
		buffer = q.appendBucketPart(append(buffer, common...))
		calls[i].Arg = buffer[from:len(buffer):len(buffer)]
	}
}
