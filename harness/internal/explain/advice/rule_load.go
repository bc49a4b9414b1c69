package advice

import (
	"fmt"
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Thresholds from which a rule applies.
const (
	busyShare    = 0.85 // of the processors
	sameShare    = 0.9  // throughputs above this ratio count as equal
	garbageShare = 0.1  // of processor time
	unevenShare  = 0.2  // standard deviation over mean
	retryShare   = 0.1  // retries per operation
)

// adviseProcessorUse returns advice if CPU time is the largest part of the account. Without an account it needs a process that uses nearly
// all of its processors, and can be tested with another number of them.
func adviseProcessorUse(c *Case) *Advice {
	if c.account != nil {
		return largestPart(accounting.KindCPU)(c)
	}
	rate, procs := c.median("ops/s"), float64(c.Row.Procs)
	a := &Advice{Evidence: c.processorFacts(), Gain: Change{"ops/s", rate, rate * (procs + 1) / procs, "in proportion to the CPUs, with one more"}}
	if c.usedProcessors() < busyShare*procs || !c.addProcessorTest(a) {
		return nil
	}
	return a
}

// processorFacts returns the use of the CPUs, and the function with most of it.
func (c *Case) processorFacts() []Fact {
	facts := []Fact{{"CPUs in use", c.usedProcessors(), "1"}, {"CPUs allowed", float64(c.Row.Procs), "1"}, {"CPU time", c.median("cpu-ns/op"), "cpu-ns/op"}}
	if p := c.Profiles["cpu.pprof"]; p != nil {
		facts = append(facts, Fact{p.Top[0].Name, p.Top[0].Share, "share"})
	}
	return facts
}

// addProcessorTest adds a run with another number of processors, and reports whether there is one.
func (c *Case) addProcessorTest(a *Advice) bool {
	rate, other := c.median("ops/s"), c.Row.Procs/2
	if c.Machine != nil && c.Machine.Cores > c.Row.Procs {
		other = min(2*c.Row.Procs, c.Machine.Cores)
	}
	if other == 0 {
		return false
	}
	a.Test = Change{"ops/s", rate, rate * float64(other) / float64(c.Row.Procs), fmt.Sprintf("in proportion, on %d instead of %d", other, c.Row.Procs)}
	a.WhatIf = c.whatIf(keyValue("cpu", other))
	return true
}

// adviseGarbageCollection detects a high share of garbage collection in the CPU profile. The runtime's own
// metric would include idle processor time.
func adviseGarbageCollection(c *Case) *Advice {
	p, cost := c.Profiles["cpu.pprof"], c.median("cpu-ns/op")
	if p == nil || p.collectorShare() < garbageShare || cost == 0 {
		return nil
	}
	a := &Advice{Evidence: []Fact{{"collector's share of the CPU profile", p.Collector, "share"}, {"samples of the profile", float64(p.Samples), "1"}}}
	if b := c.median("B/op"); b > 0 {
		a.Evidence = append(a.Evidence, Fact{"allocated", b, "B/op"})
	}
	a.Gain = Change{"cpu-ns/op", cost, cost * (1 - p.Collector), "without any garbage"}
	// GOGC=400: the heap may grow by four times the live heap instead of once.
	a.Test = Change{"cpu-ns/op", cost, cost * (1 - 0.75*p.Collector), "a quarter of the collections"}
	a.WhatIf = c.whatIf(keyValue("GOGC", 400))
	return a
}

// adviseLoadImbalance detects an uneven distribution of the load over nodes, which more shards can balance.
func adviseLoadImbalance(c *Case) *Advice {
	cv, groups, rate := c.median("load-cv"), c.number("groups"), c.median("ops/s")
	if cv < unevenShare || groups == 0 || rate == 0 {
		return nil
	}
	return &Advice{
		Evidence: []Fact{{"variation of the load over nodes", cv, "load-cv"}, {"shards", float64(groups), "1"}},
		Gain:     c.withinCPUs(Change{"ops/s", rate, rate * (1 + cv), "where the busiest node is the limit and has a standard deviation more than the mean"}),
		Test:     Change{"load-cv", cv, cv / 2, "four times as many shards: a sum of n independent loads varies by 1/√n"},
		WhatIf:   c.whatIf(keyValue("groups", 4*groups)),
	}
}

// adviseElections detects unplanned leader elections. It estimates their cost by the longest latency, which is
// that of an operation without a leader.
func adviseElections(c *Case) *Advice {
	n, longest, rate, clients := c.median("elections"), c.median("max-ns"), c.median("ops/s"), c.number("clients")
	if n < 0.5 || longest == 0 || rate == 0 || c.Seconds <= longest/1e9 || clients < 2 {
		return nil
	}
	fewer := max(1, clients/4)
	return &Advice{
		Evidence: []Fact{{"elections", n, "elections"}, {"the longest operation", longest, "max-ns"}, {"length of the run", c.Seconds * 1e9, "ns"}},
		Gain:     c.withinCPUs(Change{"ops/s", rate, rate * c.Seconds / (c.Seconds - longest/1e9), "if nothing was done for as long as the longest operation took"}),
		Test:     Change{"elections", n, 0, fmt.Sprintf("with %d clients the leader is scheduled in time", fewer)},
		WhatIf:   c.whatIf(keyValue("clients", fewer)),
	}
}

// adviseConflicts detects transactions that are retried because of conflicts. It tests that with fewer clients, or with a
// uniform access pattern. It returns nil if the case permits neither test.
func adviseConflicts(c *Case) *Advice {
	retries, rate := c.median("retries/op"), c.median("ops/s")
	if retries < retryShare || rate == 0 {
		return nil
	}
	a := &Advice{Evidence: []Fact{{"retried transactions", retries, "retries/op"}}}
	if v := c.median("aborts/op"); v > 0 {
		a.Evidence = append(a.Evidence, Fact{"aborted attempts", v, "aborts/op"})
	}
	if v := c.median("wait-ns"); v > 0 {
		a.Evidence = append(a.Evidence, Fact{"time to get the locks", v, "wait-ns"})
	}
	a.Gain = Change{"ops/s", rate, rate * (1 + retries), "without retries, which also saves their CPU time"}
	switch clients := c.number("clients"); {
	case clients >= 4:
		fewer := clients / 2
		a.Test = Change{"retries/op", retries, retries * float64(fewer-1) / float64(clients-1), fmt.Sprintf("in proportion to the others, with %d clients", fewer)}
		a.WhatIf = c.whatIf(keyValue("clients", fewer))
	case c.key("theta") != "" && c.key("theta") != "0":
		a.Test = Change{"ops/s", rate, a.Gain.To, "uniform access to rows, so that retries are rare"}
		a.WhatIf = c.whatIf(keyValue("theta", 0))
	default:
		return nil
	}
	return a
}

// adviseQueueing detects clients that only queue: the same case with fewer clients has the same throughput. A
// single row cannot show that, because clients can also share work such as syncs and messages.
func adviseQueueing(c *Case) *Advice {
	clients, rate, mean := c.number("clients"), c.median("ops/s"), c.median("avg-ns")
	if !isSaturatedClosedLoop(c.Row) {
		return nil
	}
	var enough *results.Row
	var more []Fact
	for _, r := range c.variants("clients") {
		n, v := sizeOf(r, "clients"), r.Median("ops/s")
		switch {
		case n > clients && v > 1.2*rate:
			more = append(more, Fact{fmt.Sprintf("throughput with clients=%d", n), v, "ops/s"})
		case n > clients/2 || v < sameShare*rate || !isSaturatedClosedLoop(r):
			// It has more than half of the clients, a lower throughput, or idle clients.
		case enough == nil || n < sizeOf(enough, "clients"):
			enough = r
		}
	}
	if enough == nil {
		return nil
	}
	n, v := sizeOf(enough, "clients"), enough.Median("ops/s")
	return &Advice{
		Evidence: []Fact{{fmt.Sprintf("throughput with clients=%d", clients), rate, "ops/s"}, {fmt.Sprintf("throughput with clients=%d", n), v, "ops/s"}},
		Against:  more,
		Gain:     Change{"avg-ns", mean, enough.Median("avg-ns"), fmt.Sprintf("as measured with %d clients", n)},
		Test:     Change{"ops/s", rate, rate, fmt.Sprintf("unchanged with %d clients", n)},
		WhatIf:   c.whatIf(keyValue("clients", n)),
	}
}

// isSaturatedClosedLoop reports whether the clients of a row were always busy with an operation. That is false
// for an open loop, and for a run that ended after few operations.
func isSaturatedClosedLoop(r *results.Row) bool {
	clients := float64(sizeOf(r, "clients"))
	return clients > 0 && math.Abs(r.Median("ops/s")*r.Median("avg-ns")/1e9/clients-1) <= 0.2
}
