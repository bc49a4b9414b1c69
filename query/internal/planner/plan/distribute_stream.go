package plan

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// The client of a cursor may stop after any row. So its plan has a goal (see distribute_order.go), but without a known count.

const (
	// cursorRows is how many rows of a cursor's table are read at first, and cursorGoal for how many of its own its plan is chosen.
	cursorRows, cursorGoal = 64, 16
	// cursorShare is the part of its groups that a cursor is expected to fetch. It is PostgreSQL's cursor_tuple_fraction.
	cursorShare = 0.1
)

// Stream distributes an optimized query for a client that may only fetch its first rows. lazy is false if the first row costs about
// as much as all, and no call or error could show the difference. If the query locks rows, CanLockAtFetch must hold.
func Stream(ctx context.Context, q *Query, j JoinOptions, k *OptimizerInput) (_ *Query, lazy bool, err error) {
	defer interrupt.Catch(&err)
	e := NewEstimator(k)
	e.ctx = ctx
	s := &streamer{estimate: e.Rows, distributor: distributor{
		input: k, divided: k.Divided, ctx: ctx, lastID: q.Last, params: len(q.Params), options: j, bindIndexes: q.bindIndexes, costs: map[Rel]float64{}, reduced: map[*Join]bool{},
	}}
	if len(k.Tables) > 0 {
		s.distributor.rows = e.Rows
	}
	c := *q
	if c.Rel, lazy = s.stream(q.Rel); !lazy && s.distributor.rows != nil && !j.Unsifted && !j.Local {
		c.Rel = (&bloomPlacer{rows: s.distributor.rows}).place(c.Rel)
	}
	c.Last = s.distributor.lastID
	top, _ := q.Rel.(*Project)
	mayFail := top != nil && slices.ContainsFunc(top.Columns, func(c Computed) bool { return c.Expr.Op != Column }) && e.Rows(top) > 1
	return &c, lazy || mayFail || CallsBelow(c.Rel) != 0 || generatesRows(q.Rel, e.Rows), nil
}

// CanLockAtFetch reports whether a suspended query can lock each row when it is fetched. It must skip the rows that have changed by then,
// because it cannot start again. And no read may follow the locks, so that it can read ahead without them.
func CanLockAtFetch(r Rel) bool {
	switch r := r.(type) {
	case *Project:
		return !OwnReads(r) && OwnCalls(r)&CallsLock == 0 && CanLockAtFetch(r.Input)
	case *LockRows:
		return !slices.ContainsFunc(r.Locks, func(l Lock) bool { return l.Wait != SkipLocked }) && !locksRows(r.Input)
	}
	return false
}

// generatesRows reports whether a plan can return many rows without reading as many.
func generatesRows(r Rel, rows func(Rel) float64) bool {
	switch r := r.(type) {
	case *Recursive:
		return true
	case *ProjectSet:
		if slices.ContainsFunc(r.Runs, func(run SetFunction) bool { return run.From != nil }) && rows(r) > minPagedRows {
			return true
		}
	}
	return slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return generatesRows(in, rows) })
}

// A streamer distributes a plan for its first rows.
type streamer struct {
	distributor distributor
	estimate    func(Rel) float64 // unlike rows, it guesses without statistics
}

// stream distributes an operator, and reports whether it reads a table in pages. The projections at the top stay on the session's node,
// which computes a row only when it is fetched.
func (s *streamer) stream(r Rel) (_ Rel, paged bool) {
	switch r := r.(type) {
	case *Project, *ProjectSet:
		in, paged := s.stream(r.Inputs()[0])
		return rebuild(r, func(Rel) Rel { return in }, s.distributor.distributeSubqueries), paged
	case *Limit:
		if r.Count != nil && s.estimate(r) <= minPagedRows {
			break
		}
		if in, paged := s.stream(r.Input); paged {
			return rebuild(r, func(Rel) Rel { return in }, s.distributor.distributeSubqueries), true
		}
	case *LockRows:
		c := *r
		c.Input, _ = s.stream(r.Input)
		c.Drained = false
		return &c, true
	case *With:
		in, paged := s.stream(r.Input)
		return r.of(in, s.distributor.gatherRows(r.Query)), paged
	case *Set:
		if r.Kind == Union {
			left, leftPaged := s.stream(r.Left)
			right, rightPaged := s.stream(r.Right)
			return &Set{Union, left, right, r.Columns}, leftPaged || rightPaged
		}
	}
	restore := s.distributor.guessRows()
	p := s.distributor.firstRows(r, goal{estimate: cursorGoal, factor: 1})
	if restore(); p == nil {
		return s.distributor.gatherRows(r), false
	}
	return p.source, true
}
