package validate

import (
	"context"
	"runtime"
	"time"
)

// The phases of the progress line, apart from the suites and the parts on processes.
const (
	preparing      = "preparing"
	buildingSuites = "building the suites"
	buildingNodes  = "building the nodes"
	judging        = "judging"
)

// A phase is a part of a validation. Phases never overlap, because a build would disturb a measurement in real time.
type phase struct {
	tasks []task
	run   func(context.Context, *resultsText) error
}

// suitesBuild is a guess for a build cache that has the packages of phantom.
var suitesBuild = task{phase: buildingSuites, work: 20 * time.Second, isRough: true}

// phases returns the phases that write results.
func (v *validation) phases() (all []phase) {
	if v.options.runsSuites() {
		steps := v.schedule()
		all = []phase{{tasksOf(steps), func(ctx context.Context, text *resultsText) error { return v.runSteps(ctx, text, steps) }}}
	}
	if v.processes != nil {
		all = append(all, phase{v.processTasks(), v.measureOnProcesses})
	}
	return all
}

func tasksOf(steps []step) (tasks []task) {
	for _, s := range steps {
		tasks = append(tasks, s.task)
	}
	return tasks
}

// tasks returns those of the whole validation.
func (v *validation) tasks() []task {
	tasks := []task{{phase: preparing, work: time.Second, isRough: true}}
	if v.options.runsSuites() {
		tasks = append(tasks, suitesBuild)
	}
	for _, p := range v.phases() {
		tasks = append(tasks, p.tasks...)
	}
	return append(tasks, task{phase: judging, work: time.Second, isRough: true})
}

// A Part is a part of the measurements on processes. No later part changes its results.
type Part string

// The parts before the storage benchmarks. Each of those is a part too, with the name of its function.
const (
	ClusterPart  Part = "ProcessCluster" // all cases on the cluster that the parameters describe
	ScaleOutPart Part = ProcessScaleOut
)

// phase returns the name of the part in the progress line.
//
//go:noinline
func (p Part) phase() string {
	return map[Part]string{
		ClusterPart: "on processes", ScaleOutPart: "scaling",
		ProcessSize: "data beyond memory", ProcessAge: "aged data", ProcessIdle: "idle nodes",
	}[p]
}

// processTasks guesses the time of each part on processes. Package processes has the exact lengths.
func (v *validation) processTasks() (tasks []task) {
	p := v.processPlan()
	add := func(part Part, length, work time.Duration) {
		tasks = append(tasks, task{part.phase(), length, work, true})
	}
	if v.options.revision != "" { // the build cache may lack the packages of its checkout
		tasks = append(tasks, task{phase: buildingNodes, work: time.Minute, isRough: true})
	} else if v.options.runsSuites() {
		tasks = append(tasks, task{phase: buildingNodes, work: time.Second, isRough: true})
	}
	const overloadLength = 110 * time.Second
	samples, fill := time.Duration(p.Samples), time.Duration(p.DataBytes/1e6)*500*time.Millisecond
	// Transactions and two mixes of queries, unless a count ends their samples.
	sql := p.Soak
	for _, count := range []int{p.Transactions, p.Queries, p.Queries} {
		if count > 0 {
			fill += samples * time.Duration(count) * operationWork
		} else if p.Soak == 0 {
			sql += samples * p.Length
		}
	}
	sql += 3 * p.AccountLength()
	// Two mixes with all CPUs and with half, and a warm-up each. Half the memory is rarely a limit.
	vertical := time.Duration(4*min(p.Samples, 6)+2) * p.ProbeLength()
	switch {
	case len(p.Deployed) == 1:
		add(ClusterPart, sql, fill+2*time.Second)
	case len(p.Deployed) > 1:
		add(ClusterPart, sql+min(30*time.Second, 10*p.Length), fill+2*time.Second)
	case len(p.Only) > 0 && !p.OnlySQL && p.Includes(ProcessOverload):
		add(ClusterPart, overloadLength, 3*time.Second)
	case p.Includes(ProcessSoak) && len(p.Only) > 0:
		add(ClusterPart, sql, fill+15*time.Second)
	case len(p.Only) == 0 || p.OnlySQL:
		length := sql
		if p.HasVertical() {
			length += vertical
		}
		if p.Includes(ProcessOverload) {
			length += overloadLength
		}
		if p.OnlySQL {
			add(ClusterPart, length, fill+12*time.Second)
			break
		}
		add(ClusterPart, length+2*(samples*p.Length+p.AccountLength()), fill+18*time.Second)
	}
	if length, work := p.ScaleOut.length(runtime.GOMAXPROCS(0)); length > 0 {
		add(ScaleOutPart, length, work)
	}
	for _, x := range []struct {
		function     string
		length, work time.Duration
	}{{ProcessSize, 0, 4 * time.Minute}, {ProcessAge, 2 * max(p.Soak/12, 5*time.Minute), time.Minute}, {ProcessIdle, 12 * time.Minute, 2 * time.Minute}} {
		if len(p.Deployed) == 0 && p.Includes(x.function) {
			add(Part(x.function), x.length, x.work)
		}
	}
	return tasks
}
