package processes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/base/parallel"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
)

// A fleet is several clusters on the same hosts.
type fleet []*bed

// crowdedShardBytes is the --shard-size of a fleet. It is the lowest, so that little data makes two shards for each node.
const crowdedShardBytes = 1 << 20

// startFleet starts clusters of some sizes at the same time. Their nodes take the hosts and the ports in turn.
func (s *session) startFleet(ctx context.Context, sizes []int) (fleet, error) {
	f, firsts := make(fleet, len(sizes)), []int{0}
	for i, nodes := range sizes {
		firsts = append(firsts, firsts[i]+nodes)
	}
	err := parallel.Do(len(sizes), func(i int) (err error) {
		f[i], err = s.startCrowded(ctx, firsts[i], sizes[i])
		return err
	})
	if err != nil {
		slices.DeleteFunc(f, func(b *bed) bool { return b == nil }).close()
		return nil, fmt.Errorf("%w: %w", validate.ErrNotMeasured, err)
	}
	return f, nil
}

// startCrowded starts a cluster for a fleet, whose nodes are numbered from first on. A node that shares a CPU with dozens can wait for its
// turn longer than the default lease lasts. It has one thread, because further ones would spin for work.
func (s *session) startCrowded(ctx context.Context, first, nodes int) (*bed, error) {
	l, hosts := agent.Layout{Nodes: nodes, Latency: s.Layout.Latency, Port: s.Layout.FirstPort() + first*agent.PortsPerNode}, s.hostSpecs()
	for i := range min(nodes, len(hosts)) {
		l.Hosts = append(l.Hosts, hosts[(first+i)%len(hosts)])
	}
	o := faults.Options{
		Layout: l, Generators: s.generators, Env: []string{"GOMAXPROCS=1"},
		Flags: []string{"--memory", "256MiB", "--lease", "2s", "--shard-size", fmt.Sprint(crowdedShardBytes)},
	}
	cluster, err := testbed.StartCluster(ctx, quiet, o, s.Program)
	if err != nil {
		return nil, err
	}
	return &bed{session: s, Cluster: cluster}, nil
}

// each calls do for all clusters at the same time.
func (f fleet) each(do func(i int, b *bed) error) error {
	return parallel.Do(len(f), func(i int) error { return do(i, f[i]) })
}

func (f fleet) close() {
	_ = f.each(func(_ int, b *bed) error {
		b.Close()
		return nil
	})
}

// readNodes reads something from all nodes at the same time, and returns it in the order of their clusters.
func readNodes[T any](ctx context.Context, f fleet, read func(context.Context, *testbed.Node) (T, error)) ([]T, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var nodes []*testbed.Node
	for _, b := range f {
		nodes = append(nodes, b.Nodes...)
	}
	all := make([]T, len(nodes))
	return all, parallel.Do(len(nodes), func(i int) (err error) {
		if all[i], err = read(ctx, nodes[i]); err != nil {
			return fmt.Errorf("the node at %s: %w; its last log lines:\n%s", nodes[i].Advertised, err, nodes[i].LastLogLines())
		}
		return nil
	})
}

// ownMetrics returns those metrics of a node for which it calls no other.
func ownMetrics(ctx context.Context, n *testbed.Node) (map[string]float64, error) {
	if m := nodemetrics.ReadOwn(ctx, n.HTTPAddress()); m != nil {
		return m, nil
	}
	return nil, errors.New("it does not answer")
}

func (f fleet) scrape(ctx context.Context) (scrape, error) { return readNodes(ctx, f, ownMetrics) }

// cpuTimes returns the CPU time of each node, in nanoseconds. It prefers to ask the node's host, because a scrape takes the node some
// milliseconds, which would be a fifth of a short sample.
func (f fleet) cpuTimes(ctx context.Context) ([]int64, error) {
	return readNodes(ctx, f, func(ctx context.Context, n *testbed.Node) (int64, error) {
		if cpu, err := n.Process.CPUTime(ctx); cpu > 0 || err != nil {
			return int64(cpu), err
		}
		m, err := ownMetrics(ctx, n)
		return int64(1e9 * (m[serverusage.UserMetric] + m[serverusage.SystemMetric])), err
	})
}
