package bottleneck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// A load below its limit gets advice on wasted work, locks and paused nodes if a transaction takes noticeable, and on other waits if it takes slow.
	noticeable, slow = 5 * time.Millisecond, 50 * time.Millisecond
	// A problem of a plan is named from minPlanShare of all time, and explains the bottleneck from leadingPlanShare.
	leadingPlanShare = 0.3
	conflictShare    = 0.2  // of the tries
	scanRows         = 1000 // read by one execution
	scanKeptShare    = 0.05 // of these
	manyTrips        = 3    // round trips between nodes
)

// shownCharacters bounds a statement in a finding.
const shownCharacters = 80

// Judge returns the bottlenecks of a load, and none for a healthy one. The first is the largest part of its account, or what explains that:
// a problem of a plan, or conflicts. An overworked generator spoils all other evidence.
func Judge(e *Evidence) []finding.Finding {
	if e.Transactions == 0 {
		return nil
	}
	if f := overworkedGenerator(e); f != nil {
		return []finding.Finding{*f}
	}
	var largest *accounting.Bottleneck
	if e.Account != nil {
		largest = e.Account.Judge()
	}
	var leading, others []finding.Finding
	for _, rule := range []func(*Evidence) *finding.Finding{retries, scan, staleStatistics, shardKey, spill} {
		switch f := rule(e); {
		case f == nil || !e.isWorthExplaining() || f.Share < minPlanShare:
		case f.Share >= leadingPlanShare && !isOutsideOfStatements(largest):
			leading = append(leading, *f)
		default:
			others = append(others, *f)
		}
	}
	slices.SortStableFunc(leading, func(a, b finding.Finding) int { return cmp.Compare(b.Share, a.Share) })
	switch {
	case largest == nil && len(leading)+len(others) == 0 && e.IsAtLimit:
		return []finding.Finding{withoutAccount(e)}
	case largest == nil:
	case len(leading) > 0 && largest.Kind != accounting.KindOtherPrograms:
		leading[0].Evidence = append(leading[0].Evidence, largest.Locate()...)
	case e.IsAtLimit || e.Late != "" || e.isWorthNaming(largest):
		leading = append(leading, e.findingOf(largest))
	}
	return append(leading, others...)
}

// isOutsideOfStatements reports whether a bottleneck, which may be nil, has a cause that no change of a statement removes. A slow node also
// makes conflicts more frequent, and all statements slower.
func isOutsideOfStatements(b *accounting.Bottleneck) bool {
	return b != nil && slices.Contains([]accounting.Kind{accounting.KindSyncs, accounting.KindStarved, accounting.KindClock}, b.Kind)
}

// isWorthNaming reports whether a load below its limit gets a bottleneck.
func (e *Evidence) isWorthNaming(b *accounting.Bottleneck) bool {
	switch b.Kind {
	case accounting.KindLocks, accounting.KindStarved: // unlike syncs and round trips, no healthy system needs them
		return e.latency() >= noticeable
	case accounting.KindClients: // the user has asked for the pauses
		return e.latency() >= slow && !isPause(b.Statement)
	case accounting.KindCPU, accounting.KindNone:
		return false
	}
	return e.latency() >= slow
}

// withoutAccount is the finding if nothing says where the time went.
func withoutAccount(e *Evidence) finding.Finding {
	f := finding.Finding{
		Kind: string(accounting.KindNone), Summary: "The server did not say where the time went.", Evidence: []string{e.describe(e.slowest())},
		Next: "Check that all nodes answer.", Test: finding.Test{Flags: append(closedLoop(e.Clients), "--for", "10s"), Expect: "it names the bottleneck"},
	}
	if e.IsPostgreSQL {
		f.Next = "Run the load for longer, with a connection to spare: there were too few samples of pg_stat_activity."
	}
	return f
}

