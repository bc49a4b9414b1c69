package exec

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/released"
)

// Remote runs fragments on the nodes that have the rows.
type Remote interface {
	// Ask calls Server.Answer on the nodes that have the rows in the span of each call, all at the same
	// time. A call has one answer, or several for parts of its rows. It has none if the caller is to
	// run the fragment itself.
	Ask(ctx context.Context, calls []Call) ([][][]byte, error)
}

// A Call is the request for one bucket.
type Call struct {
	Start, End string
	// Whole says that there must be one answer for all rows.
	Whole bool
	Arg   []byte
}

// A gatherOp runs a fragment on each bucket of its tables, and returns their rows.
type gatherOp struct {
	*plan.Gather
	// program is the fragment. It also runs here if a server does not answer.
	program        *Program
	access         *accessPath // of the scan that drives the fragment, to find the buckets; nil: all buckets
	tables         []*catalog.Table
	encodeFragment func() ([]byte, error) // encodes the fragment, on first use
	minFormat      func() uint64          // the least cluster format that can run it
	paramExprs     []expr
	inputs         []operator
	layouts        []layout // of the operators in inputs
	layout         layout
	reportIndex    int // its index in Report
	decoderIndex   int // of its answerDecoder, for reuse
	// compileWithInputs compiles the fragment together with its inputs, to run both on this node.
	compileWithInputs func() (*Program, error)
	looksUp           bool         // see onlyLooksUp
	pause             atomic.Int32 // see prefetchPause
}

// gather compiles an operator that runs a fragment in every bucket that can have matching rows.
func (c *compiler) gather(g *plan.Gather, need needs) (operator, layout, error) {
	o, err := c.gatherOp(g, need)
	if err != nil {
		return nil, layout{}, err
	}
	spare := c.addReusable()
	return func(r *run) cursor {
		g := reuse[gatherIter](r, spare)
		if g.nextFunc == nil {
			g.nextFunc = g.next
		}
		g.gatherOp, g.r, g.rows = o, r, nil
		return g.nextFunc
	}, o.layout, nil
}

// gatherOp compiles the fragment of a Gather, and what is sent with it.
func (c *compiler) gatherOp(g *plan.Gather, need needs) (*gatherOp, error) {
	for _, k := range g.Order {
		need = need.with(k.Expr)
	}
	o := &gatherOp{Gather: g, reportIndex: len(c.rels) - 1, decoderIndex: c.addReusable()}
	var result []plan.ID
	for _, id := range g.Outputs() {
		if need[id] {
			result = append(result, id)
		}
	}
	inner := &compiler{}
	var err error
	if o.program, err = inner.program(g.Input, result); err != nil {
		return nil, err
	}
	o.layout = layout{result, o.program.kinds}
	if s, cond := drivingScan(g.Input); s != nil {
		for _, it := range inner.scans {
			if it.scan == s {
				o.access = it.access
			}
		}
		if o.access == nil {
			if o.access, err = inner.accessPath(s, cond); err != nil {
				return nil, err
			}
			o.program.sizes = inner.sizes
		}
	}
	o.tables = appendTables(g.Input, nil)
	o.looksUp = len(o.tables) > 1 && onlyLooksUp(g.Input)
	f := fragment{g.Input, result}
	o.encodeFragment = sync.OnceValues(f.encode)
	o.minFormat = sync.OnceValue(func() uint64 {
		format, _ := f.minFormat()
		return format
	})
	if err := c.gatherInputs(o, g); err != nil {
		return nil, err
	}
	o.compileWithInputs = sync.OnceValues(func() (*Program, error) { return Compile(g.Inline(), result) })
	return o, nil
}

// gatherInputs compiles the parameters and the relations that a Gather sends along with its fragment.
func (c *compiler) gatherInputs(o *gatherOp, g *plan.Gather) error {
	for _, x := range g.Given {
		e, err := c.expr(x, &layout{})
		if err != nil {
			return err
		}
		o.paramExprs = append(o.paramExprs, e)
	}
	for _, s := range g.Sent {
		all := needs{}
		for _, id := range s.Outputs() {
			all[id] = true
		}
		op, l, err := c.rel(s, all)
		if err != nil {
			return err
		}
		o.inputs, o.layouts = append(o.inputs, op), append(o.layouts, l)
	}
	return nil
}

