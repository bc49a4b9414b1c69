package cluster

import (
	"context"
	"time"
)

// wait returns when c is closed or receives, after d, or when ctx ends.
func wait(ctx context.Context, c <-chan struct{}, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-c:
	case <-t.C:
	case <-ctx.Done():
	}
}

// sleep returns after d, or when ctx ends.
func sleep(ctx context.Context, d time.Duration) { wait(ctx, nil, d) }
