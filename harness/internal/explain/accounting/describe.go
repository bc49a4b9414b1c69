package accounting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// ProfileLabel begins the evidence that lists the functions with the most CPU time.
const ProfileLabel = "CPU profile: "

// Finding describes the bottleneck, with its evidence, the next step and what that can gain. It has no Test. The gain is one of throughput
// for a closed loop, and otherwise one of latency.
func (b *Bottleneck) Finding(isClosedLoop bool) finding.Finding {
	a := b.account
	f := finding.Finding{Kind: string(b.Kind), Share: b.Share, Evidence: b.Locate()}
	f.Summary, f.Next = b.words()
	if b.Kind == KindNone {
		return f
	}
	if b.Statement != "" {
		f.Evidence = append(f.Evidence, fmt.Sprintf("%s of it in: %s", Percent(b.StatementShare), b.Statement))
	}
	if b.Kind == KindOtherPrograms && slices.ContainsFunc(b.parts, func(p Part) bool { return p.State == LogSync }) {
		f.Evidence = append(f.Evidence, "the syncs count too: they are short, and their threads also wait for a CPU")
	}
	f.Evidence = append(f.Evidence, b.resourceEvidence()...)
	for _, n := range a.Nodes {
		if n.Problems != "" {
			f.Evidence = append(f.Evidence, fmt.Sprintf("the health check of %s says: %s", n.name(), errorkinds.Printable(n.Problems)))
		}
	}
	f.Gain = b.describeGain(isClosedLoop)
	b.AddHolders(&f)
	return f
}

// AddHolders adds to the summary and the next step of a finding on locks why their holders are slow, if a resource makes them so.
func (b *Bottleneck) AddHolders(f *finding.Finding) {
	if b.holders != nil {
		summary, next := b.holders.words()
		f.Summary += " Their holders are slow: " + strings.ToLower(summary[:1]) + summary[1:]
		f.Next = next + " Otherwise: " + strings.ToLower(f.Next[:1]) + f.Next[1:]
	}
}

// Locate lists the states of the account, and the nodes of the bottleneck.
func (b *Bottleneck) Locate() []string {
	facts := []string{b.account.Describe()}
	if byNode := b.describeNodes(); byNode != "" {
		facts = append(facts, byNode)
	}
	return facts
}

// words returns the sentence that names the bottleneck, and the next step.
func (b *Bottleneck) words() (summary, next string) {
	on, isPostgreSQL := b.Where(), b.account.IsPostgreSQL
	choose := func(postgreSQL, phantomDB string) string {
		if isPostgreSQL {
			return postgreSQL
		}
		return phantomDB
	}
	switch b.Kind {
	case KindCPU:
		if b.IsHotNode() {
			return "Operations are limited by the CPU time of " + b.nodeNames() + ", which does most of the work: it leads a hot shard, or has most clients.",
				"Spread the table over more shards, and the clients over all nodes. A shard that stays busy splits by itself, unless one row has the load."
		}
		if b.IsSaturated() {
			return "Operations are limited by CPU time" + on + ": the CPUs are busy.", "Save work in the statements and functions above, or add CPUs."
		}
		return "Operations spend most of their time running" + on + ".", "Save work in the statements and functions above. CPUs are free, so more clients would get more done."
	case KindOtherPrograms:
		return "Operations wait for a CPU" + on + ", because other programs use the machine.", "Stop the other programs, or give the database a machine of its own."
	case KindStarved:
		return "Operations wait for a CPU" + on + ", which does not run when it has work.",
			"Look for what pauses that process: a CPU quota, a low priority, signals, swapping or the hypervisor."
	case KindGarbage:
		return "Operations are limited by garbage collection" + on + ", which is short of memory.", "Raise --memory there."
	case KindLocks:
		return "Operations wait for locks" + on + ".", "Spread the writes over more rows, or hold the locks for a shorter time."
	case KindAdmission:
		return "Operations wait for admission" + on + ": for their turn, for memory or for compactions.",
			"Use fewer clients. If the statements need much memory, raise --memory."
	case KindStorage:
		return "Operations wait for storage reads" + on + ": the data does not fit into the cache.",
			choose("Raise shared_buffers, add memory, or use a faster disk.", "Raise --memory, or use a faster disk.")
	case KindSyncs:
		return "Commits wait for the sync of the log" + on + ".", "Use a disk with faster syncs, or commit less often."
	case KindNetwork:
		if isPostgreSQL {
			return "Statements wait for a standby, a foreign server or parallel workers.",
				"Shorten the round trip to a synchronous standby or a foreign server, and make fewer of them. For parallel workers, read fewer rows."
		}
		if !b.isOfLinks() {
			return "Operations wait until other nodes have done their part: for rounds of messages, or in polls.",
				"Save rounds and polls in these operations, or let more operations share each."
		}
		return "Operations" + b.gateways() + " wait for the network" + b.where("to") + ".",
			"Shorten the round trips between the nodes, or take fewer: send each transaction as one statement or pipeline."
	case KindClock:
		if isPostgreSQL {
			return "Statements sleep.", "Shorten their pg_sleep."
		}
		return "Operations wait for a clock" + on + ": in commit wait, for clocks that differ, or in pg_sleep.", "Synchronize the clocks of the nodes, or sleep less."
	case KindClients:
		return "Most time passes outside the server: in the round trips between the clients and it.",
			"Send fewer and larger requests, or move the clients closer to the server."
	}
	return "No part of the time stands out.", "No single change would gain much. Begin with the largest part."
}

