package exec

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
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
	scans          []compiledScan
	encodeFragment func() (fragmentCode, error) // encodes the fragment, on first use
	minFormat      func() uint64                // the least cluster format that can run it
	paramExprs     []expr
	inputs         []operator
	layouts        []layout // of the operators in inputs
	layout         layout
	reportIndex    int // its index in Report
	decoderIndex   int // of its answerDecoder, for reuse
	// compileWithInputs compiles the fragment together with its inputs, to run both on this node.
	compileWithInputs func() (*Program, error)
	looksUp           bool         // see onlyLooksUp
	divisible         bool         // see isDivisible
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
	o.tables, o.scans = appendTables(g.Input, nil), inner.scans
	o.looksUp = len(o.tables) > 1 && onlyLooksUp(g.Input)
	if o.looksUp { // lookups have programs of their own
		o.scans = appendScans(nil, g.Input)
	}
	o.divisible = isDivisible(g, o.tables)
	f := fragment{g.Input, result}
	o.encodeFragment = sync.OnceValues(func() (fragmentCode, error) {
		b, err := f.encode()
		return fragmentCode{fragmentName(b), b}, err
	})
	o.minFormat = sync.OnceValue(func() uint64 {
		format, _ := f.minFormat()
		return format
	})
	if err := c.gatherInputs(o, g); err != nil {
		return nil, err
	}
	place := c.nesting
	o.compileWithInputs = sync.OnceValues(func() (*Program, error) { return o.compileInline(place.compiler(), result) })
	return o, nil
}

// compileInline compiles the fragment together with its inputs. The volatile ones have begun to run, so it reads their kept rows.
func (o *gatherOp) compileInline(c *compiler, result []plan.ID) (*Program, error) {
	inner := c.inner()
	inner.ofCaller = map[plan.Rel]compiledRel{}
	for i, s := range o.Sent {
		if plan.Volatile(s) {
			inner.ofCaller[s] = compiledRel{o.inputs[i], o.layouts[i]}
		}
	}
	return c.compileWithin(inner, o.Inline(), result)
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
		if plan.Volatile(s) { // it may turn out to be too large to send
			op = rereadable(op, l)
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
	if err := g.r.admitIfLarge(false); err != nil {
		return nil, err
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

// appendScans appends the scans of a fragment.
func appendScans(list []compiledScan, r plan.Rel) []compiledScan {
	if s, ok := r.(*plan.Scan); ok {
		return append(list, compiledScan{scan: s})
	}
	for _, in := range r.Inputs() {
		list = appendScans(list, in)
	}
	return list
}

// appendTables appends the tables that an operator reads in a fragment, with the entries of the inverted indexes that it searches.
func appendTables(r plan.Rel, list []*catalog.Table) []*catalog.Table {
	if s, ok := r.(*plan.Scan); ok {
		if s.Search != nil {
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
	defer in.budget.releaseAnswers()
	answers, err := o.runAdmitted(r, in, calls, buckets)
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
	g.input = *g.r.input
	return g.input.computeParams(g.r, g.paramExprs, g.Given, true)
}

// runAllBuckets runs the fragment once on this node, for the rows of all buckets.
func (g *gatherIter) runAllBuckets() cursor {
	in := &g.input
	in.Bucket, in.received = -1, in.receivedFor(-1)
	return g.localRun.begin(g.program, g.r, in)
}

// maxSentBytes bounds what one operator sends to one bucket. If it is more, the fragment runs on this
// node.
const maxSentBytes = 8 << 20

// errTooLarge reports that rows exceed a limit on what is sent or kept in memory. The caller then does without: it runs
// the fragment on this node, or runs a subquery again for each row.
var errTooLarge = errors.New("exec: the rows exceed the limit")

// encodeRows runs op, which computes Sent[i], and encodes its rows. It reserves their memory. It returns errTooLarge
// if they exceed maxSentBytes or the memory limit.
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
		if len(out) > maxSentBytes || r.reserve(int64(len(out)-had)) != nil {
			return nil, errors.Join(errTooLarge, r.reserve(-int64(had)))
		}
	}
}
