package validate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// MeasureProcesses measures a running cluster, or starts clusters of phantom serve processes. It prints the facts of hosts to c.Err.
// An error means that nothing could be started, or that ctx has ended.
type MeasureProcesses func(ctx context.Context, c *cli.Console, plan *ProcessPlan) (*ProcessResults, error)

// A ProcessPlan says what to measure on processes.
type ProcessPlan struct {
	// Deployed has the SQL addresses of a running cluster. Without them, nodes are started by Layout.
	Deployed   []string
	Layout     agent.Layout
	Generators agent.Specs
	// Program is that of the nodes, "" for this binary.
	Program string
	Mode    benchmode.Mode
	// Only has the benchmarks of --only. If there are any, no other runs.
	Only []string
	// OnlySQL omits all cases but transactions and queries.
	OnlySQL          bool
	Clients, Samples int
	// Length is that of a sample, unless Transactions or Queries count its operations.
	Length                time.Duration
	Transactions, Queries int
	DataBytes             int
	// Soak is the length of the whole SQL load, if that is to be searched for leaks and drift.
	Soak     time.Duration
	ScaleOut ScaleOutPlan
	// Begin is called when a part starts, with the results of the earlier parts. Progress says what the part does now.
	Begin    func(next Part, earlier ProcessResults)
	Progress func(step string)
	// IsNearLimit reports whether more samples of a case may change a verdict. text has the results so far.
	IsNearLimit func(name, text string) bool
}

// ProcessResults are the measurements of a plan.
type ProcessResults struct {
	Text string // benchmark text
	// Accounts has where the time of each case went, by its function.
	Accounts map[string]Explained
	// Timeline has the resources of the hosts, the throughput and the faults, on one time axis.
	Timeline []report.Panel
	// Hosts has the facts of each.
	Hosts []report.Fact
	// Growth says for each unit of a soak where its value comes from.
	Growth map[string]string
	// Errors describes, by case, those of the first sample in which more than a few operations failed.
	Errors map[string]string
	// Failure is the error or the wrong result that has ended the measurements.
	Failure error
	// StorageFailures has the error that has ended a storage benchmark, by its function. They only run without a Failure.
	StorageFailures map[string]error
	// ScaleOutFailure is the error that has ended the scaling, and LeftOut says why its larger sizes do not fit the machines.
	ScaleOutFailure error
	LeftOut         string
	// Evidence has the measurements behind the values of each case of storage, by its name, and of the overload, by unit.
	Evidence map[string]string
	// NotDurable says why the syncs of a host cost nothing.
	NotDurable error
}

// ErrNotMeasured is wrapped by a failure that is not the database's fault, such as a lost generator.
var ErrNotMeasured = errors.New("not measured")

// ProcessPackage is the package of the results.
const ProcessPackage = benchtext.ProcessPackage

const processDir = "harness/cmd/phantom"

// The benchmarks on processes.
const (
	ProcessClusterOps   = benchtext.ProcessClusterOps
	ProcessCommands     = benchtext.ProcessCommands
	ProcessTransactions = benchtext.ProcessTransactions
	ProcessQueries      = "ProcessQueries"
	ProcessCrossShard   = "ProcessQueriesCrossShard"
	ProcessOverload     = benchtext.ProcessOverload
	ProcessSoak         = benchtext.ProcessSoak
	processVertical     = "ProcessVertical"
	processStage        = "ProcessStage"
)

// The units of a CPU quota: the share of its periods in which it stopped a host, and its size in CPUs.
const (
	ThrottledUnit = "cpu-throttled"
	QuotaUnit     = "cpu-quota"
)

// The units of an overload: the share of the peak that is completed during the spike, and the time until the latency is normal again,
// beyond the time that any server of that peak needs for the clients' backlog.
const (
	GoodputUnit        = "peak-share"
	ExcessRecoveryUnit = "excess-recover-ns"
)

// The units of a soak: the growth of the live heap, the goroutines, the open files, the CPU time per operation and the mean latency, and
// the resident memory over --memory.
const (
	HeapGrowthUnit      = "heap-growth"
	GoroutineGrowthUnit = "goroutine-growth"
	FileGrowthUnit      = "file-growth"
	CostGrowthUnit      = "cost-growth"
	WaitGrowthUnit      = "wait-growth"
	MemoryShareUnit     = "memory-share"
)

