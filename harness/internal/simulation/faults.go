package simulation

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

var (
	// conflictCodes are the errors of transactions that conflict with others.
	conflictCodes = []sqlstate.Code{sqlstate.SerializationFailure, sqlstate.DeadlockDetected}
	// outageCodes are the errors of transactions that need a node that does not answer in time.
	outageCodes = []sqlstate.Code{
		sqlstate.SerializationFailure, sqlstate.StatementUnknown, sqlstate.QueryCanceled, sqlstate.AdminShutdown, sqlstate.CannotConnectNow, sqlstate.SnapshotTooOld,
	}
	fullDiskCodes = append(slices.Clip(outageCodes), sqlstate.DiskFull)
)

// A faultKind implements a kind of fault.
type faultKind struct {
	// inject returns when the fault has ended, and reports whether it took effect.
	inject func(*injection, context.Context) bool
	// explains are the errors that clients may get from then on.
	explains []sqlstate.Code
}

var faultKinds = map[scenario.Kind]faultKind{
	scenario.PowerLoss: {(*injection).powerLoss, outageCodes},
	scenario.Blackout:  {(*injection).blackout, outageCodes},
	scenario.Kill:      {(*injection).kill, outageCodes},
	scenario.Restart:   {(*injection).restart, outageCodes},
	scenario.Pause:     {(*injection).pause, outageCodes},
	scenario.SlowCPU:   {(*injection).slowProcessor, outageCodes},
	scenario.ClockStep: {(*injection).stepClock, outageCodes},
	scenario.ClockJump: {(*injection).jumpClock, outageCodes},

	scenario.SharedClockStep: {(*injection).stepAllClocks, nil},
	scenario.ClockReset:      {(*injection).restartWithOtherClocks, outageCodes},

	scenario.Cut:       {(*injection).cutOneWay, outageCodes},
	scenario.Isolation: {(*injection).isolate, outageCodes},
	scenario.Partition: {(*injection).partition, outageCodes},
	scenario.BadLink:   {(*injection).degradeLink, outageCodes},
	scenario.WrongMTU:  {(*injection).dropLargeMessages, outageCodes},
	scenario.SlowLink:  {(*injection).slowLinks, outageCodes},

	scenario.SlowDisk:     {(*injection).slowDisk, outageCodes},
	scenario.SlowFollower: {(*injection).slowFollower, nil}, // but see the monitor
	scenario.StalledDisk:  {(*injection).stallDisk, outageCodes},
	scenario.FullDisk:     {(*injection).fillDisk, fullDiskCodes},
	scenario.FailingDisk:  {(*injection).breakDisk, outageCodes},
	scenario.LostDisk:     {(*injection).loseDisk, outageCodes},

	scenario.Split:    {(*injection).split, nil},
	scenario.Merge:    {(*injection).merge, nil},
	scenario.Transfer: {(*injection).transfer, nil},
	scenario.Join:     {(*injection).join, nil},
	scenario.Removal:  {(*injection).remove, outageCodes},
	scenario.Upgrade:  {(*injection).upgrade, nil},
}

// An injection is a fault in progress.
type injection struct {
	scenario.Fault
	w           *world
	node, other *machine
}

func (w *world) inject(ctx context.Context, f scenario.Fault) {
	committer := w.awaitCommit(f)
	members := w.members()
	i := &injection{f, w, members[f.Node%len(members)], members[f.Other%len(members)]}
	if committer == i.other {
		i.node, i.other = i.other, i.node
	} else if committer != nil && committer.member {
		i.node = committer
	}
	if i.Stays = f.Stays && !w.degraded; i.Stays {
		w.degraded, w.victim = true, i.node
		w.note("the next fault stays")
	}
	w.explain(faultKinds[f.Kind].explains)
	w.note("%s: %v, other %v", f.Kind, i.node, i.other)
	if !faultKinds[f.Kind].inject(i, ctx) {
		if w.note("%s: %v, without effect", f.Kind, i.node); i.Stays && w.active {
			w.degraded, w.victim = false, nil
		}
		return
	}
	w.result.Faults++
	w.sometimes(string(f.Kind))
	w.note("%s: %v, ended", f.Kind, i.node)
}

// awaitCommit waits a while for a commit if the fault asks for that, and returns its machine or nil. Half of the faults hit right
// at its start, and the others while it runs.
func (w *world) awaitCommit(f scenario.Fault) *machine {
	limit := min(500*time.Millisecond, w.remaining()-100*time.Millisecond)
	if !f.AtCommit || limit <= 0 {
		return nil
	}
	select {
	case m := <-w.committers:
		if f.Pick/500 > 0 {
			time.Sleep(min(time.Duration(rand.N(8*w.LinkDelay+4*w.SyncDelay)), w.remaining()/2))
		}
		return m
	case <-time.After(limit):
		return nil
	}
}

// last waits for the end of the fault. Unless it stays, that is the end of the scenario at the latest.
func (i *injection) last() {
	if i.Stays {
		<-i.w.released
	} else {
		time.Sleep(min(time.Duration(i.For), i.w.remaining()))
	}
}

// lastWhile is last, and reports whether a counter has changed meanwhile.
func (i *injection) lastWhile(count func() int) bool {
	before := count()
	i.last()
	return count() != before
}

// pick chooses from a list by the fault's Pick. Choices with different divisors are independent.
func pick[T any](i *injection, divisor int, list ...T) T { return list[i.Pick/divisor%len(list)] }
