package serverusage

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
)

// metricsSource is a Cluster whose nodes serve metrics.
type metricsSource interface {
	// MetricsAddresses returns a function that returns the current metrics addresses of all nodes, "" for a node that is down.
	MetricsAddresses() func() []string
}

// A Node is a node of PhantomDB with its metrics address, which changes when it restarts, and is "" while it is down.
type Node struct {
	Name    string
	Address func() string
}

// Nodes returns the nodes at the given metrics addresses, and those of a cluster that tells its own.
func Nodes(given []string, cluster any) (all []Node) {
	for _, address := range given {
		all = append(all, Node{publish.WithoutCredentials(address), func() string { return address }})
	}
	if c, ok := cluster.(metricsSource); ok {
		addresses := c.MetricsAddresses()
		for i := range addresses() {
			all = append(all, Node{fmt.Sprintf("node %d", i+1), func() string { return addresses()[i] }})
		}
	}
	return all
}

// The metrics of a node that a load reads.
const (
	ElectionsMetric   = "phantomdb_elections_won_total"
	FlushesMetric     = "phantomdb_flushes_total"
	CompactionsMetric = "phantomdb_compactions_total"
	GcMetric          = "phantomdb_gc_cpu_seconds_total"
	UserMetric        = "phantomdb_cpu_user_seconds_total"
	SystemMetric      = "phantomdb_cpu_system_seconds_total"
	WrittenMetric     = "phantomdb_os_write_call_bytes_total" // os_write_bytes counts a whole folio for a small write
	LeadsMetric       = "phantomdb_replicas_leading"
	CopiesMetric      = "phantomdb_replicas"
	MemoryMetric      = "phantomdb_rss_bytes"
)

// ReadAll reads the metrics of nodes in parallel. Those of a node that does not answer within the timeout are nil.
func ReadAll(ctx context.Context, nodes []Node, timeout time.Duration) []map[string]float64 {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers := make([]map[string]float64, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		if address := n.Address(); address != "" {
			asking.Go(func() { answers[i] = nodemetrics.Read(ctx, address) })
		}
	}
	asking.Wait()
	return answers
}