// A gatherIter is a run of a gatherOp.
type gatherIter struct {
	*gatherOp
	r        *run
	input    Input     // of the fragment
	rows     cursor    // nil before the first call of next
	nextFunc cursor    // the method value next, kept to allocate it once
	localRun nestedRun // the fragment, if it runs once on this node
	ownSpan  [1]span
	local    *localExchange // of the last run, for its buffers
}

// next returns the next batch of the gathered rows, nil at the end. The first call starts the fragment and waits for the answers
// of other nodes: see begin.
func (g *gatherIter) next() (*batch.Batch, error) {
	if g.rows == nil {
		var err error
		if g.rows, err = g.begin(); err != nil {
			return nil, err
		}
	}
	return g.rows()
}

// drivingScan returns a scan without whose rows the fragment returns none, and its condition. It
// returns nil if there is no such scan.
func drivingScan(r plan.Rel) (*plan.Scan, *plan.Expr) {
	switch r := r.(type) {
	case *plan.Scan:
		return r, nil
	case *plan.Filter:
		if s, ok := r.Input.(*plan.Scan); ok {
			return s, r.Cond
		}
	case *plan.Lookup:
		return drivingScan(r.Left)
	case *plan.Join:
		if r.Kind == plan.Full {
			return nil, nil
		}
		s, cond := drivingScan(r.Left)
		if r.Kind != plan.Inner || cond != nil {
			return s, cond
		}
		if other, cond := drivingScan(r.Right); cond != nil || s == nil {
			return other, cond
		}
		return s, nil
	}
	if in := r.Inputs(); len(in) == 1 {
		return drivingScan(in[0])
	}
	return nil, nil
}

// appendTables appends the tables that an operator reads in a fragment, with the entries of the inverted indexes that it searches.
func appendTables(r plan.Rel, list []*catalog.Table) []*catalog.Table {
	if s, ok := r.(*plan.Scan); ok {
		if s.Search != nil && isColocated(s.Table) {
			for _, id := range s.Search.Indexes() {
				list = append(list, s.Table.EntriesOf(s.Table.IndexByID(id)))
			}
		}
		return append(list, s.Table)
	}
	for _, in := range r.Inputs() {
		list = appendTables(in, list)
	}
	return list
}

// begin computes the fragment's parameters and inputs, runs it on the nodes of its buckets, and returns its rows. It
// runs the fragment on this node if the inputs are too large to send, or if planCalls returns no calls.
func (g *gatherIter) begin() (cursor, error) {
	o, r, in := g.gatherOp, g.r, &g.input
	if err := g.computeParams(); err != nil {
		return nil, err
	}
	if fits, err := g.prepareInputs(r, in); err != nil {
		return nil, err
	} else if !fits {
		p, err := o.compileWithInputs()
		if err != nil {
			return nil, err
		}
		return g.localRun.begin(p, r, in), nil
	}
	here := func(bucket int) cursor {
		in := *in
		in.Bucket, in.received = bucket, in.receivedFor(bucket)
		return new(nestedRun).begin(o.program, r, &in)
	}
	calls, buckets, err := g.planCalls()
	if err != nil {
		return nil, err
	}
	if calls == nil {
		return g.runAllBuckets(), nil
	}
	answers, err := o.runFragment(r, in, calls, buckets)
	if err == nil && o.Order != nil && mostlyUnanswered(answers) { // a sort for each bucket would keep its rows until the merge ends
		return g.runAllBuckets(), nil
	}
	if err == nil && in.Report != nil {
		err = in.Report.extractFragmentReports(o, buckets, answers)
	}
	if err != nil {
		return nil, err
	}
	return g.answeredRows(answers, buckets, here)
}

// computeParams sets g.input to the input of the run, with the parameters of the fragment.
func (g *gatherIter) computeParams() error {
	in := &g.input
	*in = *g.r.input
	params := len(in.Params) - in.given
	in.Params, in.given = in.Params[:params:params], len(g.paramExprs)
	for _, e := range g.paramExprs {
		v, err := e.eval(g.r, &oneRow, batch.All(1))
		if err != nil {
			return err
		}
		in.Params = append(in.Params, v.Value(0))
	}
	return nil
}

// runAllBuckets runs the fragment once on this node, for the rows of all buckets.
func (g *gatherIter) runAllBuckets() cursor {
	in := &g.input
	in.Bucket, in.received = -1, in.receivedFor(-1)
	return g.localRun.begin(g.program, g.r, in)
}