// findingOf describes the largest part of the account, with what the clients and the samples add, and a run that tests it.
func (e *Evidence) findingOf(b *accounting.Bottleneck) finding.Finding {
	f := b.Finding(e.IsClosedLoop)
	f.Test = finding.Test{Flags: append(closedLoop(e.Clients), "-r"), Expect: "after that step, this part is smaller"}
	switch b.Kind {
	case accounting.KindCPU:
		if b.IsHotNode() {
			f.Kind, f.Test = "hot-shard", finding.Test{Flags: append(closedLoop(e.Clients), "--warmup", "2m"), Expect: "after the splits the nodes have even shares"}
		} else if b.IsSaturated() {
			f.Test = finding.Test{Flags: closedLoop(2 * e.Clients), Expect: "twice the clients get no more done"}
		} else {
			f.Kind, f.Test = "statement", finding.Test{Flags: append(closedLoop(1), "-r"), Expect: "it is as slow with one client"}
		}
		e.suggestIndex(&f)
	case accounting.KindLocks:
		e.describeLocks(&f, b)
	case accounting.KindNetwork:
		e.describeRoundTrips(&f)
	case accounting.KindAdmission:
		f.Test = finding.Test{Flags: closedLoop(e.Clients / 4), Expect: "a quarter of the clients get as much done, with a lower latency"}
	case accounting.KindStorage:
		if e.IsPostgreSQL {
			f.Test = finding.Test{Tune: true, Flags: []string{"--only", "settings"}, Expect: "it measures the load with a larger cache on a copy"}
		}
	case accounting.KindClients:
		f.Test = finding.Test{Flags: closedLoop(2 * e.Clients), Expect: "twice the clients get nearly twice as much done"}
		if isPause(b.Statement) {
			f.Summary, f.Next = "Most time passes outside the server: in the pauses of the script.", "Shorten the pauses, or use more clients."
			f.Test.Expect += ", unless they hold locks during the pauses"
		}
	}
	return f
}

// suggestIndex names an index for a statement that takes most of the time, although its scan needs many of the rows.
func (e *Evidence) suggestIndex(f *finding.Finding) {
	for _, p := range e.Plans {
		i := slices.IndexFunc(p.Problems, func(p diagnosis.Problem) bool { return len(p.Fixes) > 0 && len(p.Fixes[0].Indexes) > 0 })
		if i >= 0 && e.shareOf(&p.Statement) >= 0.5 {
			f.Evidence = append(f.Evidence, errorkinds.Printable(p.Problems[i].Evidence[0]))
			f.Next, f.Test = errorkinds.Printable("Try an "+p.Problems[i].Fixes[0].String()+"."), finding.Test{Tune: true, Expect: "it measures the gain on a copy"}
			return
		}
	}
}

// describeRoundTrips adds how often a transaction waits for other nodes.
func (e *Evidence) describeRoundTrips(f *finding.Finding) {
	all := 0.0
	for _, s := range e.Statements {
		all += e.RoundTrips[s.Key] * float64(s.Count) / float64(e.Transactions)
	}
	if all > 0 {
		f.Evidence = append(f.Evidence, fmt.Sprintf("a transaction takes %s round trips between nodes", textfmt.Digits(all, 2)))
	}
	if all >= manyTrips {
		f.Kind = "round-trips"
	}
}

func isPause(statement string) bool { return strings.HasPrefix(statement, `\sleep`) }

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
		Share:    1 + share, // first: it explains the lock waits and the work of the lost tries
	}
	if len(e.Statements) > 0 {
		s := slices.MaxFunc(e.Statements, func(a, b statementtimes.Statement) int { return cmp.Compare(a.Failed, b.Failed) })
		f.Evidence = append(f.Evidence, fmt.Sprintf("most failed in %s: %s", cmp.Or(s.Place(), "one statement"), s.Short(shownCharacters)))
	}
	return f
}

// describeLocks tells a row for which the load's own transactions queue from other locks.
func (e *Evidence) describeLocks(f *finding.Finding, b *accounting.Bottleneck) {
	w := &e.Waits
	f.Test = finding.Test{Flags: closedLoop(e.Clients / 4), Expect: "a quarter of the clients get as much done, with a lower latency"}
	switch {
	case w.Blocker != "":
		f.Summary, f.Evidence = "Transactions wait for a lock"+b.Where()+" that another program holds.", append(f.Evidence, w.Blocker)
		f.Next, f.Test = "End or shorten the transaction of that session.", finding.Test{Flags: append(closedLoop(e.Clients), "-r"), Expect: "without that session the statement is fast"}
	case w.OtherLocks > w.RowLocks:
		f.Summary, f.Next = "Transactions wait for table or advisory locks"+b.Where()+".", "Take a weaker or narrower lock, or take it later in the transaction."
	case e.IsPostgreSQL && w.RowLocks == 0:
		f.Summary, f.Next = "Sessions wait for the server's internal locks.", "Use fewer connections, for example through a pooler."
	default:
		f.Kind, f.Summary = "hot-row", "Transactions queue for the same rows"+b.Where()+"."
		f.Next = "Spread these updates over more rows, or make them the last statement before the commit."
		if slices.ContainsFunc(e.Statements, func(s statementtimes.Statement) bool { return isPause(s.Text) }) {
			f.Next += ` A \sleep between the update and the commit holds the lock too.`
		}
	}
	b.AddHolders(f)
}
