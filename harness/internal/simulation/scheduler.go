//go:build !seeded

package simulation

import (
	"time"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/txn"
)

// Without the overlay there is no seeded scheduler, and no run.
var (
	startSeeded      func(seed, yieldEvery uint64)
	seededHash       func() uint64
	setOwner         func(owner int32) (previous int32)
	setHooks         func(rarely func(string) bool, sometimes func(string), polled func(), beforeLock func(owner int32, goroutine uint64))
	setAdvisoryLease func(*query.Engine, time.Duration)
	setShortcuts     func(*world)
	countLocks       func(*txn.Participant) int
)