// mostlyUnanswered reports whether this node must run the fragment for several buckets, and for at least half of them.
func mostlyUnanswered(answers [][][]byte) bool {
	n := 0
	for _, list := range answers {
		answered, err := isAnswered(list)
		if err != nil {
			return false
		}
		if !answered {
			n++
		}
	}
	return n > 2 && 2*n >= len(answers)
}

// answeredRows returns the rows in the answers of all buckets, in the order of the fragment. Answers that exceed the memory limit
// are spilled. here runs the fragment on this node for a bucket that no other node has answered.
func (g *gatherIter) answeredRows(answers [][][]byte, buckets []int, here func(bucket int) cursor) (_ cursor, err error) {
	o, r := g.gatherOp, g.r
	by := make([]int, len(o.Order))
	for i, k := range o.Order {
		if by[i], err = o.layout.find(k.Expr.ID); err != nil {
			return nil, err
		}
	}
	var parts []cursor
	held := make([][]byte, 0, len(answers)) // answers for the next call of readAnswers
	spilled, kept := spiller{reservation: reservation{r: r}, reportIndex: o.reportIndex}, int64(0)
	end := func() (err error) {
		if len(held) > 0 {
			parts, err = o.readAnswers(r, parts, held, by)
			held = held[len(held):]
		}
		return err
	}
	for i, list := range answers {
		answered, err := isAnswered(list)
		if err != nil {
			return nil, err
		}
		if !answered {
			if err := end(); err != nil {
				return nil, err
			}
			parts = append(parts, here(buckets[i]))
			continue
		}
		for _, b := range list {
			if kept += int64(len(b)); spilled.tryGrowTo(kept) {
				held = append(held, b[1:])
				continue
			}
			kept -= int64(len(b))
			next, err := spilled.spillAndRead(decodingCursor([][]byte{b[1:]}, &o.layout), &o.layout)
			if err == nil {
				err = end()
			}
			if err != nil {
				return nil, err
			}
			parts = append(parts, next)
		}
	}
	if err := end(); err != nil {
		return nil, err
	}
	if o.Order != nil && len(parts) > 1 {
		return spilled.releaseAtEnd(mergeSorted(parts, o.Order, by, &o.layout)), nil
	}
	return spilled.releaseAtEnd(chain(parts)), nil
}

// isAnswered reports whether other nodes have answered for a bucket. They do not if the answer would be
// too large. It returns the error in an answer.
func isAnswered(list [][]byte) (bool, error) {
	answered := list != nil
	for _, b := range list {
		switch {
		case len(b) == 0:
			return false, errMalformed
		case b[0] == answerError:
			return false, decodeError(b[1:])
		case b[0] == answerTooLarge:
			answered = false
		}
	}
	return answered, nil
}

// smallAnswersBytes bounds the sorted answers that are decoded all at once. Similar rows take a hundred
// times as much in memory.
const smallAnswersBytes = 8 << 10

// readAnswers appends cursors of the rows in some answers to parts. If the fragment has an order, each cursor is
// sorted.
func (o *gatherOp) readAnswers(r *run, parts []cursor, answers [][]byte, by []int) ([]cursor, error) {
	if o.Order == nil {
		return append(parts, decoderFor(r, o.decoderIndex, answers).begin(answers, &o.layout)), nil
	}
	if totalBytes(answers) <= smallAnswersBytes {
		all, err := decoderFor(r, o.decoderIndex, answers).merge(answers, o.Order, by, &o.layout)
		return append(parts, all), err
	}
	runs := make([]cursor, len(answers))
	for i := range answers {
		runs[i] = decodingCursor(answers[i:i+1], &o.layout)
	}
	if len(runs) == 1 {
		return append(parts, runs[0]), nil
	}
	return append(parts, mergeInBlocks(runs, o.Order, by, &o.layout)), nil
}

