package query

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/forward"
)

// Forwarded work takes the numbers of sequences from the blocks of its origin. The request has those that the probe has drawn, or that the
// statement has needed last time. The guest borrows further ones, and the reply has the rest.

// drawNumbers returns the next n numbers of a sequence, and remembers the last for currval.
func (s *Session) drawNumbers(ctx context.Context, oid int64, q *catalog.Sequence, n int) (list []int64, err error) {
	f := s.forwarding
	if g := s.guest; g != nil {
		if err := s.borrowNumbers(ctx, oid, q, n); err != nil {
			return nil, err
		}
		list = g.request.Spare.Take(oid, n)
	} else if f != nil {
		if err := s.reachSequence(n); err != nil {
			return nil, err
		}
		list = f.spare.Take(oid, n)
	}
	if len(list) < n {
		more, err := s.engine.sequences.Next(ctx, s.block.tx, s.db.Root(), q, n-len(list))
		if err != nil {
			return nil, err
		}
		if list == nil {
			list = more
		} else {
			list = append(list, more...)
		}
	}
	if s.sequences.NoteNext(oid, list[n-1]); s.guest != nil {
		s.guest.reply.Draws = forward.AddDraw(s.guest.reply.Draws, forward.Draw{Sequence: oid, Last: list[n-1], Count: n})
	} else if f != nil && f.probe.IsWatching() {
		f.drawn.Add(oid, list)
	}
	return list, nil
}

// borrowNumbers gives a guest at least n spare numbers of a sequence, unless that has no blocks. Otherwise it declines the work, so that the
// origin meets the error.
func (s *Session) borrowNumbers(ctx context.Context, oid int64, q *catalog.Sequence, n int) error {
	request := s.guest.request
	if n -= request.Spare.Count(oid); n <= 0 || q.Cache == 1 {
		return nil
	}
	list, err := s.engine.sequences.Borrow(ctx, request.Caller.Origin, s.db.Root(), q, n, forward.MaxSpare)
	if err != nil {
		return s.needsOrigin()
	}
	request.Spare.Add(oid, list)
	return nil
}

// reachSequence is called before the origin draws n numbers.
func (s *Session) reachSequence(n int) error {
	switch f := s.forwarding; {
	case !f.probe.IsWatching():
		return f.probe.Err()
	case len(f.drawn)+n > forward.MaxSpare:
		return f.probe.Pin()
	case f.history == nil:
		f.history = new(s.sequences.Clone())
	}
	return nil
}

// drawAhead draws the numbers that work will probably use, as far as the node has them.
func (s *Session) drawAhead(ctx context.Context, lastTime []forward.Draw) {
	spare := &s.forwarding.spare
	for _, d := range lastTime {
		n := min(d.Count-spare.Count(d.Sequence), forward.MaxSpare-len(*spare))
		if n <= 0 {
			continue
		}
		q, err := s.sequenceByOID(d.Sequence)
		if err == nil {
			q, err = s.useSequence(ctx, q)
		}
		if err == nil {
			spare.Add(d.Sequence, s.engine.sequences.TakeReserved(ctx, s.db.Root(), q, n))
		}
	}
}

// giveBackNumbers returns the spare numbers to their blocks.
func (s *Session) giveBackNumbers() {
	for f := s.forwarding; len(f.spare) > 0; {
		oid := f.spare[0].Sequence
		list := f.spare.Take(oid, len(f.spare))
		if q, err := s.sequenceByOID(oid); err == nil {
			s.engine.sequences.GiveBack(s.db.Root(), q, list, f.revocations)
		}
	}
}
