package validate

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/results"
)

// The stages of a request.
const (
	WireStage       = "wire"
	TransportStage  = "transport"
	SyncStage       = "sync"
	PlannerStage    = "planner"
	ExecutionStage  = "execution"
	CommitStage     = "commit"
	ReadCommitStage = "read-commit"
)

// A stage is a part of the path of some benchmarks' operations.
type stage struct {
	name, title, remedy string
	// passes has how often an operation of a benchmark goes through it, roughly.
	passes map[string]float64
}

var stages = []stage{
	{WireStage, "the wire protocol, from a client to its node and back", "Move the clients closer to the nodes, or look for a delay in pgwire.",
		map[string]float64{ProcessTransactions: 4, ProcessQueries: 1}},
	{TransportStage, "the TCP transport, from one node to another and back", "Move the nodes closer together, or look for a delay in the transport.",
		map[string]float64{ProcessClusterOps: 1, ProcessCommands: 1, ProcessTransactions: 4, ProcessQueries: 1}},
	{SyncStage, "the sync of the log", "Use a disk with faster syncs.",
		map[string]float64{ProcessClusterOps: 0.1, ProcessCommands: 1, ProcessTransactions: 1}},
	{PlannerStage, "the planner", "Look for a delay in the planner, and prepare statements.", map[string]float64{ProcessQueries: 0.1}},
	{ExecutionStage, "the execution of a read by key", "Profile a node at /debug/pprof.", map[string]float64{ProcessTransactions: 2, ProcessQueries: 1}},
	{ReadCommitStage, "the commit of a statement that only reads", "Look for a delay in the commit.", map[string]float64{ProcessQueries: 1}},
	{CommitStage, "the commit, apart from its round trips and syncs", "Look for a delay in the commit.", map[string]float64{ProcessTransactions: 1}},
}

const (
	// slowStageShare is the share of an operation's allowed time from which one stage is the cause, even if CPUs are busy.
	slowStageShare = 0.3
	// skewedNode is the load of the busiest node, over the mean, from which it is the cause. Twice the share of two others is 1.5.
	skewedNode = 1.3
	// headroomCPU is the utilization that advice on CPUs aims at.
	headroomCPU = 0.8
)

// diagnoseProcesses explains a row that was measured on processes.
func (v *validation) diagnoseProcesses(x *row, set *results.Set) diagnosis {
	rows := set.Rows()
	r := busiestRow(rows, x)
	if r == nil {
		return diagnosis{}
	}
	var d diagnosis
	clients, rate := float64(v.processPlan().Clients), r.Median("ops/s")
	wanted := wantedRate(x, clients)
	factor := max(wanted/rate, 1)
	advise := func(isFault bool, advice recommendation, cause string) diagnosis {
		if d.cause, d.isFault = cause, isFault; x.Verdict != baseline.Pass {
			advice.Evidence = []string{x.Quantity + " " + x.valueText() + ", baseline " + x.limitText()}
			d.recommendations = []recommendation{advice}
		}
		return d
	}
	s, own := slowestStage(rows, x.benchmark.name)
	stageCause := fmt.Sprintf("The slowest stage is %s: it takes %s without any load.", s.title, cli.HumanTime(own))
	if added := v.options.layout.Latency; s.name == TransportStage && added > 0 {
		stageCause += fmt.Sprintf(" --latency adds %v of that.", added)
	}
	switch busy, cpus := r.Median("cpu-busy"), r.Median("cpu-ns/op")*rate/1e9; {
	case r.Median(ThrottledUnit) >= machineload.Busy:
		return advise(true, quotaAdvice(r.Median(QuotaUnit), factor), quotaCause(r.Median(QuotaUnit), r.Median(ThrottledUnit)))
	case wanted > 0 && own*s.passes[x.benchmark.name] >= slowStageShare*1e9*clients/wanted:
		return advise(true, recommendation{Action: s.remedy}, stageCause)
	case x.Unit == "load-cv" || r.Median("load-max") >= skewedNode && x.benchmark.name != ProcessClusterOps: // one node leads those
		return advise(x.benchmark.role != study, recommendation{Action: "Look for a node that leads more shards or has more clients than the others: use more shards, and a longer --duration."},
			fmt.Sprintf("The busiest node has %.2g times the mean load, in %s.", r.Median("load-max"), r.Name))
	case x.benchmark.role == study:
		return advise(false, recommendation{Action: "Keep a transaction in one shard, and run it on the node that leads that shard."}, scalingCause(rows))
	case busy >= saturated:
		needed := math.Ceil(cpus * factor / headroomCPU)
		action := fmt.Sprintf("Give the nodes %s in all, apart from those of the clients.", textfmt.Plural(int(needed), "CPU"))
		return advise(false, recommendation{Action: action, resource: "CPUs", amount: needed},
			fmt.Sprintf("The CPUs of the busiest host were %s busy. An operation takes %s of CPU time on the nodes, which used %.2g CPUs.",
				percent(min(busy, 1)), cli.HumanTime(r.Median("cpu-ns/op")), cpus))
	}
	return advise(false, recommendation{Action: s.remedy}, "No CPU is saturated. "+stageCause)
}

// busiestRow returns the results behind a row: for the scaling those of the judged size, or else of the largest.
func busiestRow(rows []*results.Row, x *row) (found *results.Row) {
	for _, r := range rows {
		if r.Package == ProcessPackage && r.Samples[0].Base == x.benchmark.name && (found == nil || found.Name != x.Benchmark) {
			found = r
		}
	}
	return found
}

// wantedRate returns the throughput of a closed loop that meets a row's limit, and 0 for the scaling.
func wantedRate(x *row, clients float64) float64 {
	switch limit := x.finding.Entry.Limit.Value; {
	case x.benchmark.role == study:
		return 0
	case x.Unit == "ops/s":
		return limit
	default:
		return 1e9 * clients / limit
	}
}

// slowestStage returns the stage in which an operation of a benchmark spends most time, and the time of one pass in ns.
func slowestStage(rows []*results.Row, function string) (stage, float64) {
	took := map[string]float64{}
	for _, r := range rows {
		if name, ok := r.Samples[0].Key("stage"); ok && r.Samples[0].Base == processStage {
			took[name] = r.Median("p50-ns")
		}
	}
	s := slices.MaxFunc(stages, func(a, b stage) int {
		return cmp.Compare(took[a.name]*a.passes[function], took[b.name]*b.passes[function])
	})
	return s, took[s.name]
}

func quotaCause(cpus, throttled float64) string {
	return fmt.Sprintf("A CPU quota of %.2g CPUs stopped the processes in %s of its periods.", cpus, percent(throttled))
}

// quotaAdvice names the quota for a throughput that is higher by a factor.
func quotaAdvice(cpus, factor float64) recommendation {
	needed := math.Ceil(2*cpus*factor/headroomCPU) / 2
	return recommendation{Action: fmt.Sprintf("Raise the CPU quota to %g CPUs, or remove it.", needed), resource: "quota", amount: needed}
}
