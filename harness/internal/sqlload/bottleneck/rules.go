package bottleneck

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/finding"

	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/statementtimes"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Thresholds from which rules apply.
const (
	noticeable    = 5 * time.Millisecond // of a transaction in a load below its limit
	waitShare     = 0.3                  // of the clients' time, for one cause
	busyShare     = 0.85                 // of the CPUs
	conflictShare = 0.2                  // of the tries
	scanRows      = 1000                 // read by one execution
	scanKeptShare = 0.05                 // of these
	manyTrips     = 3                    // round trips between nodes
	skew          = 1.4                  // CPU time of the busiest node over the mean
)

// shownCharacters bounds a statement in a finding.
const shownCharacters = 80

// Judge returns the bottlenecks of a load: an overworked generator, which spoils all other evidence; or else wasted work and lock
// waits, the largest first; or else the resource that is busy. It returns none for a healthy load. The kinds are generator, scan, statistics,
// shard-key, spill, retries, hot-row, locks, hot-shard, round-trips, syncs, memory, statement, cpu and clients.
func Judge(e *Evidence) (found []finding.Finding) {
	if e.Transactions == 0 {
		return nil
	}
	if f := busyGenerator(e); f != nil {
		return []finding.Finding{*f}
	}
	for _, rule := range []func(*Evidence) *finding.Finding{scan, staleStatistics, shardKey, spill, retries, lockWaits} {
		if f := rule(e); f != nil && e.isWorthExplaining() {
			found = append(found, *f)
		}
	}
	sorting.Stable(found, func(a, b finding.Finding) int { return cmp.Compare(b.Share, a.Share) })
	if len(found) > 0 || !e.IsAtLimit && e.Late == "" {
		return found
	}
	for _, rule := range []func(*Evidence) *finding.Finding{lateGenerator, hotShard, roundTrips, syncs, memory, slowStatement, busyCPUs, fewClients} {
		if f := rule(e); f != nil {
			return []finding.Finding{*f}
		}
	}
	return nil
}

func (e *Evidence) isWorthExplaining() bool { return e.IsAtLimit || e.latency() >= noticeable }

func percent(share float64) string { return fmt.Sprintf("%.0f %%", 100*min(share, 1)) }

func duration(d time.Duration) string { return measure.Human(float64(d), "-ns") }

// describe says how much time a statement takes.
func (e *Evidence) describe(s *statementtimes.Statement) string {
	return fmt.Sprintf("%s takes %s of the clients' time, %s each: %s",
		cmp.Or(s.Place(), "one statement"), percent(e.shareOf(s)), duration(s.Mean()), s.Short(shownCharacters))
}

// slowest returns the statement that took most time.
func (e *Evidence) slowest() *statementtimes.Statement {
	if len(e.Statements) == 0 {
		return &statementtimes.Statement{}
	}
	return &statementtimes.ByTime(e.Statements)[0]
}

// closedLoop returns the flags of a closed loop with some clients.
func closedLoop(clients int) []string {
	return []string{"--rate", "max", "-c", fmt.Sprint(max(clients, 1))}
}

func retries(e *Evidence) *finding.Finding {
	share := float64(e.Conflicts) / float64(e.Conflicts+e.Transactions)
	if share < conflictShare {
		return nil
	}
	f := &finding.Finding{
		Kind: "retries", Summary: "Transactions conflict, and are retried.",
		Evidence: []string{fmt.Sprintf("%s of the tries ended in a serialization failure or a deadlock", percent(share))},
		Next:     "Lock contended rows with the first statement that reads them (FOR UPDATE), always in the same order.",
		Test:     finding.Test{Flags: closedLoop(e.Clients / 4), Expect: "fewer clients conflict less, and get about as much done"},
		Share:    1 + share, // before lock waits: a transaction that loses a conflict often waits for the winner first
	}
	if len(e.Statements) > 0 {
		s := slices.MaxFunc(e.Statements, func(a, b statementtimes.Statement) int { return cmp.Compare(a.Failed, b.Failed) })
		f.Evidence = append(f.Evidence, fmt.Sprintf("most failed in %s: %s", cmp.Or(s.Place(), "one statement"), s.Short(shownCharacters)))
	}
	return f
}

// lockWaits tells a row for which the load's own transactions queue from other locks.
func lockWaits(e *Evidence) *finding.Finding {
	w, waiters := &e.Waits, 0.0
	for _, n := range e.Nodes {
		waiters += n.LockWaiters
	}
	rows := max(w.share(w.RowLocks), waiters/max(e.sessions(), 1))
	f := &finding.Finding{Share: rows + w.share(w.OtherLocks)}
	if f.Share < waitShare {
		return nil
	}
	f.Evidence = []string{fmt.Sprintf("sessions waited for locks in %s of their time", percent(f.Share)), e.describe(e.slowest())}
	if len(w.Locked) > 0 {
		most := slices.MaxFunc(sorting.Keys(w.Locked), func(a, b string) int { return w.Locked[a] - w.Locked[b] })
		f.Evidence[1] = "mostly in: " + statementtimes.Key{Text: most}.Short(shownCharacters)
	}
	f.Test = finding.Test{Flags: closedLoop(e.Clients / 4), Expect: "a quarter of the clients get as much done, with a lower latency"}
	switch {
	case w.Blocker != "":
		f.Kind, f.Summary, f.Evidence = "locks", "Transactions wait for a lock that another program holds.", append(f.Evidence, w.Blocker)
		f.Next, f.Test = "End or shorten the transaction of that session.", finding.Test{Flags: []string{"-r"}, Expect: "without that session the statement is fast"}
	case rows < f.Share/2:
		f.Kind, f.Summary = "locks", "Transactions wait for table or advisory locks."
		f.Next = "Take a weaker or narrower lock, or take it later in the transaction."
	default:
		f.Kind, f.Summary = "hot-row", "Transactions queue for the same rows."
		f.Next = "Spread these updates over more rows, or make them the last statement before the commit."
	}
	return f
}
