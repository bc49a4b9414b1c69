package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Fact is a measured value with its name.
type Fact struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit"` // as in a benchmark line; "share" is a fraction of 1
}

// A Change is the expected change of a quantity.
type Change struct {
	Unit string  `json:"unit"`
	From float64 `json:"from"`
	To   float64 `json:"to"`
	How  string  `json:"how"` // how To was derived
}

// Factor returns the expected value relative to the present one.
func (c Change) Factor() float64 { return c.To / c.From }

// An Advice is the diagnosis of one rule for a case: its evidence, the expected gain, and a command that tests
// it.
type Advice struct {
	Rule     string `json:"rule"`
	Evidence []Fact `json:"evidence"`
	Against  []Fact `json:"against,omitempty"` // contradicting evidence
	// Gain is the upper bound of the improvement if the bottleneck is removed.
	Gain Change `json:"gain"`
	// Test is the expected result of WhatIf if the premise is true.
	Test   Change          `json:"test"`
	WhatIf results.Command `json:"-"`
	// Command is WhatIf for a shell.
	Command string `json:"what_if"`
}

// A Rule detects one kind of bottleneck.
type Rule struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	Premise string `json:"premise"` // why the evidence indicates this bottleneck
	Remedy  string `json:"remedy"`
	// judge returns nil without evidence of the bottleneck. It does not set Rule and Command.
	judge func(c *Case) *Advice
}

// Rules returns all rules.
func Rules() []Rule { return slices.Clone(rules) }

// Judge returns the advice of all rules that apply to a case, largest gain first. It adds the case's Disturbance to the
// evidence against each. It returns nil if all samples are invalid.
func Judge(c *Case) []*Advice {
	var list []*Advice
	if len(c.Row.Samples) == c.Row.Invalid() {
		return nil
	}
	for _, r := range rules {
		a := r.judge(c)
		if a == nil {
			continue
		}
		a.Rule, a.Command = r.Name, a.WhatIf.String()
		a.Against = append(a.Against, c.Disturbance()...)
		list = append(list, a)
	}
	slices.SortStableFunc(list, func(a, b *Advice) int { return -cmp.Compare(a.Size(), b.Size()) })
	return list
}

// Size returns the gain as a factor of at least 1, whether the unit should rise or fall.
func (a *Advice) Size() float64 {
	if a.Gain.From <= 0 || a.Gain.To <= 0 {
		return 1
	}
	return max(a.Gain.Factor(), 1/a.Gain.Factor())
}

// Disturbance returns evidence against any bottleneck in the system: other processes used at least 15 % of the
// processors, so operations may just have waited for those. It returns nil otherwise.
func (c *Case) Disturbance() []Fact {
	n, ok := c.otherProcessors()
	if !ok || n < machineload.Busy*float64(c.Machine.Cores) {
		return nil
	}
	return []Fact{{fmt.Sprintf("of %d CPUs, used by other programs", c.Machine.Cores), n, "1"}}
}

// whatIf returns a command that measures the case once with other values of some keys.
func (c *Case) whatIf(changes ...results.Key) results.Command {
	return c.Row.RerunCommand(c.Seed, changes...)
}

func keyValue(name string, value any) results.Key {
	return results.Key{Name: name, Value: fmt.Sprint(value)}
}

// rules lists the rules. Advice with equal gains is reported in this order.
var rules = []Rule{
	{
		"cpu", "CPU time is the limit", "Operations run or wait for a CPU in most of their time, or the process kept nearly all its CPUs busy.",
		"Make the hottest functions cheaper, or give the process more CPUs.", adviseProcessorUse,
	},
	{
		"neighbours", "Operations do not get a CPU", "The largest part of the account is a wait for CPUs that the process did not use itself.",
		"Stop other programs, and look for a CPU quota. On an idle machine, the block profile names the wait.", largestPart(accounting.KindOtherPrograms, accounting.KindStarved),
	},
	{
		"sync", "Operations wait for the disk", "The largest part of the account is the sync of the log.",
		"Use a disk with faster syncs, or more concurrent operations, which share syncs.", largestPart(accounting.KindSyncs),
	},
	{
		"storage", "Operations wait for storage reads", "The largest part of the account is reading blocks that are not in the cache.",
		"Give the nodes more memory, or use a faster disk.", largestPart(accounting.KindStorage),
	},
	{
		"locks", "Operations wait for locks", "The largest part of the account is the wait for locks, latches and other transactions.",
		"Spread the writes over more rows, or hold the locks for a shorter time.", largestPart(accounting.KindLocks),
	},
	{
		"admission", "Operations wait for admission", "The largest part of the account is the wait for a turn, for memory or for compactions.",
		"Use fewer clients, or give the nodes more memory.", largestPart(accounting.KindAdmission),
	},
	{
		"clock", "Operations wait for a clock", "The largest part of the account is commit wait, or the uncertainty of clocks.",
		"Lower the largest offset of the clocks.", largestPart(accounting.KindClock),
	},
	{
		"conflict", "Transactions conflict", "Transactions are retried because they contend for the same rows.",
		"Shorten transactions, access rows in the same order, or split a counter over several rows.", adviseConflicts,
	},
	{
		"network", "Operations wait for messages", "The largest part of the account is the wait for other nodes.",
		"Save round trips: run the coordinator on the leaders' node, use one shard instead of several, or commit in one round.", largestPart(accounting.KindNetwork),
	},
	{
		"queue", "Operations wait for each other", "Fewer clients reached the same throughput, so the additional ones only add queueing delay.",
		"Reduce concurrency, for the same throughput at a lower latency.", adviseQueueing,
	},
	{
		"garbage", "Garbage collection takes CPU time", "The collector has a large part of the samples of the CPU profile.",
		"Allocate less (a heap profile shows where), or let the heap grow: GOGC.", adviseGarbageCollection,
	},
	{
		"spread", "The load is skewed", "Some nodes do more than others. Where each has a machine of its own, the busiest one is the limit.",
		"Use more shards than nodes, and rebalance leaders by load.", adviseLoadImbalance,
	},
	{
		"election", "Leaders were elected during the run", "The election was not planned. While there is no leader nothing is committed.",
		"Find out why the leader's heartbeats stopped: usually it got no CPU time for an election timeout.", adviseElections,
	},
}
