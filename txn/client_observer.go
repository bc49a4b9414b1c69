package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// A RequestObserver learns where a transaction reads and locks, before it does. So a caller can find the leaseholder of some work by
// starting it: see Client.Forward.
type RequestObserver interface {
	// ObserveRequests is called before each round of concurrent requests. key is that of the first one. node leads all of their shards,
	// and is 0 if no single node does. Further calls follow only if it returns more. An error rolls the transaction back.
	ObserveRequests(key string, node NodeID) (more bool, err error)
}

// observeKeys tells the observer of a round with some keys.
func (t *Tx) observeKeys(ctx context.Context, keys ...string) error {
	return t.observeRound(ctx, len(keys), func(i int) string { return keys[i] })
}

// observeParts tells the observer of a round with a request for each part.
func (t *Tx) observeParts(ctx context.Context, parts []*shardSpans) error {
	return t.observeRound(ctx, len(parts), func(i int) string { return parts[i].span.Start })
}

// observeRound precedes a round of requests with n keys. It tells the observer, and then sends the requests that wait for a round.
func (t *Tx) observeRound(ctx context.Context, n int, key func(i int) string) error {
	if t.isObserved && n > 0 {
		if err := t.tellObserver(ctx, n, key); err != nil {
			return err
		}
	}
	if t.history != nil && t.history.ahead != nil {
		t.sendLocksAhead(ctx, t.history.ahead)
	}
	return nil
}

func (t *Tx) tellObserver(ctx context.Context, n int, key func(i int) string) error {
	var node NodeID
	var shard meta.Span
	for i := 0; i == 0 || i < n && node != 0; i++ {
		if i > 0 && shard.Contains(key(i)) {
			continue
		}
		before := node
		if node, shard = t.c.n.LeaderOf(key(i)); i > 0 && node != before {
			node = 0
		}
	}
	more, err := t.forwarding.Observer.ObserveRequests(key(0), node)
	if t.isObserved = more; err != nil {
		t.Rollback(ctx)
		t.ended = fmt.Errorf("%w: %w", ErrEnded, err)
	}
	return err
}
