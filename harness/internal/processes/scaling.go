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

// measureScaling measures transactions on a new cluster of each size. Each node has as many clients as at the smallest.
func (s *session) measureScaling(ctx context.Context, machines agent.Specs) error {
	sizes, hasOwnCPUs := scalingSizes(len(machines))
	for _, nodes := range sizes {
		l := s.Layout
		l.Nodes, l.Hosts = nodes, machines[:min(nodes, len(machines))]
		if err := s.measureSize(ctx, l, validate.ScalingName(hasOwnCPUs, fmt.Sprint(nodes))); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) measureSize(ctx context.Context, l agent.Layout, name string) error {
	b, err := s.start(ctx, quiet, l)
	if err != nil {
		return err
	}
	defer b.Close()
	s.Progress(name)
	transactions, err := b.connect(ctx, "transactions", (s.Clients*l.Nodes+2)/3, 0)
	if err != nil {
		return err
	}
	defer transactions.Close()
	loop := transactions.loop(s.Length / 2)
	err = b.spreadLeaders(ctx, transactions)
	for i := 0; err == nil && i < s.Samples; i++ {
		err = b.sample(ctx, name, loop)
	}
	if err != nil {
		return err
	}
	return transactions.check(ctx)
}
