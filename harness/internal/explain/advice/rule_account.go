package advice

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
)

// ReadAccount adds account.json from the directory of a sample, if it has one. A run with a CPU profile writes it. Only the account shows
// which waits limit a case.
func (c *Case) ReadAccount(dir string) (err error) {
	c.account, err = accounting.Read(dir)
	return err
}

// largestPart returns the judge of a rule that applies if the largest part of the account has one of some kinds.
func largestPart(kinds ...accounting.Kind) func(*Case) *Advice {
	return func(c *Case) *Advice {
		rate := c.median("ops/s")
		if c.account == nil || rate == 0 {
			return nil
		}
		b := c.account.Judge()
		if b == nil || !slices.Contains(kinds, b.Kind) {
			return nil
		}
		a := &Advice{Evidence: c.accountFacts(b), Gain: Change{"ops/s", rate, rate * b.Gain, "with half of this time"}}
		if b.Limit != "" {
			a.Gain.How = "until " + b.Limit + " are full"
		}
		c.addAccountTest(a, b)
		return a
	}
}

// accountFacts returns the share of a bottleneck with its nodes, and what has most of it.
func (c *Case) accountFacts(b *accounting.Bottleneck) []Fact {
	facts := []Fact{{"share of an operation's time" + b.Where(), b.Share, "share"}}
	if b.Statement != "" {
		facts = append(facts, Fact{"of that in " + errorkinds.Printable(b.Statement), b.StatementShare, "share"})
	}
	if b.Kind != accounting.KindCPU {
		return facts
	}
	return append(facts, c.processorFacts()...)
}

// addAccountTest chooses a run that has less of the bottleneck. Where no parameter of the case does that, it is the same run after the remedy.
func (c *Case) addAccountTest(a *Advice, b *accounting.Bottleneck) {
	a.Test, a.WhatIf = a.Gain, c.whatIf()
	rate, clients := a.Gain.From, c.number("clients")
	switch {
	case b.Kind == accounting.KindCPU && b.IsSaturated() && c.addProcessorTest(a):
	case b.Kind == accounting.KindSyncs && !slices.Contains([]string{"", "none"}, c.key("disk")):
		a.Test.How, a.WhatIf = "at least that in memory", c.whatIf(keyValue("disk", "none"))
	case b.Kind == accounting.KindNetwork && !slices.Contains([]string{"", "sim"}, c.key("net")):
		a.Test.How, a.WhatIf = "at least that without sockets and delays", c.whatIf(keyValue("net", "sim"))
	case (b.Kind == accounting.KindLocks || b.Kind == accounting.KindAdmission) && clients >= 4:
		a.Test = Change{"ops/s", rate, rate, fmt.Sprintf("unchanged with %d clients: the others only queue", clients/2)}
		a.WhatIf = c.whatIf(keyValue("clients", clients/2))
	default:
		a.Test = Change{"ops/s", rate, rate, "unchanged until the remedy is applied"}
	}
}

// withinCPUs returns a gain of throughput that saves no CPU time, bounded by the CPUs that are left.
func (c *Case) withinCPUs(gain Change) Change {
	used, allowed := c.usedProcessors(), float64(c.Row.Procs)
	if others, ok := c.otherProcessors(); ok {
		allowed = min(allowed, float64(c.Machine.Cores)-others)
	}
	// Much more CPU time than the process can have is that of other processes, or of simulated machines.
	if used == 0 || used > 1.1*float64(c.Row.Procs) || gain.Factor() <= allowed/used {
		return gain
	}
	return Change{gain.Unit, gain.From, gain.From * max(allowed/used, 1), "until the CPUs are full"}
}
