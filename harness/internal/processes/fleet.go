package processes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/agent"
	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/faults"
	"github.com/phantomdb/phantomdb/harness/internal/testbed"
)

// A fleet is several clusters on this machine.
type fleet []*bed

// crowdedShardBytes is the --shard-size of a fleet. It is the lowest, so that little data makes two shards for each node.
const crowdedShardBytes = 1 << 20

// startCrowded starts a cluster for a fleet. A node that shares a CPU with dozens can wait for its turn longer than the default lease lasts.
// It has one thread, because further ones would spin for work.
func (s *session) startCrowded(ctx context.Context, nodes int) (*bed, error) {
	o := faults.Options{
		Layout: agent.Layout{Nodes: nodes, Latency: s.Layout.Latency}, Env: []string{"GOMAXPROCS=1"},
		Flags: []string{"--memory", "256MiB", "--lease", "2s", "--load-window", s.ScaleOut.LoadWindow.String(), "--shard-size", fmt.Sprint(crowdedShardBytes)},
	}
	cluster, err := testbed.StartCluster(ctx, quiet, o, s.Program)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", validate.ErrNotMeasured, err)
	}
	return &bed{session: s, Cluster: cluster}, nil
}

// each calls do for all clusters at the same time.
func (f fleet) each(do func(i int, b *bed) error) error {
	errs := make([]error, len(f))
	var work sync.WaitGroup
	for i, b := range f {
		work.Go(func() { errs[i] = do(i, b) })
	}
	work.Wait()
	return errors.Join(errs...)
}

func (f fleet) close() {
	_ = f.each(func(_ int, b *bed) error {
		b.Close()
		return nil
	})
}

// scrape returns the metrics of all nodes, in the order of their clusters. It causes no calls between nodes.
func (f fleet) scrape(ctx context.Context) (scrape, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	scrapes := make([]scrape, len(f))
	err := f.each(func(i int, b *bed) error {
		for j, node := range b.Nodes {
			metrics := nodemetrics.ReadOwn(ctx, node.HTTPAddress())
			if metrics == nil {
				return fmt.Errorf("node %d of %d does not answer; its last log lines:\n%s", j+1, len(b.Nodes), node.LastLogLines())
			}
			scrapes[i] = append(scrapes[i], metrics)
		}
		return nil
	})
	return slices.Concat(scrapes...), err
}