// isOfLinks reports whether most of a wait for other nodes has a known peer. Nodes that share a process may have no network at all.
func (b *Bottleneck) isOfLinks() bool {
	if n := b.account.Nodes; len(n) == 1 && n[0].ID == 0 {
		return false
	}
	return !slices.ContainsFunc(groupBy(b.parts, causeOf), func(s Share[uint64]) bool { return s.Key == 0 && s.Share >= majority })
}

// Where returns the nodes of the bottleneck for a sentence, such as " on node 2". It is "" if it has none.
func (b *Bottleneck) Where() string { return b.where("on") }

// where returns the nodes of the bottleneck after a preposition, or "" if it has none.
func (b *Bottleneck) where(preposition string) string {
	if len(b.Nodes) == 0 {
		return ""
	}
	return " " + preposition + " " + b.nodeNames()
}

// maxNamedNodes bounds the nodes in a sentence.
const maxNamedNodes = 5

// gateways returns the nodes whose clients have the waits for other nodes, such as " on node 2", or "" if they are unknown.
func (b *Bottleneck) gateways() string {
	nodes := mainNodes(b.parts, func(p Part) uint64 { return p.Gateway })
	if len(nodes) == 0 {
		return ""
	}
	return " on " + namesOf(nodes)
}

func (b *Bottleneck) nodeNames() string { return namesOf(b.Nodes) }

func namesOf(nodes []uint64) string {
	ids := make([]string, len(nodes))
	for i, id := range nodes {
		ids[i] = fmt.Sprint(id)
	}
	switch last := len(ids) - 1; {
	case last == 0:
		return "node " + ids[0]
	case last < maxNamedNodes:
		return "nodes " + strings.Join(ids[:last], ", ") + " and " + ids[last]
	}
	return textfmt.Plural(len(ids), "node")
}

func (b *Bottleneck) resources() (nodes []Node) {
	if len(b.Nodes) == 0 {
		return b.account.Nodes
	}
	for _, id := range b.Nodes {
		nodes = append(nodes, b.account.node(id))
	}
	return nodes
}

// IsSaturated reports whether a node of the bottleneck has no CPU to spare.
func (b *Bottleneck) IsSaturated() bool {
	return slices.ContainsFunc(b.resources(), func(n Node) bool { return n.isAtItsLimit() || n.IsMachineSaturated() })
}

// IsHotNode reports whether one node of several is the bottleneck, has no CPU to spare, and uses twice as much as any other.
func (b *Bottleneck) IsHotNode() bool {
	if b.Kind != KindCPU || len(b.Nodes) != 1 || len(b.account.Nodes) < 2 || !b.IsSaturated() {
		return false
	}
	hot := b.account.node(b.Nodes[0])
	return !slices.ContainsFunc(b.account.Nodes, func(n Node) bool { return n.ID != hot.ID && 2*n.UsedCPUs > hot.UsedCPUs })
}

