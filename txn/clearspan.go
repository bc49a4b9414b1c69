package txn

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// clearWithin is how long after knownAt Clear may remove rows.
const clearWithin = 500 * time.Millisecond

// Clear removes all rows in [start, end) at a cost that does not depend on their number. The caller
// knows, as of the timestamp knownAt, that no transaction with a read timestamp of dropped or above
// uses the span. Clear returns false, and may have removed only a part, if that knowledge is too
// old (see AwaitClears) or if transactions may still read below dropped (see Options.Retention).
func (c *Client) Clear(ctx context.Context, start, end string, dropped, knownAt hlc.Timestamp) (bool, error) {
	body := protocol.ClearRequest{Dropped: dropped, Until: knownAt.Add(clearWithin)}.Encode()
	for at, done := start, true; ; {
		parts := c.n.Parts(meta.Span{Start: at, End: end})
		if len(parts) == 0 {
			return done, nil
		}
		span := parts[0].Span
		b, err := c.callRead(ctx, protocol.ServiceClear, span, body) // repeating it does no harm
		if errors.Is(err, cluster.ErrSplit) {
			continue
		}
		isCleared, ok := protocol.ParseFlagReply(b)
		if err != nil || !ok {
			return false, err
		}
		done = done && isCleared // the other shards learn of the drop anyway
		if at = span.End; at == "" || end != "" && at >= end {
			return done, nil
		}
	}
}

// History returns how long this node keeps old versions at least. Clear removes nothing that was dropped more recently.
func (c *Client) History() time.Duration { return max(c.p.Config().Retention, c.p.Config().History) }

// AwaitClears returns when no earlier call of Clear, on any node, can still remove rows. Rows
// written to the cleared spans from then on remain.
func (c *Client) AwaitClears(ctx context.Context) error {
	now, err := c.now(ctx)
	if err != nil {
		return err
	}
	return c.p.Monitor().AwaitClock(ctx, now.Add(clearWithin+2*c.p.Clock().Bound()))
}
