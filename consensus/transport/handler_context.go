package transport

import (
	"context"
	"sync"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// A handlerContext is the context of a running handler. It ends with the caller's context, with
// either node, and when the handler returns. Merging these contexts costs nothing for the many
// handlers that never wait for it.
type handlerContext struct {
	context.Context //nolint:containedctx // the caller's; it lives for one call
	nodes           [2]context.Context
	meter           *account.Meter // replaces the caller's; may be nil

	mu     sync.Mutex
	merged context.Context    //nolint:containedctx // likewise; set by the first Done; guarded by mu
	stop   context.CancelFunc // guarded by mu
	ended  bool               // guarded by mu
}

// Done implements context.Context.
func (c *handlerContext) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.merged == nil {
		ctx, cancel := context.WithCancel(c.Context)
		stopFirst := context.AfterFunc(c.nodes[0], cancel)
		stopSecond := func() bool { return true }
		if c.nodes[1] != c.nodes[0] {
			stopSecond = context.AfterFunc(c.nodes[1], cancel)
		}
		c.merged, c.stop = ctx, func() {
			stopFirst()
			stopSecond()
			cancel()
		}
		if c.ended {
			c.stop()
		}
	}
	return c.merged.Done()
}

// Value implements context.Context. A context derived from this one asks for the context that
// cancels it, which is merged.
func (c *handlerContext) Value(key any) any {
	if key == (account.Key{}) {
		return c.meter
	}
	c.mu.Lock()
	merged := c.merged
	c.mu.Unlock()
	if merged != nil {
		return merged.Value(key)
	}
	return c.Context.Value(key)
}

// Err implements context.Context.
func (c *handlerContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.merged != nil {
		return c.merged.Err()
	}
	if err := c.Context.Err(); err != nil {
		return err
	}
	if c.ended || c.nodes[0].Err() != nil || c.nodes[1].Err() != nil {
		return context.Canceled
	}
	return nil
}

// cancel cancels the context. It is called when the handler has returned.
func (c *handlerContext) cancel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended = true; c.stop != nil {
		c.stop()
	}
}
