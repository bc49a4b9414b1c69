package processes

import (
	"context"
	"math/rand/v2"

	"github.com/phantomdb/phantomdb/harness/internal/base/parallel"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

// On a crowded machine the kernel gathers processes that wake each other on one CPU. The messages of a cluster of three then never leave
// that CPU's caches, while a large cluster spans all CPUs. No deployment has that advantage, and it is worth up to 8 points. So each sample
// deals the nodes of both sides onto the CPUs at random: any two nodes are then as likely to share one.

// leastDealt is the least number of nodes that a CPU is dealt. Among fewer, one more on a CPU would make the loads uneven.
const leastDealt = 6

// dealCPUs returns a CPU for the node on each of some hosts, or -1 for one whose machine is not crowded.
func dealCPUs(r *rand.Rand, hosts []*agent.Host) []int {
	byMachine := map[string][]int{}
	for _, i := range r.Perm(len(hosts)) {
		byMachine[hosts[i].Machine] = append(byMachine[hosts[i].Machine], i)
	}
	cpus := make([]int, len(hosts))
	for _, nodes := range byMachine {
		for place, i := range nodes {
			cpus[i] = -1
			if used := min(hosts[i].CPUs, len(nodes)/leastDealt); used > 1 && len(nodes) > hosts[i].CPUs {
				cpus[i] = place % used
			}
		}
	}
	return cpus
}

// deal pins the nodes of crowded machines to random CPUs. It ignores errors: a sandbox may forbid that, and the sample reports a node that
// has died.
func (f fleet) deal(ctx context.Context, r *rand.Rand) {
	var hosts []*agent.Host
	var processes []*agent.Process
	for _, b := range f {
		for i, n := range b.Nodes {
			hosts, processes = append(hosts, b.Host(i+1)), append(processes, n.Process)
		}
	}
	cpus := dealCPUs(r, hosts)
	_ = parallel.Do(len(cpus), func(i int) error {
		if cpus[i] < 0 {
			return nil
		}
		return processes[i].Pin(ctx, cpus[i])
	})
}
