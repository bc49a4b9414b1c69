package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// Operators are iterators, so a run is suspended by not asking its root for more. It then has no goroutine, and no iterator of the store.

// A StreamProgram is a plan that is compiled for a Stream. It is safe for concurrent use.
type StreamProgram struct {
	program *Program
	streamShape
}

// A streamShape describes the operators at the top of a plan that handle each row by itself.
type streamShape struct {
	// paced are the operators whose consumer computes expressions. They return no more rows than the client has asked for, so that the
	// error of a later row waits for its fetch.
	paced []plan.Rel
	// source is the operator that does all reads of the plan, and readRows produces its rows. Both are nil if the plan reads nothing.
	source   plan.Rel
	readRows operator
	layout   layout // of source
	writes   bool   // see StreamProgram.Writes
}

// Writes reports whether the plan calls a volatile user-defined function between its reads. Then Stream.ReadAhead does nothing.
func (p *StreamProgram) Writes() bool { return p.writes }

// CompileStream is CompileContext for a plan whose run can be suspended.
func CompileStream(ctx context.Context, r plan.Rel, result []plan.ID) (_ *StreamProgram, err error) {
	defer interrupt.Catch(&err)
	p := &StreamProgram{}
	c := &compiler{ctx: ctx, stream: &p.streamShape}
	if p.describe(r); plan.CallsBelow(r)&^plan.CallsSession != 0 {
		c.markSingleRows(r)
	}
	p.program, err = c.program(r, result)
	return p, err
}

// describe fills the shape for a plan.
func (s *streamShape) describe(r plan.Rel) {
	for op := r; rowwiseInput(op) != nil; op = rowwiseInput(op) {
		if _, isLimit := op.(*plan.Limit); !isLimit && computes(op) {
			s.paced = append(s.paced, rowwiseInput(op))
		}
	}
	if !plan.Reads(r) {
		return
	}
	const effects = plan.CallsWriter | plan.CallsEffect | plan.CallsNextval
	for in := rowwiseInput(r); in != nil && !plan.OwnReads(r); r, in = in, rowwiseInput(in) {
		if _, isLimit := r.(*plan.Limit); isLimit && plan.CallsBelow(in)&effects == 0 {
			break // most rows below may never be needed
		}
	}
	s.source, s.writes = r, plan.CallsBelow(r)&plan.CallsWriter != 0
}

// rowwiseInput returns the input of an operator that handles each row by itself, and nil for others. It is also nil if the two are
// compiled as one.
func rowwiseInput(r plan.Rel) plan.Rel {
	switch r := r.(type) {
	case *plan.Project, *plan.ProjectSet, *plan.With, *plan.LockRows:
		return r.Inputs()[0]
	case *plan.Filter:
		if _, isScan := r.Input.(*plan.Scan); !isScan {
			return r.Input
		}
	case *plan.Limit:
		if _, isSort := r.Input.(*plan.Sort); !isSort {
			return r.Input
		}
	}
	return nil
}

// computes reports whether an operator has an expression that is more than a column.
func computes(r plan.Rel) (found bool) {
	plan.EachExpr(r, func(e *plan.Expr) { found = found || e.Op != plan.Column })
	return found
}

// wrap returns the operator of r as a stream needs it.
func (s *streamShape) wrap(r plan.Rel, op operator, l *layout) operator {
	if r == s.source && !s.writes {
		s.readRows, s.layout = op, layout{slices.Clone(l.ids), slices.Clone(l.kinds)}
		op = func(r *run) cursor { return r.input.stream.nextOfSource }
	}
	if slices.Contains(s.paced, r) {
		op = asDemanded(op)
	}
	return op
}

// asDemanded returns the rows of an operator in batches of at most the rows that the client waits for.
func asDemanded(in operator) operator {
	return func(r *run) cursor {
		next, s := in(r), new(batchSplitter)
		return func() (*batch.Batch, error) {
			demand := int(min(r.input.stream.demand, batch.Size))
			for len(s.remaining) == 0 {
				b, err := next()
				if b == nil || err != nil || b.Len() <= demand {
					return b, err
				}
				s.from, s.remaining = b, b.SelectedRows()
			}
			part := s.first(min(demand, len(s.remaining)))
			s.remaining = s.remaining[part.Rows:]
			return part, nil
		}
	}
}

