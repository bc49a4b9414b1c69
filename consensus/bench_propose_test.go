package consensus_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness"
)

// A proposeCase is a combination of parameters of BenchmarkPropose.
type proposeCase struct {
	nodes     int // 0: three, and not part of the name
	disk, net string
	groups    int
	clients   int
	size      int
}

func (p proposeCase) name() string {
	pairs := []any{"disk", harness.DiskLabel(p.disk), "net", p.net, "groups", p.groups, "clients", p.clients, "size", p.size}
	if p.nodes != 0 {
		pairs = append([]any{"nodes", p.nodes}, pairs...)
	}
	return harness.Name(pairs...)
}

// proposeQuick holds the standard case, two variations of it, and the durable cases
// over TCP that are compared with other systems.
var proposeQuick = []proposeCase{
	{0, "none", "sim", 1, 64, 128},
	{0, "none", "sim", 1, 1, 128},
	{0, "none", "tcp", 1, 64, 128},
	{0, "sync", "tcp", 1, 1, 128},
	{0, "sync", "tcp", 1, 64, 128},
	{0, "sync", "tcp", 1, 256, 128},
	{0, "sync", "tcp", 1, 64, 65536},
	{0, "sync", "tcp", 48, 256, 128},
}

// proposeWide holds cases with many nodes on one machine's disk, with one log each or a shared one.
var proposeWide = []proposeCase{
	{20, "sync", "sim", 60, 64, 128},
	{20, "shared", "sim", 60, 64, 128},
}

// proposeStandard returns the standard case, to which the service level of this package applies:
// twenty nodes and as many clients.
func proposeStandard() proposeCase {
	nodes := harness.Nodes()
	return proposeCase{nodes, "shared", "sim", 3 * nodes, harness.Clients(), 128}
}

// proposeCases returns the quick cases or the full product, limited to the parameters that the user
// set.
func proposeCases() []proposeCase {
	all := slices.Clone(proposeQuick)
	if harness.Full() {
		all = nil
		for _, disk := range []string{"none", "sync"} {
			for _, net := range []string{"sim", "tcp"} {
				for _, groups := range []int{1, 48} {
					for _, clients := range []int{1, 64, 256} {
						all = append(all, proposeCase{0, disk, net, groups, clients, 128})
					}
					all = append(all, proposeCase{0, disk, net, groups, 64, 1024}, proposeCase{0, disk, net, groups, 64, 65536})
				}
			}
		}
	}
	all = append(append(all, proposeWide...), proposeStandard())
	var pinned []proposeCase
	for _, p := range all {
		p.disk = harness.Axis("disk", p.disk)[0]
		p.net = harness.Axis("net", p.net)[0]
		p.groups = harness.Axis("groups", p.groups)[0]
		p.clients = harness.Axis("clients", p.clients)[0]
		p.size = harness.Axis("size", p.size)[0]
		if n := harness.Axis("nodes", p.nodes)[0]; p.nodes != 0 || n != 0 && n != 3 {
			p.nodes = n
		}
		if !slices.Contains(pinned, p) {
			pinned = append(pinned, p)
		}
	}
	return pinned
}

// memoryTail is the total log length of all groups with disks in memory.
const memoryTail = 2 << 20

// memoryLog and memorySegments make a log in memory reuse its files soon. The in-memory file system
// takes longer to extend a file than to write it, which is unlike a disk.
func memoryLog(groups int) func(*consensus.Options) {
	return func(o *consensus.Options) { o.LogTailBytes = max(memoryTail/int64(groups), 128<<10) }
}

func memorySegments(o *raftlog.Options) { o.MaxSegmentBytes = 1 << 20 }

// BenchmarkPropose measures the cost of a replicated command: proposed on the leader's node,
// durable on a quorum (disk=sync), applied and answered.
//
//	go test -run='^$' -bench=Propose -count=10 ./consensus
func BenchmarkPropose(b *testing.B) {
	start := harness.Share(b, func(b *testing.B, life testing.TB, p proposeCase) *cluster {
		s := clusterOptions{nodes: p.nodes, groups: p.groups, disk: p.disk, net: p.net}
		if p.disk == "none" && p.clients*p.size <= memoryTail/4 {
			s.options, s.raftlog = memoryLog(p.groups), memorySegments
		}
		return newGrownCluster(b, life, s)
	})
	for _, p := range proposeCases() {
		b.Run(p.name(), func(b *testing.B) {
			if p.nodes == 1 || p.nodes == 2 {
				harness.Skip(b, fmt.Sprintf("nodes=%d: want 3 or more, one for each replica", p.nodes))
			}
			system := p
			if p.disk != "none" { // only a log in memory depends on the load
				system.clients, system.size = 0, 0
			}
			c := start(b, system)
			leaders := c.leaders()
			values := make([][]byte, p.clients)
			for i := range values {
				values[i] = putOf(fmt.Sprint("client", i), p.size)
			}
			work := c.newLeaderOps()
			spec := harness.Spec{Clients: p.clients, Counters: c.counters, Loads: work.loads(p.groups)}
			harness.Run(b, spec, func(cl *harness.Client) error {
				g := cl.ID % len(leaders)
				_, err := leaders[g].Propose(cl.Context, consensus.GroupID(g+1), consensus.Command{Data: values[cl.ID]})
				if err == nil {
					work.count(leaders[g])
				}
				return err
			})
		})
	}
}
