package bottleneck

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
)

// A nodeObserver follows the metrics of a PhantomDB node.
type nodeObserver struct {
	name, address    string
	begin            time.Time
	first            map[string]float64
	samples, waiters float64
}

// observeNodes takes the first reading of each node.
func observeNodes(ctx context.Context, addresses map[string]string) (all []*nodeObserver) {
	for _, name := range sorting.Keys(addresses) {
		all = append(all, &nodeObserver{name: name, address: addresses[name], first: nodemetrics.Read(ctx, addresses[name]), begin: time.Now()})
	}
	return all
}

// sample reads the gauges.
func (o *nodeObserver) sample(ctx context.Context) {
	if n, ok := nodemetrics.Read(ctx, o.address)["phantomdb_lock_waiters"]; ok {
		o.samples, o.waiters = o.samples+1, o.waiters+n
	}
}

// finish takes the last reading. It reports false if one is missing, or the node has restarted.
func (o *nodeObserver) finish(ctx context.Context) (Node, bool) {
	last, seconds := nodemetrics.Read(ctx, o.address), time.Since(o.begin).Seconds()
	rate := func(name string) float64 {
		return (last["phantomdb_"+name+"_total"] - o.first["phantomdb_"+name+"_total"]) / seconds
	}
	n := Node{
		Name: o.name, CPUs: rate("cpu_user_seconds") + rate("cpu_system_seconds"), CollectorCPUs: rate("gc_cpu_seconds"),
		LockWaiters: o.waiters / max(o.samples, 1), SyncShare: rate("log_sync_seconds"),
	}
	if all := rate("machine_cpu_seconds") + rate("machine_idle_seconds"); all > 0 {
		n.MachineShare = rate("machine_cpu_seconds") / all
	}
	if syncs := rate("log_syncs"); syncs > 0 {
		n.SyncTime = time.Duration(n.SyncShare / syncs * float64(time.Second))
	}
	return n, o.first != nil && last != nil && n.CPUs > 0
}
