package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Forwarded work takes the numbers of sequences from the blocks of its origin, by a sequence.Loan. The request has those that the probe has
// drawn, or that the work will probably need. The guest borrows further ones. It also borrows anew when a lock has ordered the work after
// another transaction, which may have drawn later numbers. Nothing is drawn ahead from an ordered sequence: the guest asks its leaseholder.

// drawNumbers returns the next n numbers of a sequence, and remembers the last for currval.
func (ss *sessionSequences) drawNumbers(ctx context.Context, oid int64, q *catalog.Sequence, n int) (list []int64, err error) {
	s := ss.session
	f := s.forwarding
	if f != nil && f.probe.IsWatching() && countDraws(f.drawn)+n > sequence.MaxSpare {
		_ = f.probe.Pin() // stopError returns its error
	}
	if f != nil && f.probe.IsWatching() && q.IsOrdered() {
		f.leaveForSequence(q)
	}
	switch {
	case s.stopError() != nil:
		err = s.stopError()
	case s.guest != nil:
		list, err = s.guest.drawNumbers(ctx, oid, q, n)
	case f != nil && f.probe.IsWatching():
		list, err = s.forwarding.drawUnderProbe(ctx, oid, q, n)
	default:
		list, err = s.engine.sequences.Next(ctx, s.block.tx, s.db.Root(), q, n)
	}
	if err != nil {
		return nil, err
	}
	ss.history.NoteNext(oid, list[n-1])
	return list, nil
}

func countDraws(list []sequence.Draw) (n int) {
	for _, d := range list {
		n += d.Count
	}
	return n
}

// leaveForSequence stops a statement before it asks another node for numbers, if its rows probably go to the end of the changed table.
// If the leaseholder there also has the sequence, the numbers then cost no round trip.
func (f *forwarding) leaveForSequence(q *catalog.Sequence) {
	t, node := f.changed, f.session.engine.runner.Node
	if t == nil || f.probe.IsDry() {
		return
	}
	server, _ := node.LeaderOf(f.session.db.Root().SequenceKey(q))
	if server == 0 || server == node.ID() {
		return
	}
	start, _ := t.Span(max(t.Group.Buckets-1, 0))
	last := start + "\xff\xff\xff\xff" // after the keys of the numbers so far
	appends := t.Group.Buckets <= 1 && len(t.Key) > 0 && slices.Contains(t.OwnedBy(t.Key[0]), q.ID)
	if leaseholder, _ := node.LeaderOf(last); leaseholder == server || (appends && leaseholder != node.ID()) {
		_ = f.probe.Reach(last, leaseholder) // stopError returns its error
	}
}

// drawUnderProbe draws numbers for a statement that may yet be forwarded. A dry run only guesses them: its statement may never run, or
// only after earlier ones have waited for locks.
func (f *forwarding) drawUnderProbe(ctx context.Context, oid int64, q *catalog.Sequence, n int) (list []int64, err error) {
	s := f.session
	if f.probe.IsDry() {
		list = s.engine.sequences.Guess(s.db.Root(), oid, q, &s.sequences.history, sequence.DrawOf(f.drawn, oid).Count, n)
	} else {
		list, err = s.engine.sequences.Lend(ctx, &f.loan, s.db.Root(), oid, q, n, 0)
	}
	f.drawn = sequence.AddDraw(f.drawn, oid, list)
	return list, err
}

// openLoan adds the numbers that work will probably use to those that it has drawn, as far as the node has reserved them. It returns the
// ID of the loan and all its numbers.
func (f *forwarding) openLoan(ctx context.Context, expected, drawn []sequence.Draw) (uint64, []sequence.Spare) {
	s := f.session
	loan, room := &f.loan, sequence.MaxSpare-countDraws(drawn)
	for _, d := range expected {
		n := min(d.Count-sequence.DrawOf(drawn, d.Sequence).Count, room)
		if n <= 0 {
			continue
		}
		// After an error the guest borrows the numbers, if it needs them.
		if q, err := s.sequences.byOID(ctx, d.Sequence); err == nil && !q.IsOrdered() {
			list, _ := s.engine.sequences.Lend(ctx, loan, s.db.Root(), d.Sequence, q, 0, n)
			room -= len(list)
		}
	}
	return s.engine.sequences.Open(loan, expected)
}

// drawNumbers returns the spare numbers of a sequence, and then borrowed ones. If the origin lends none, it declines the work, so that the
// origin meets the error.
func (g *guestWork) drawNumbers(ctx context.Context, oid int64, q *catalog.Sequence, n int) ([]int64, error) {
	s := g.session
	cache, root := s.engine.sequences, s.db.Root()
	g.dropSpares(g.options.Work.TakeNewestLocked())
	spare := g.spareOf(oid)
	if len(spare.Numbers) > 0 && !cache.IsValid(root, q, spare, s.now()) {
		spare.Numbers = nil
	}
	list := spare.Take(n)
	if g.reply.Draws = sequence.AddDraw(g.reply.Draws, oid, list); len(list) == n {
		return list, nil
	}
	// An origin of an older release has blocks of a sequence without CACHE, and its session's numbers would go back.
	if q.Cache == 1 || (q.IsOrdered() && s.engine.runner.SupportsFormat(meta.FormatOrderedSequences)) {
		more, err := cache.Lend(ctx, &g.uncached, root, oid, q, n-len(list), 0)
		g.reply.Draws = sequence.AddDraw(g.reply.Draws, oid, more)
		return append(list, more...), err
	}
	borrowed, err := cache.Borrow(ctx, g.request.Caller.Origin, g.request.Loan, root, q, sequence.DrawOf(g.reply.Draws, oid), n-len(list))
	if err != nil {
		return nil, s.needsOrigin()
	}
	more := borrowed.Take(n - len(list))
	*spare, g.reply.Draws = borrowed, sequence.AddDraw(g.reply.Draws, oid, more)
	return append(list, more...), nil
}

// spareOf returns the spare numbers of a sequence, which may be none.
func (g *guestWork) spareOf(oid int64) *sequence.Spare {
	q := g.request
	i := slices.IndexFunc(q.Spare, func(s sequence.Spare) bool { return s.Sequence == oid })
	if i < 0 {
		i, q.Spare = len(q.Spare), append(q.Spare, sequence.Spare{Sequence: oid})
	}
	return &q.Spare[i]
}

// dropSpares gives up the spare numbers that were taken before a timestamp. It does nothing on nil.
func (g *guestWork) dropSpares(before hlc.Timestamp) {
	if g != nil {
		g.request.Spare = slices.DeleteFunc(g.request.Spare, func(s sequence.Spare) bool { return s.Taken < before })
	}
}
