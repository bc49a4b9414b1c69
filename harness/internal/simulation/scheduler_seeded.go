//go:build seeded

package simulation

import (
	"context"
	"runtime"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/shortcuts"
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

// setShortcuts gives the shortcuts the settings of the points that are in effect.
func setShortcuts(w *world) {
	shortcuts.Audits.Store(w.hasPoint(scenario.AuditPoint))
	for id := range shortcuts.All {
		var s shortcuts.Setting
		if point := scenario.SkipPrefix + string(id); w.hasPoint(point) {
			s.Skip = func() bool { return w.rarely(point) }
		}
		if w.hasPoint(scenario.ShrinkPrefix + string(id)) {
			s.Limit = 2 + int(w.Seed%2)
			w.explain(outageCodes) // as for other points: a statement that has streamed its writes cannot be repeated, for example
		}
		id.Set(s)
	}
}