// The units of a node's resident memory, and of its --memory.
const (
	ResidentUnit    = "rss-B"
	MemoryLimitUnit = "memory-limit-B"
)

// ClientsUnit is the share of its CPUs that the busiest process with clients has used.
const ClientsUnit = "clients-busy"

// CaseName returns the name of a benchmark with the plan's parameters.
func (p *ProcessPlan) CaseName(function string) string {
	if len(p.Deployed) > 0 { // a cluster that has grown stays comparable
		return fmt.Sprintf("%s/clients=%d", function, p.Clients)
	}
	name := fmt.Sprintf("%s/nodes=%d/clients=%d", function, p.Layout.Size(), p.Clients)
	if p.Layout.Latency > 0 {
		name += "/rtt=" + strings.ReplaceAll(p.Layout.Latency.String(), "µ", "u")
	}
	return name
}

// ProbeLength returns the length of a measurement that no baseline judges.
func (p *ProcessPlan) ProbeLength() time.Duration {
	return min(max(p.Length/3, 250*time.Millisecond), 5*time.Second)
}

// AccountLength returns the length of the run that finds the account of a case. A second has enough samples of a CPU profile, and of
// PostgreSQL's wait events.
func (p *ProcessPlan) AccountLength() time.Duration {
	return min(max(6*p.Length, time.Second), 3*time.Second)
}

// The stages of a request. ProcessStage has the time of each on an idle cluster.
const (
	WireStage       = "wire"
	TransportStage  = "transport"
	SyncStage       = "sync"
	PlannerStage    = "planner"
	ExecutionStage  = "execution"
	CommitStage     = "commit"
	ReadCommitStage = "read-commit"
)

// StageName returns the name of the time that a stage of a request takes.
func StageName(stage string) string { return processStage + "/stage=" + stage }

func onProcesses(function string, r role) benchmark { return benchmark{processDir, function, r} }

func (b benchmark) isOnProcesses() bool { return b.dir == processDir }

// processCases has the benchmark on processes for each one that runs in one process.
var processCases = map[benchmark]benchmark{
	clusterOps: onProcesses(ProcessClusterOps, timed), commands: onProcesses(ProcessCommands, timed),
	transactions: onProcesses(ProcessTransactions, timed), queries: onProcesses(ProcessQueries, timed),
	crossShard: onProcesses(ProcessCrossShard, timed),
}

var overload, soak = onProcesses(ProcessOverload, timed), onProcesses(ProcessSoak, timed)

// modeCriteria are the further rows of a mode. They are not indicative: that mode is the one to which they apply.
var modeCriteria = map[benchmode.Mode][]criterion{
	benchmode.Stress: append([]criterion{
		{"overload", "share of the peak", "overload-goodput", overload},
		{"overload", "recovery beyond the backlog", "overload-recovery", overload},
	}, sizeCriteria...),
	benchmode.LongRunning: append([]criterion{
		{"leak", "live heap", "leak-heap", soak},
		{"leak", "goroutines", "leak-goroutines", soak},
		{"leak", "open files", "leak-files", soak},
		{"leak", "resident memory", "leak-resident", soak},
		{"drift", "CPU time per operation", "drift-cpu", soak},
		{"drift", "mean latency", "drift-latency", soak},
	}, ageAndIdleCriteria...),
}

func (b benchmark) isOfOneMode() bool { return b == overload || b == soak || b.isOfStorage() }

// endToEndNodes is the number of local processes that a validation without hosts adds.
const endToEndNodes = 3

func loadProcessBaselines() (map[string]*baseline.Entry, error) {
	list, err := benchio.ProcessBaselines()
	return byName(list), err
}

