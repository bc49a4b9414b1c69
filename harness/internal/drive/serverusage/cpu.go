package serverusage

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
)

// cpuReadTimeout bounds the reading of all nodes' CPU times.
const cpuReadTimeout = 2 * time.Second

// A cpuReading has the CPU time that each node has used since its start, in seconds. It is empty if a node has not
// answered.
type cpuReading struct {
	at      time.Time
	seconds []float64
}

// readCPU reads the CPU times of the nodes whose metrics addresses are known.
func readCPU(ctx context.Context, nodes []Node) cpuReading {
	r := cpuReading{at: time.Now()}
	for _, metrics := range ReadAll(ctx, nodes, cpuReadTimeout) {
		r.seconds = append(r.seconds, metrics[UserMetric]+metrics[SystemMetric])
	}
	if slices.Contains(r.seconds, 0) {
		return cpuReading{}
	}
	return r
}

// FollowCPU reads the nodes' CPU times now and between the phases. finish takes the last reading, and returns all: phase
// i is between readings i and i+1.
func FollowCPU(ctx context.Context, nodes []Node, phases []schedule.Phase) (finish func() []cpuReading) {
	readings := append(make([]cpuReading, 0, len(phases)+1), readCPU(ctx, nodes))
	running, stop := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() {
		next := time.Now()
		for _, ph := range phases[:len(phases)-1] {
			next = next.Add(ph.Length)
			pace.Sleep(running, time.Until(next))
			readings = append(readings, readCPU(running, nodes))
		}
	})
	return func() []cpuReading {
		stop()
		following.Wait()
		return append(readings, readCPU(ctx, nodes))
	}
}

// A CPU is the number of CPUs that the nodes kept busy. With a machine for each node, the busiest one limits the throughput. So its
// CPU time per transaction gives a cluster's capacity, even if it was measured on one machine.
type CPU struct {
	Nodes        int // 0 if it is unknown
	All, Busiest float64
}

// PerTransaction returns the CPU time per successful transaction of a result, in ns. ok is false if it is unknown.
func (cpu CPU) PerTransaction(x *loadtest.Result) (all, busiest float64, ok bool) {
	return cpu.All * 1e9 / x.Rate(), cpu.Busiest * 1e9 / x.Rate(), cpu.Nodes > 0 && x.Done() > 0 && x.InvalidReason() == ""
}

// CPUBetween returns the use of CPUs between two readings. It is unknown if a node has restarted.
func CPUBetween(from, to cpuReading) (cpu CPU) {
	if len(from.seconds) == 0 || len(from.seconds) != len(to.seconds) || !to.at.After(from.at) {
		return CPU{}
	}
	for i := range to.seconds {
		used := (to.seconds[i] - from.seconds[i]) / to.at.Sub(from.at).Seconds()
		if used < 0 {
			return CPU{}
		}
		cpu = CPU{cpu.Nodes + 1, cpu.All + used, max(cpu.Busiest, used)}
	}
	return cpu
}
