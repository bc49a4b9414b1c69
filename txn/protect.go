package txn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// serviceProtect protects old versions of a shard from garbage collection.
const serviceProtect = "txn.protect"

// maxProtections bounds the protections of a shard. Every replica has them in memory.
const maxProtections = 1024

// A protectRequest keeps the versions that a read at a timestamp needs, until another timestamp. An
// until of 0 ends the protection with that name.
type protectRequest struct {
	name      uint64
	at, until hlc.Timestamp
}

func (g *protectRequest) encode() []byte {
	return appendTS(appendTS(appendTS(nil, hlc.Timestamp(g.name)), g.at), g.until)
}

func parseProtect(b []byte) (g protectRequest, err error) {
	r := newReader(b)
	g = protectRequest{name: r.Uint64(), at: r.ts(), until: r.ts()}
	return g, r.finish(serviceProtect)
}

// serveProtect adds, renews or removes a protection. It refuses a new one beyond maxProtections, and one below the GC
// threshold.
func (p *participant) serveProtect(_ context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := parseProtect(q.Body)
	if err != nil {
		return nil, err
	}
	held, again := 0, false
	s.store.State().Protected(func(name uint64, _ mvcc.Protection) {
		held++
		again = again || name == g.name
	})
	if g.until != 0 && held >= maxProtections && !again {
		return protectFull.encode(), nil
	}
	h := s.header()
	b := mvcc.AppendHeader(nil, &h)
	if g.until == 0 {
		b = mvcc.AppendUnprotect(b, g.name)
	} else {
		b = mvcc.AppendProtect(b, g.name, g.at, g.until)
	}
	a, err := s.propose(b)
	switch {
	case err != nil:
		return nil, err
	case a.Verdict == mvcc.Expired:
		return protectTooOld.encode(), nil
	case a.Verdict != mvcc.Done:
		return nil, fmt.Errorf("txn: protection of shard %d at %v was %v", s.r.Shard(), g.at, a.Verdict)
	}
	return protectAccepted.encode(), nil
}

// Protect keeps the versions that a read at a timestamp needs in [start, end), whatever
// Options.Retention is, for the duration d or until release is called. An empty end means no upper
// bound. To extend a protection, create another one before it expires, and then release the first.
// A split shard keeps its protections. After a merge with a shard whose GC threshold is higher,
// reads at the timestamp may fail, but never return wrong results. The error wraps
// ErrSnapshotTooOld if a shard's GC threshold is above the timestamp, and ErrProtections if a shard
// has too many protections. The timestamp may be ahead of the node's clock by MaxUncertainty, like that of a commit; Protect then
// waits until transactions may begin at it. A later one is ErrFuture. As Begin does, Protect fails with ErrSkewed on a fenced node.
func (c *Client) Protect(ctx context.Context, start, end string, at hlc.Timestamp, d time.Duration) (release func(context.Context) error, err error) {
	now, err := c.now(ctx)
	if err != nil {
		return nil, err
	}
	latest := now.Add(c.MaxUncertainty())
	switch {
	case end != "" && end <= start:
		return nil, fmt.Errorf("txn: protect [%q, %q): expected the lower one first", start, end)
	case at == 0:
		return nil, errors.New("txn: protect at no timestamp, expected a read timestamp")
	case at > latest:
		return nil, fmt.Errorf("txn: protect at %v: %w: expected at most %v", at, ErrFuture, latest)
	case d <= 0:
		return nil, fmt.Errorf("txn: protect for %v: the duration must be positive", d)
	}
	if err := c.p.clockMonitor.awaitClock(ctx, at.Add(-c.p.clock.Bound())); err != nil { // until transactions may begin at it
		return nil, fmt.Errorf("txn: protect at %v: %w", at, err)
	}
	g := protectRequest{name: rand.Uint64(), at: at, until: max(now, c.p.clockMonitor.peekClock()).Add(d)}
	held, errs := sendProtection(ctx, c.p, meta.Span{Start: start, End: end}, &g)
	release = func(ctx context.Context) error {
		var failed []error
		for _, span := range held {
			_, errs := sendProtection(ctx, c.p, span, &protectRequest{name: g.name})
			failed = append(failed, errs...)
		}
		return errors.Join(failed...)
	}
	if err := errors.Join(errs...); err != nil {
		_ = release(ctx) // if this fails, the protection expires
		return nil, err
	}
	return release, nil
}

// sendProtection sends a request to all shards of a span. It returns the spans of the shards that may have
// received it; after a split, both shards have the protection. An error of one shard does not keep
// the request from others. It repeats the request after a split or an unknown outcome.
func sendProtection(ctx context.Context, p *participant, span meta.Span, g *protectRequest) (held []meta.Span, failed []error) {
	body := g.encode()
	for todo := []meta.Span{span}; len(todo) > 0; {
		var parts []cluster.Route
		for _, sp := range todo {
			parts = append(parts, p.node.Load().Parts(sp)...)
		}
		todo = nil
		errs := make([]error, len(parts))
		p.parallel.forEach(len(parts), func(i int) { errs[i] = sendProtectionToShard(ctx, p, parts[i].Span, g.at, body) })
		for i, e := range errs {
			if whole, ok := p.node.Load().Locate(parts[i].Span.Start); ok {
				held = append(held, whole.Span)
			}
			switch {
			case errors.Is(e, cluster.ErrSplit), errors.Is(e, consensus.ErrUnknown) && ctx.Err() == nil:
				todo = append(todo, parts[i].Span) // repeating the request does no harm
			case e != nil:
				failed = append(failed, e)
			}
		}
		if len(todo) > 0 {
			sleep(ctx, time.Millisecond)
		}
	}
	return held, failed
}

// sendProtectionToShard sends an encoded protectRequest to one shard, and converts the response to an error. at is only for
// the error's text.
func sendProtectionToShard(ctx context.Context, p *participant, span meta.Span, at hlc.Timestamp, body []byte) error {
	b, err := p.node.Load().CallSpan(ctx, serviceProtect, span, body)
	if err != nil {
		return err
	}
	answer, err := parseProtectReply(b)
	if err != nil {
		return err
	}
	switch answer {
	case protectTooOld:
		return fmt.Errorf("txn: protect %v at %v: %w", span, at, ErrSnapshotTooOld)
	case protectFull:
		return fmt.Errorf("txn: protect %v at %v: %w, of which a shard holds at most %d", span, at, ErrProtections, maxProtections)
	}
	return nil
}