// processPlan returns the plan for the options.
func (v *validation) processPlan() *ProcessPlan {
	o, mode := v.options, v.options.plan()
	p := &ProcessPlan{
		Layout: o.layout, Generators: o.generators, Mode: o.mode, Clients: cmp.Or(o.clients, 20), Samples: mode.samples,
		Length: mode.duration / time.Duration(mode.samples), Transactions: o.transactions, Queries: o.queries,
		Deployed: o.addresses, DataBytes: cmp.Or(o.dataBytes, 1e6), Soak: mode.soak, Only: o.only, ScaleOut: o.scaleOutPlan(),
	}
	if p.Soak > 0 { // a count would end the load early
		p.Transactions, p.Queries = 0, 0
	}
	if o.mode == benchmode.Stress {
		p.Clients, p.DataBytes = cmp.Or(o.clients, 256), cmp.Or(o.dataBytes, 64e6)
	}
	if o.mode == benchmode.Standard && o.duration == 0 && (!o.isHosted() || o.selectsEndToEnd()) {
		p.Samples, p.Length = tightFactor*mode.samples, shortDuration/time.Duration(mode.samples)
	}
	if o.isHosted() {
		p.Layout.Nodes, p.OnlySQL = o.nodes, o.selectsEndToEnd()
	} else if o.runsSuites() {
		p.Layout.Nodes, p.OnlySQL = endToEndNodes, true
	}
	return p
}

// nameProcessCases notes the names of the cases on processes.
func (v *validation) nameProcessCases() {
	for _, b := range processCases {
		v.names[b] = v.processPlan().CaseName(b.name)
	}
	for _, c := range modeCriteria[v.options.mode] {
		v.names[c.local] = c.local.name
		if !c.local.isOfStorage() {
			v.names[c.local] = v.processPlan().CaseName(c.local.name)
		}
	}
}

// measureOnProcesses measures the cases on processes. It records a failure.
func (v *validation) measureOnProcesses(ctx context.Context, text *resultsText) (err error) {
	plan := v.processPlan()
	plan.Progress, plan.IsNearLimit = v.progress.describe, v.isNearLimit
	plan.Begin = func(next Part, earlier ProcessResults) {
		v.onProcesses, text.processes = earlier, earlier.Text
		v.progress.begin(next.phase(), "")
	}
	var r *ProcessResults
	if plan.Program, err = v.buildNodes(ctx); err == nil {
		r, err = v.processes(ctx, &cli.Console{Out: io.Discard, Err: &cli.LineWriter{Line: v.display.Remark}}, plan)
	}
	if err != nil && (!v.options.runsSuites() || ctx.Err() != nil) {
		return err
	} else if err != nil { // the other rows can be measured
		r = &ProcessResults{Failure: fmt.Errorf("%w: %w", ErrNotMeasured, err)}
	}
	v.onProcesses, text.processes = *r, r.Text
	v.recordFailure(processFailure, r.Failure)
	for _, function := range StorageBenchmarks {
		v.recordFailure(function, r.StorageFailures[function])
	}
	v.recordFailure(ProcessScaleOut, r.ScaleOutFailure)
	if v.options.isDeployed() {
		text.processes = markBusy(r.Text, v.othersBefore)
	}
	return nil
}

// recordFailure records an error if it is the database's fault.
func (v *validation) recordFailure(name string, err error) {
	if err != nil && !errors.Is(err, ErrNotMeasured) {
		v.failures = append(v.failures, failure{name, publish.Message(err.Error())})
		v.display.Remark("failed: " + name)
	}
}

