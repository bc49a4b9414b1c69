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
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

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
	if err := c.p.Monitor().AwaitClock(ctx, at.Add(-c.p.Clock().Bound())); err != nil { // until transactions may begin at it
		return nil, fmt.Errorf("txn: protect at %v: %w", at, err)
	}
	g := protocol.ProtectRequest{Name: rand.Uint64(), At: at, Until: max(now, c.p.Monitor().PeekClock()).Add(d)}
	held, errs := sendProtection(ctx, c.p, meta.Span{Start: start, End: end}, &g)
	release = func(ctx context.Context) error {
		var failed []error
		for _, span := range held {
			_, errs := sendProtection(ctx, c.p, span, &protocol.ProtectRequest{Name: g.Name})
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
func sendProtection(ctx context.Context, p *server.Participant, span meta.Span, g *protocol.ProtectRequest) (held []meta.Span, failed []error) {
	body := g.Encode()
	for todo := []meta.Span{span}; len(todo) > 0; {
		var parts []cluster.Route
		for _, sp := range todo {
			parts = append(parts, p.Node().Parts(sp)...)
		}
		todo = nil
		errs := make([]error, len(parts))
		p.Parallel().ForEach(len(parts), func(i int) { errs[i] = sendProtectionToShard(ctx, p, parts[i].Span, g.At, body) })
		for i, e := range errs {
			if whole, ok := p.Node().Locate(parts[i].Span.Start); ok {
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
			tasks.Sleep(ctx, time.Millisecond)
		}
	}
	return held, failed
}

// sendProtectionToShard sends an encoded protocol.ProtectRequest to one shard, and converts the response to an error. at is only for
// the error's text.
func sendProtectionToShard(ctx context.Context, p *server.Participant, span meta.Span, at hlc.Timestamp, body []byte) error {
	b, err := p.Node().CallSpan(ctx, protocol.ServiceProtect, span, body)
	if err != nil {
		return err
	}
	answer, err := protocol.ParseProtectReply(b)
	if err != nil {
		return err
	}
	switch answer {
	case protocol.ProtectTooOld:
		return fmt.Errorf("txn: protect %v at %v: %w", span, at, ErrSnapshotTooOld)
	case protocol.ProtectFull:
		return fmt.Errorf("txn: protect %v at %v: %w, of which a shard holds at most %d", span, at, ErrProtections, protocol.MaxProtections)
	}
	return nil
}
