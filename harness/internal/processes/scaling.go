package processes

import (
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/agent"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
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

// measureScaling measures transactions on a new cluster of each size. Each node has as many clients as at the smallest.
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
	transactions, err := b.connect(ctx, "transactions", (b.Clients*len(b.Nodes)+2)/3, 0)
	if err != nil {
		return err
	}
	defer transactions.Close()
	loop := transactions.loop(b.Length / 2)
	err = b.spreadLeaders(ctx, transactions)
	for i := 0; err == nil && i < b.Samples; i++ {
		err = b.sample(ctx, name, loop)
	}
	if err != nil {
		return err
	}
	return transactions.check(ctx)
}