// A Stream is a run that produces its rows on demand. It is for one goroutine, and must be closed.
type Stream struct {
	plan   *StreamProgram
	r      *run
	root   cursor
	demand int64

	source  cursor // nil until it is needed
	copied  batchSplitter
	reading bool // source is running
	ahead   bool // source needs no more reads
	broken  bool // a panic may have left the buffers inconsistent
}

// Open returns a run that has computed no row yet. ctx must last as long as it.
func (p *StreamProgram) Open(ctx context.Context, in *Input) *Stream {
	s := &Stream{plan: p, r: p.program.newRun(), ahead: p.source == nil}
	r := s.r
	r.ownInput, r.budget = *in, newBudget(in)
	r.ownInput.budget, r.ownInput.stream = &r.budget, s
	p.program.initRun(ctx, r, &r.ownInput, nil)
	return s
}

// Fetch adds at least n rows to a spool, and more only if they are computed anyway. It reports whether the rows have ended instead.
func (s *Stream) Fetch(n int64, to *RowSpool) (ended bool, err error) {
	defer s.resume()()
	if s.root == nil {
		s.root = s.plan.program.root(s.r)
	}
	for s.demand = n; s.demand > 0 && err == nil && !ended; {
		var b *batch.Batch
		if err = s.r.ctx.Err(); err == nil {
			b, err = s.root()
		}
		if ended = b == nil && err == nil; err == nil && !ended && b.Len() > 0 {
			s.demand -= int64(b.Len())
			err = to.Add(s.r.resultColumns(b, s.plan.program.results))
		}
	}
	s.broken = false
	return ended, err
}

// FetchAdmitted is Fetch that waits for a before the run needs much memory.
func (s *Stream) FetchAdmitted(n int64, a Admitter, to *RowSpool) (ended bool, err error) {
	b := &s.r.budget
	b.admitter, b.isAdmitted = a, false
	defer func() { b.admitter = nil }()
	return s.Fetch(n, to)
}

// resume counts the memory of the run against that of the running statements, until the returned function is called. An idle client
// must not make these spill or fail.
func (s *Stream) resume() (suspend func()) {
	s.broken = true
	s.countMemory(1)
	return func() { s.countMemory(-1) }
}

func (s *Stream) countMemory(sign int64) {
	if m := s.r.input.Memory; m != nil && s.MemoryBytes() != 0 {
		m.used.Add(sign * s.r.budget.used)
		m.values.Add(sign * s.r.held)
	}
}

// MemoryBytes returns the memory that the operators keep between fetches.
func (s *Stream) MemoryBytes() int64 { return s.r.budget.used + s.r.held }

// nextOfSource returns a copy of the next batch of the source. ReadAhead may overwrite the original while its rows are in use.
func (s *Stream) nextOfSource() (*batch.Batch, error) {
	if s.source == nil {
		s.source = s.plan.readRows(s.r)
	}
	s.reading = true
	b, err := s.source()
	if s.reading = false; b == nil || err != nil {
		s.source, s.ahead = func() (*batch.Batch, error) { return nil, err }, true
		return nil, err
	}
	s.copied.from, s.copied.remaining = b, b.SelectedRows()
	return s.copied.first(b.Len()), nil
}

// Reads reports whether the stream may still read from its Source.
func (s *Stream) Reads() bool { return !s.ahead }

// ReadAhead does all remaining reads, and keeps their rows in the temporary file. The expressions above the source are still computed on
// demand, and an error waits for the fetch that needs the rows. fetching is true if a function of the stream's own plan is the caller.
// ReadAhead does nothing if the source has called that function.
func (s *Stream) ReadAhead(fetching bool) {
	if s.ahead || s.reading || s.plan.writes {
		return
	}
	if !fetching {
		defer s.resume()()
	}
	if s.source == nil {
		s.source = s.plan.readRows(s.r)
	}
	defer func(demand int64) { s.demand = demand }(s.demand)
	s.reading, s.demand = true, batch.Size
	rest, err := (&spiller{reservation: reservation{r: s.r}}).spillAndRead(s.source, &s.plan.layout)
	if err != nil {
		rest = func() (*batch.Batch, error) { return nil, err }
	}
	s.source, s.reading, s.ahead, s.broken = rest, false, true, fetching
}

// Close ends the run.
func (s *Stream) Close() {
	if s.countMemory(1); s.broken {
		s.r.release()
	} else {
		s.plan.program.recycle(s.r)
	}
	s.r = nil
}
