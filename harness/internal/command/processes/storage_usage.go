package processes

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
)

const (
	// readMetric counts the bytes of read calls, so it does not depend on the kernel's cache.
	readMetric      = "phantomdb_os_read_call_bytes_total"
	syncsMetric     = "phantomdb_log_syncs_total"
	shardsMetric    = "phantomdb_shards"
	commandsMetric  = "phantomdb_commands_applied_total"
	snapshotsMetric = "phantomdb_snapshots_received_total"
	// callsMetric counts the requests and the replies that a node has sent.
	callsMetric = `phantomdb_wire_messages_total{class="calls",way="out"}`
)

// A scrape has the metrics of each node.
type scrape []map[string]float64

// mean returns the mean of a metric over the nodes. It is NaN if a node lacks the metric: 0 would meet any limit.
func (s scrape) mean(metric string) float64 {
	sum := 0.0
	for _, node := range s {
		v, ok := node[metric]
		if !ok {
			return math.NaN()
		}
		sum += v
	}
	return sum / float64(len(s))
}

func (b *bed) scrape(ctx context.Context) (scrape, error) {
	all := serverusage.ReadAll(ctx, serverusage.Nodes(nil, b.Cluster), 10*time.Second)
	for i, m := range all {
		if m == nil {
			return nil, fmt.Errorf("node %d does not answer; its last log lines:\n%s", i+1, b.Nodes[i].LastLogLines())
		}
	}
	return all, nil
}

// A usage is what the mean node has used between two scrapes.
type usage struct {
	before, after scrape
	elapsed       time.Duration
}

func (u usage) increase(metric string) float64 { return u.after.mean(metric) - u.before.mean(metric) }

func (u usage) cpuNanos() float64 {
	return 1e9 * (u.increase(serverusage.UserMetric) + u.increase(serverusage.SystemMetric))
}

func (u usage) coreShare() float64 { return u.cpuNanos() / float64(u.elapsed) }

// usageOf returns what the nodes use while f runs, including their background work.
func (b *bed) usageOf(ctx context.Context, f func() error) (usage, error) {
	return measureUsage(ctx, b.scrape, f)
}

func measureUsage(ctx context.Context, read func(context.Context) (scrape, error), f func() error) (u usage, err error) {
	if u.before, err = read(ctx); err != nil {
		return u, err
	}
	begin := time.Now()
	if err := f(); err != nil {
		return u, err
	}
	u.elapsed = time.Since(begin)
	u.after, err = read(ctx)
	return u, err
}

// A cost is what a node uses for one operation.
type cost struct{ cpuNanos, readBytes float64 }

// batchCPU makes the milliseconds that a scrape costs a small part of a measurement. Wall time would not on a busy machine.
const batchCPU = 100 * time.Millisecond

// costOf runs an operation in growing batches until one takes some CPU time of the nodes, and returns its mean cost in that batch.
func (b *bed) costOf(ctx context.Context, least time.Duration, operation func() error) (cost, error) {
	for runs := 1.0; ; {
		u, err := b.usageOf(ctx, func() error {
			for range int(runs) {
				if err := operation(); err != nil {
					return err
				}
			}
			return nil
		})
		cpu := u.cpuNanos()
		if err != nil || math.IsNaN(cpu) || cpu >= float64(least) {
			return cost{cpu / runs, u.increase(readMetric) / runs}, err
		}
		runs = math.Ceil(runs * min(1.5*float64(least)/cpu, 30))
	}
}
