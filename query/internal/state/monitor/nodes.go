package monitor

import (
	"bytes"
	"context"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// NodeResources is what the process of a node has and uses. What is unknown is zero.
type NodeResources struct {
	Address string // for SQL clients
	// Machine is the same for all processes that share their CPUs.
	Machine string
	// CPUs are those that the process may use, by its affinity and its quota. CPUTime is what it has used since its start.
	CPUs    float64
	CPUTime time.Duration
	// MachineCPUs are the CPUs on which the process can run, and MachineCPUTime is how long any process has kept them busy.
	MachineCPUs    float64
	MachineCPUTime time.Duration
	// GCCycles and GCTime are those of Go's garbage collector. It lets the live heap grow towards HeapLimitBytes.
	GCCycles                  int64
	GCTime                    time.Duration
	HeapBytes, HeapLimitBytes int64
	// Problems is what the status page says against the health of the cluster.
	Problems string
}

// A nodeReading is a row of phantom_stat_nodes.
type nodeReading struct {
	NodeResources
	Node   uint64
	Uptime time.Duration
}

// A profileReply has a CPU profile, or why there is none.
type profileReply struct {
	Profile []byte
	Refusal string
}

const (
	resourcesTopic runner.Topic[struct{}, nodeReading]       = "resources"
	profileTopic   runner.Topic[time.Duration, profileReply] = "cpu profile"
	// resourcesPatience is how long a node has for its row, and for a profile after the end of that.
	resourcesPatience = 5 * time.Second
	maxProfileLength  = time.Minute
)

// Nodes reads the resources and the CPU profiles of the cluster's nodes.
type Nodes struct {
	runner  *runner.Runner
	started time.Time
	read    atomic.Value // a func(context.Context) NodeResources, or nil
}

// NewNodes makes a node answer the others.
func NewNodes(r *runner.Runner) *Nodes {
	n := &Nodes{runner: r, started: time.Now()}
	resourcesTopic.Handle(r, func(ctx context.Context, _ struct{}) (nodeReading, error) { return n.reading(ctx), nil })
	profileTopic.Handle(r, profileCPU)
	return n
}

// Report makes read answer for this node.
func (n *Nodes) Report(read func(context.Context) NodeResources) { n.read.Store(read) }

func (n *Nodes) reading(ctx context.Context) nodeReading {
	r := nodeReading{Node: uint64(n.runner.Node.ID())}
	if read, ok := n.read.Load().(func(context.Context) NodeResources); ok {
		r.NodeResources = read(ctx)
	} else {
		r.CPUs = float64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0)))
		r.CPUTime, _ = account.ProcessCPU()
	}
	r.Uptime = time.Since(n.started)
	return r
}

// Rows returns the rows of phantom_stat_nodes for all live nodes. After an error some nodes are missing.
func (n *Nodes) Rows(ctx context.Context) (_ [][]value.Value, err error) {
	readings, err := askAll(ctx, n.runner, resourcesTopic, resourcesPatience)
	if len(readings) == 0 {
		readings = []nodeReading{n.reading(ctx)}
	}
	list := make([]map[string]any, len(readings))
	for i, r := range readings {
		list[i] = map[string]any{
			"node": int64(r.Node), "address": r.Address, "machine": r.Machine, "uptime": milliseconds(r.Uptime), "cpus": r.CPUs, "cpu_time": milliseconds(r.CPUTime),
			"machine_cpus": r.MachineCPUs, "machine_cpu_time": milliseconds(r.MachineCPUTime), "gc_cycles": r.GCCycles, "gc_cpu_time": milliseconds(r.GCTime),
			"heap_bytes": r.HeapBytes, "heap_limit_bytes": r.HeapLimitBytes, "problems": r.Problems,
		}
	}
	return system.RowsOf("phantom_stat_nodes", list), err
}

// CPUProfile implements phantom_cpu_profile: it profiles a node for some seconds, and returns the result in pprof's format.
func (n *Nodes) CPUProfile(ctx context.Context, v Viewer, node int64, seconds float64) (value.Value, error) {
	r, id := n.runner, txn.NodeID(node)
	view, _ := r.Node.View()
	switch {
	case !v.isMemberOf(monitorRole):
		return value.Value{}, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function %s", function.CPUProfile).
			With("", "It needs the privileges of the role "+monitorRole+".")
	case !(seconds > 0 && seconds <= maxProfileLength.Seconds()): // also for NaN
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "a profile lasts more than 0 and at most %g seconds", maxProfileLength.Seconds())
	case !slices.Contains(r.LiveNodes(view), id):
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "node %d is not a live node of the cluster", node)
	}
	length := time.Duration(seconds * float64(time.Second))
	replies, _, err := profileTopic.Ask(ctx, r, []txn.NodeID{id}, length+resourcesPatience, length)
	switch {
	case err != nil:
		return value.Value{}, err
	case len(replies) == 0:
		return value.Value{}, sqlstate.New(sqlstate.NotInPrerequisiteState, "node %d has not answered", node)
	case replies[0].Refusal != "":
		return value.Value{}, sqlstate.New(sqlstate.ObjectInUse, "node %d cannot be profiled: %s", node, replies[0].Refusal)
	}
	return value.NewBytes(string(replies[0].Profile)), nil
}

// profileCPU profiles this process. Go allows one profile at a time.
func profileCPU(ctx context.Context, length time.Duration) (profileReply, error) {
	var b bytes.Buffer
	if err := pprof.StartCPUProfile(&b); err != nil {
		return profileReply{Refusal: err.Error()}, nil //nolint:nilerr // an error would make the caller ask again
	}
	err := runner.Sleep(ctx, min(length, maxProfileLength))
	pprof.StopCPUProfile()
	return profileReply{Profile: b.Bytes()}, err
}
