package cluster

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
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

// sleepForOthers is sleep for a request that then looks again whether other nodes are ready.
func sleepForOthers(ctx context.Context, d time.Duration) {
	defer account.Begin(ctx).End(account.OtherNodes)
	sleep(ctx, d)
}
