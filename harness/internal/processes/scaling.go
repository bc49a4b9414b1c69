package processes

import (
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/agent"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/schedule"
)

// minSizes leaves the model of the scaling, which has two parameters, an error to show.
const minSizes = 3

// scalingSizes returns the numbers of nodes to measure, and whether each node has its own machine at all of them.
func scalingSizes(machines int) (sizes []int, hasOwnCPUs bool) {
	if machines < 3+minSizes-1 {
		return []int{3, 5, 7}, false
	}
	machines = min(machines, validate.LargestCluster)
	for n := 3; n < machines; n *= 2 {
		sizes = append(sizes, n)
	}
	if sizes = append(sizes, machines); len(sizes) < minSizes {
		sizes = slices.Insert(sizes, 1, 4)
	}
	return sizes, true
}

// scalingHosts returns the hosts and the sizes of the scaling: a host of each machine if there are enough of these, and otherwise all.
func scalingHosts(all agent.Hosts) (hosts agent.Specs, sizes []int, hasOwnCPUs bool) {
	var machines agent.Specs
	for i, h := range all {
		if hosts = append(hosts, h.Spec); !slices.ContainsFunc(all[:i], func(earlier *agent.Host) bool { return earlier.Machine == h.Machine }) {
			machines = append(machines, h.Spec)
		}
	}
	if sizes, hasOwnCPUs = scalingSizes(len(machines)); hasOwnCPUs {
		hosts = machines
	}
	return hosts, sizes, hasOwnCPUs
}

// mostNodes returns the size of the largest cluster of the scaling.
func (s *session) mostNodes(hosts agent.Hosts) int {
	if s.OnlySQL {
		return 0
	}
	_, sizes, _ := scalingHosts(hosts)
	return slices.Max(sizes)
}

// measureScaling measures transactions on a new cluster of each size. Each node has as many clients and rows as at the smallest.
func (s *session) measureScaling(ctx context.Context, all agent.Hosts) error {
	hosts, sizes, hasOwnCPUs := scalingHosts(all)
	for _, nodes := range sizes {
		l := s.Layout
		l.Nodes, l.Hosts = nodes, hosts[:min(nodes, len(hosts))]
		b, err := s.start(ctx, quiet, l, nil)
		if err != nil {
			return fmt.Errorf("%w: %w", validate.ErrNotMeasured, err)
		}
		err = b.blame(ctx, b.measureSize(ctx, validate.ScalingName(hasOwnCPUs, fmt.Sprint(nodes))))
		if b.Close(); err != nil {
			return err
		}
	}
	return nil
}

func (b *bed) measureSize(ctx context.Context, name string) error {
	b.Progress(name)
	b.shop.dataBytes = max(b.DataBytes, 1e6*b.cpusPerNode()) * len(b.Nodes) / 3 // or conflicts would grow with the clients
	err := b.withClients(ctx, "transactions", b.Clients*len(b.Nodes)/3, func(c *sqlCase) error { return b.spreadLeaders(ctx, c) })
	if err == nil && b.clientsPerNode == 0 {
		b.clientsPerNode, err = b.saturate(ctx)
	}
	if err != nil {
		return err
	}
	return b.withClients(ctx, "transactions", b.clientsPerNode*len(b.Nodes), func(c *sqlCase) error {
		return b.interleave(ctx, b, map[string]loop{name: c.loop(b.Length / 2)})
	})
}

// clientsPerCPU keep a CPU busy while some of them wait for a sync or for a node nearby.
const clientsPerCPU = 8

// cpusPerNode counts the CPUs of each machine once.
func (b *bed) cpusPerNode() int {
	machines, sum := map[string]bool{}, 0
	for _, h := range b.Hosts {
		if !machines[h.Machine] {
			sum += h.CPUs
		}
		machines[h.Machine] = true
	}
	return max(sum/len(b.Nodes), 1)
}

// saturate returns a number of clients for each node with which transactions reach the capacity of the cluster.
func (b *bed) saturate(ctx context.Context) (int, error) {
	b.Progress("adding clients until the nodes are saturated")
	first := max((b.Clients+2)/3, clientsPerCPU*b.cpusPerNode())
	return saturatingClients(first, b.shop.mostClients()/len(b.Nodes), func(perNode int) (rate float64, err error) {
		err = b.withClients(ctx, "transactions", perNode*len(b.Nodes), func(c *sqlCase) error {
			phases, err := c.MeasurePhases(ctx, schedule.Phase{Length: b.ProbeLength() / 2}, schedule.Phase{Length: b.ProbeLength()})
			rate = phases[len(phases)-1].Rate()
			return err
		})
		return rate, err
	})
}

// saturatingClients doubles the clients until that no longer raises the throughput by a tenth. It returns the last number, which has a
// reserve for the longer latency of a larger cluster.
func saturatingClients(clients, most int, rateOf func(clients int) (float64, error)) (int, error) {
	const gain = 1.1
	for before := 0.0; ; clients *= 2 {
		rate, err := rateOf(clients)
		if err != nil || rate <= gain*before || 2*clients > most {
			return clients, err
		}
		before = rate
	}
}
