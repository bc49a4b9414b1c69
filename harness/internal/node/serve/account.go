package serve

import (
	"context"
	"fmt"
	"math"
	"runtime/metrics"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/query"
)

// exposeAccount writes where the statements of the node's clients have spent their time.
func (n *server) exposeAccount(e exposition.Writer) {
	own, parts := uint64(n.node.Cluster().ID()), n.node.Engine().Account()
	for state := range account.States { // so that a rate includes the first time in a state
		if !slices.ContainsFunc(parts, func(p account.Part) bool { return p.State == state && p.Node == own }) {
			parts = append(parts, account.Part{State: state, Node: own})
		}
	}
	samples := make([]exposition.Sample, len(parts))
	for i, p := range parts {
		samples[i] = exposition.Of(p.Time.Seconds(), "state", p.State.String(), "cause_node", fmt.Sprint(p.Node))
	}
	e.Metric("phantomdb_sql_time_seconds_total", exposition.Counter, "Time of the statements of the node's clients, by their state and by the node that caused it.", samples...)
}

// readResources returns the node's row of phantom_stat_nodes.
func (n *server) readResources(context.Context) query.NodeResources {
	user, system, _ := measure.CPU()
	busy, _, machineCPUs := machineload.Read().Times()
	runtimeValues := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/cpu/classes/gc/total:cpu-seconds"}, {Name: "/cpu/classes/gc/mark/idle:cpu-seconds"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"},
	}
	metrics.Read(runtimeValues)
	r := query.NodeResources{
		Address: n.sqlAddress, Machine: machineload.Identity(), CPUs: machineload.UsableCPUs(), CPUTime: user + system,
		MachineCPUs: float64(machineCPUs), MachineCPUTime: busy, GCCycles: int64(runtimeValues[0].Value.Uint64()),
		GCTime:    time.Duration((runtimeValues[1].Value.Float64() - runtimeValues[2].Value.Float64()) * float64(time.Second)),
		HeapBytes: int64(runtimeValues[3].Value.Uint64()),
	}
	if limit := runtimeValues[4].Value.Uint64(); limit < math.MaxInt64 {
		r.HeapLimitBytes = int64(limit)
	}
	health := n.node.Cluster().Health()
	r.Problems = strings.Join(health.Problems, "; ")
	return r
}