// runFragment sends the fragment to its buckets, and returns the answers of each call. The first request has only its
// name. Servers that do not know the name get a second one with the fragment.
func (o *gatherOp) runFragment(r *run, in *Input, calls []Call, buckets []int) ([][][]byte, error) {
	code, err := o.encodeFragment()
	if err != nil {
		return nil, err
	}
	q, ctx := request{name: fragmentName(code), params: in.Params, now: in.Now, report: in.Report != nil}, r.ctx
	if in.local != nil {
		q.name, ctx = localName(q.name), context.WithValue(ctx, localKey{}, in.local)
	}
	var buffer []byte // buffer for the arguments of all calls
	arg := func(common []byte, bucket int) []byte {
		q.bucket, q.keys, q.inputs = bucket, spansInBucket(in.points, bucket), in.receivedFor(bucket)
		most := len(common) + 32
		for _, s := range q.inputs {
			most += len(s) + binary.MaxVarintLen32
		}
		if cap(buffer)-len(buffer) < most {
			buffer = make([]byte, 0, max(most, len(calls)*(len(common)+32)))
		}
		from := len(buffer)
		buffer = q.appendBucketPart(append(buffer, common...))
		return buffer[from:len(buffer):len(buffer)]
	}
	common := q.appendCommon(nil)
	for i := range calls {
		calls[i].Arg = arg(common, buckets[i])
	}
	answers, err := r.input.Remote.Ask(ctx, calls)
	if in.local != nil {
		in.local.releaseAnswers()
	}
	if err != nil {
		return nil, err
	}
	var again []Call
	var of []int
	for i, list := range answers {
		if slices.ContainsFunc(list, func(b []byte) bool { return len(b) == 1 && b[0] == unknownFragment }) {
			if len(again) == 0 {
				if in.local != nil { // a shard has moved to another node
					in.local.encode(in)
				}
				q.name, q.fragment = fragmentName(code), code
				common = q.appendCommon(nil)
			}
			calls[i].Arg = arg(common, buckets[i])
			again, of = append(again, calls[i]), append(of, i)
		}
	}
	if len(again) == 0 {
		return answers, nil
	}
	more, err := r.input.Remote.Ask(r.ctx, again)
	for i := range more {
		answers[of[i]] = more[i]
	}
	return answers, err
}

// maxSentBytes bounds what one operator sends to one bucket. If it is more, the fragment runs on this
// node.
const maxSentBytes = 8 << 20

// errTooLarge reports that rows exceed a limit on what is sent or kept in memory. The caller then does without: it runs
// the fragment on this node, or runs a subquery again for each row.
var errTooLarge = errors.New("exec: the rows exceed the limit")

// encodeRows runs op, which computes Sent[i], and encodes its rows. It reserves their memory. It returns errTooLarge
// if they exceed maxSentBytes, the memory limit or the cluster's format.
func (o *gatherOp) encodeRows(r *run, op operator, i int) (out []byte, err error) {
	from, err := o.layouts[i].indexes(o.Sent[i].Outputs())
	if err != nil {
		return nil, err
	}
	for next := selectColumns(op(r), from); ; {
		b, err := next()
		if b == nil || err != nil {
			return out, err
		}
		if b.Len() == 0 {
			continue
		}
		had := len(out)
		out = batch.Append(out, b)
		if len(out) > maxSentBytes || !r.input.canSend(b) || r.reserve(int64(len(out)-had)) != nil {
			return nil, errors.Join(errTooLarge, r.reserve(-int64(had)))
		}
	}
}

// maxPointReads is the most rows that are read by key instead of with a fragment.
const maxPointReads = 16

// planCalls returns the calls to make, and their buckets. There are none if the fragment is to run on this node: a node
// does not know its format, only this node can search its inverted index, or it reads only a few rows. In the last case it may set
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
	here := false
	if err == nil {
		here, err = o.access.search.searchesHere(inner)
	}
	var dense intRange
	if err == nil && len(list) > 1 {
		dense, err = o.access.denseRange(inner)
	}
	if o.program.recycle(inner); err != nil || here {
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
	if few, err := g.readsFewLocalRows(list, points, dense); few || err != nil {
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
				c.Start, c.End = s.start, s.end
			}
			calls, buckets = append(calls, c), append(buckets, s.bucket)
		} else if single {
			calls[n-1].End = s.end
		}
	}
	return calls, buckets, nil
}

// staysHere reports whether the fragment cannot be sent, as when some nodes run an older version.
func (o *gatherOp) staysHere(in *Input) bool {
	return in.Remote == nil || in.Format != 0 && in.Format < released.Next() && o.minFormat() > in.Format || in.Format == 1 && slices.ContainsFunc(in.Params, exceedsFirstFormat)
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

// chain returns a cursor that returns the rows of several cursors one after the other.
func chain(parts []cursor) cursor {
	return func() (*batch.Batch, error) {
		for len(parts) > 0 {
			b, err := parts[0]()
			if b != nil || err != nil {
				return b, err
			}
			parts[0], parts = nil, parts[1:] // frees what the cursor holds
		}
		return nil, nil
	}
}