// amendOnProcesses withdraws a verdict that the circumstances of its measurement do not support.
func (v *validation) amendOnProcesses(f *baseline.Outcome, b benchmark, set *results.Set) {
	r, clients := &v.onProcesses, 0.0
	for _, x := range set.Rows() {
		if x.Package == ProcessPackage && x.Samples[0].Base == b.name && x.Median(ClientsUnit) > clients {
			clients = x.Median(ClientsUnit)
		}
	}
	switch isCutShort := r.Failure != nil; {
	case b.isOfStorage():
		v.amendStorage(f, b)
	case b == scaleOut:
		v.amendScaleOut(f, set)
	case isCutShort && errors.Is(r.Failure, ErrNotMeasured):
		f.Verdict, f.Note = verdict.Missing, r.Failure.Error()
	case isCutShort && f.Verdict != verdict.Miss: // the samples before the failure are a biased selection
		f.Verdict, f.Note = verdict.Missing, "its benchmark failed"
	case b == soak && f.Verdict == verdict.Missing && r.Growth != nil:
		f.Verdict, f.Note = verdict.NotApplicable, "the nodes do not report it"
	case f.Verdict == verdict.Miss && slices.Contains([]string{CostGrowthUnit, WaitGrowthUnit}, f.Entry.Unit) && wasBusy(set):
		f.Verdict, f.Note = verdict.BusyMachine, "other programs took CPU time in most samples: measure on an idle machine"
	case b == overload && f.Verdict == verdict.Miss && wasDisturbed(set, f.Row): // its peak is measured at another time than its spike
		f.Verdict, f.Note = verdict.BusyMachine, "other programs took CPU time during the spike: measure on an idle machine"
	case b == soak && f.Verdict == verdict.Miss && v.mayStillFill(f):
		f.Verdict, f.Note = verdict.WithinNoise, r.Growth[f.Entry.Unit]+"; old row versions and caches may still be filling: use a --duration of 15m or more"
	case b == soak && f.Verdict == verdict.Miss:
		f.Note = r.Growth[f.Entry.Unit]
	case f.Verdict == verdict.Pass && r.NotDurable != nil:
		f.Verdict, f.Note = verdict.Missing, v.notDurableNote()
	case f.Verdict != verdict.Pass && clients >= saturatedClients:
		remedy := "add --generators"
		if v.options.isDeployed() {
			remedy = "run validate on a larger machine"
		}
		f.Verdict, f.Note = verdict.Missing, fmt.Sprintf("the clients kept %s of their CPUs busy: %s", percent(min(clients, 1)), remedy)
	}
}

func (v *validation) notDurableNote() string {
	return strings.TrimPrefix(v.onProcesses.NotDurable.Error(), "harness: ") + ": name a directory on a disk"
}

// wasDisturbed reports whether other programs kept the machine busy in a sample of a case.
func wasDisturbed(set *results.Set, name string) bool {
	return slices.ContainsFunc(set.Rows(), func(r *results.Row) bool { return r.Name == name && len(r.Values(machineload.Unit)) > 0 })
}

// minSoak is the length whose first third covers the five minutes for which a node keeps old row versions.
const minSoak = 15 * time.Minute

// mayStillFill reports whether the old row versions can explain a growth: the run was short, and the growth is less than twice its limit.
func (v *validation) mayStillFill(f *baseline.Outcome) bool {
	return v.options.plan().soak < minSoak && f.Margin > -1 && slices.Contains([]string{HeapGrowthUnit, CostGrowthUnit, WaitGrowthUnit}, f.Entry.Unit)
}

// saturatedClients is the share of their CPUs from which the clients limit the throughput.
const saturatedClients = 0.8

// processFailure is the name of a failure on processes, whatever the case.
const processFailure = "the cluster of processes"

// addProcesses adds to a report what the text of the results on processes lacks: their command, their hosts, the timeline and
// the vertical scaling.
func (v *validation) addProcesses(m *report.Model, vertical verticalScaling) {
	r := &v.onProcesses
	for _, f := range m.Floors {
		for _, b := range f.Benchmarks {
			for i := range b.Cases {
				c := &b.Cases[i]
				if b.Package == ProcessPackage {
					c.Command = program.Line() + " validate " + v.options.commandLine()
				}
				m.Guide = append(vertical.pathTo(c), m.Guide...)
				if b.Name == ProcessTransactions && len(r.Timeline) > 0 {
					c.Evidence = &report.Evidence{Sample: "all cases on this cluster", Start: v.began, Seed: 1, Series: r.Timeline}
					m.Machines[c.Machine].Facts = append(m.Machines[c.Machine].Facts, r.Hosts...)
					m.Guide = slices.Insert(m.Guide, 0, timelinePath(c))
				}
			}
		}
	}
	if !v.options.runsSuites() {
		m.Evidence = ""
	}
}

// timelinePath leads from the top of the report to the charts of a case.
func timelinePath(c *report.Case) report.Path {
	p := report.Path{Question: "What did the hosts use, and when?", Case: c.ID, Name: c.Name}
	for i, panel := range c.Evidence.Series {
		p.Charts = append(p.Charts, report.Chart{Panel: i, Title: panel.Title})
	}
	return p
}
