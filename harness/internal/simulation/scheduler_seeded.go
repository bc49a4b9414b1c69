//go:build seeded

package simulation

import (
	"context"
	"runtime"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/txn"
)

var (
	startSeeded, seededHash, setOwner = runtime.StartSeeded, runtime.SeededHash, runtime.SetSeededOwner
	setAdvisoryLease                  = (*query.Engine).SimulateAdvisoryLease
	countLocks                        = (*txn.Participant).SimulatedLocks
)

func setHooks(rarely func(string) bool, sometimes func(string), polled func(), beforeLock func(owner int32, goroutine uint64)) {
	runtime.SeededRarely, runtime.SeededSometimes, runtime.SeededBeforeLock = rarely, sometimes, beforeLock
	context.SeededPolled = polled
}