// minShownShare is the share below which a list leaves a part out.
const minShownShare = 0.01

// Describe lists the states of an account, such as "an operation takes 2 ms: log sync 80 %, running 20 %".
func (a *Account) Describe() string {
	var list []string
	for _, s := range a.ByState() {
		if s.Share >= minShownShare {
			list = append(list, s.Key.Title()+" "+Percent(s.Share))
		}
	}
	return fmt.Sprintf("an operation takes %s: %s", duration(a.Total()/time.Duration(max(a.Operations, 1))), strings.Join(list, ", "))
}

// describeNodes lists the shares of the nodes in the bottleneck, with their addresses. It is "" unless there are several nodes.
func (b *Bottleneck) describeNodes() string {
	if len(b.Nodes) == 0 || len(b.account.Nodes) < 2 {
		return ""
	}
	var list []string
	for _, s := range groupBy(b.parts, causeOf) {
		if n := b.account.node(s.Key); s.Key != 0 && s.Share >= minShownShare && len(list) < maxNamedNodes {
			name := n.name()
			if n.Address != "" {
				name += " (" + errorkinds.Printable(n.Address) + ")"
			}
			list = append(list, name+" "+Percent(s.Share))
		}
	}
	return "by node: " + strings.Join(list, ", ")
}

// shownFunctions is the number of functions that a finding names.
const shownFunctions = 3

// resourceEvidence returns the use of the resource that the bottleneck is about.
func (b *Bottleneck) resourceEvidence() (facts []string) {
	a, nodes := b.account, b.resources()
	if len(nodes) == 0 || !slices.Contains([]Kind{KindCPU, KindOtherPrograms, KindStarved, KindGarbage}, b.Kind) {
		return nil
	}
	n := slices.MaxFunc(nodes, func(x, y Node) int { return cmp.Compare(x.UsedCPUs, y.UsedCPUs) })
	cpus := func(v float64) string { return textfmt.Digits(v, 2) }
	if n.UsedCPUs > 0 && n.CPUs > 0 {
		facts = append(facts, fmt.Sprintf("%s used %s of its %s CPUs", n.name(), cpus(n.UsedCPUs), cpus(n.CPUs)))
	}
	if n.MachineCPUs > 0 {
		fact := fmt.Sprintf("%s of the %s CPUs of its machine were busy", cpus(min(n.MachineUsedCPUs, n.MachineCPUs)), cpus(n.MachineCPUs))
		if others := a.othersCPUs(n); others >= n.MachineCPUs/10 && b.Kind != KindStarved {
			fact += ", " + cpus(others) + " with other programs"
		}
		facts = append(facts, fact)
	}
	if b.Kind == KindGarbage {
		facts = append(facts, fmt.Sprintf("it collected garbage %d times, with a live heap of %sB and a limit of %sB",
			n.GCCycles, textfmt.SI(float64(n.HeapBytes)), textfmt.SI(float64(n.HeapLimitBytes))))
	}
	if len(a.Functions) > 0 && b.isOwnWork() {
		var list []string
		for _, f := range a.Functions[:min(len(a.Functions), shownFunctions)] {
			list = append(list, errorkinds.Printable(f.Name)+" "+Percent(f.Share))
		}
		facts = append(facts, ProfileLabel+strings.Join(list, ", "))
	}
	return facts
}

// describeGain says what half of the bottleneck's time would gain.
func (b *Bottleneck) describeGain(isClosedLoop bool) string {
	if !isClosedLoop {
		mean := b.account.Total() / time.Duration(max(b.account.Operations, 1))
		return fmt.Sprintf("with half of this time, an operation takes about %s instead of %s", duration(time.Duration(float64(mean)*(1-b.Share/2))), duration(mean))
	}
	text := fmt.Sprintf("with half of this time, about %s more throughput", Percent(b.Gain-1))
	if b.Limit != "" {
		text += "; then " + b.Limit + " are full"
	}
	return text
}

// Percent formats a share.
func Percent(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) }

func duration(d time.Duration) string { return measure.Human(float64(d), "-ns") }
