package validate

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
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

// buildsLate reports whether the rows on processes come before the build of the suites. In a longer mode the user would learn too late
// that the suites do not build, or refuse a variable.
func (v *validation) buildsLate() bool { return v.options.mode == benchmode.Quick }

// beginsOnProcesses reports whether the processes come before the suites. With the further rows of a mode they take much longer.
func (v *validation) beginsOnProcesses() bool { return len(modeCriteria[v.options.mode]) == 0 }

// Guesses for a build cache that has the packages of phantom.
var (
	suitesBuild = task{phase: buildingSuites, work: 20 * time.Second, isRough: true}
	partOfBuild = task{phase: buildingSuites, work: 4 * time.Second, isRough: true} // before or after the study
)

// phases returns the phases that write results, in the order that brings verdicts earliest.
func (v *validation) phases() []phase {
	var suites, processes []phase
	if v.options.runsSuites() {
		steps := v.schedule()
		if v.buildsLate() {
			study := slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return s.benchmark != scaling })
			steps = slices.DeleteFunc(steps, func(s step) bool { return s.benchmark == scaling })
			tasks := slices.Concat([]task{partOfBuild}, tasksOf(study), []task{partOfBuild})
			suites = []phase{{tasks, func(ctx context.Context, text *resultsText) error { return v.buildDuringStudy(ctx, text, study) }}}
		}
		suites = append(suites, phase{tasksOf(steps), func(ctx context.Context, text *resultsText) error { return v.runSteps(ctx, text, steps) }})
	}
	if v.processes != nil {
		processes = []phase{{v.processTasks(), v.measureOnProcesses}}
	}
	if !v.beginsOnProcesses() {
		return slices.Concat(suites, processes)
	}
	return slices.Concat(processes, suites)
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
	if v.options.runsSuites() && !v.buildsLate() {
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
	ScalingPart  Part = processScaling
	ScaleOutPart Part = ProcessScaleOut
)

// phase returns the name of the part in the progress line.
//
//go:noinline
func (p Part) phase() string {
	return map[Part]string{
		ClusterPart: "on processes", ScalingPart: "scaling", ScaleOutPart: "scale-out",
		ProcessSize: "data beyond memory", ProcessAge: "aged data", ProcessIdle: "idle nodes",
	}[p]
}

// follows reports whether the rows of a benchmark on processes are final when the part begins.
func (p Part) follows(b benchmark) bool {
	if p == ScaleOutPart {
		return !b.isOfScaleOut()
	}
	if p == ScalingPart { // its samples can show that the machine was busy, which excuses a drift
		return b.role != study && b != soak && !b.isOfStorage()
	}
	return slices.Index(StorageBenchmarks, b.function()) < slices.Index(StorageBenchmarks, string(p))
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
		length := sql + vertical
		if p.Includes(ProcessOverload) {
			length += overloadLength
		}
		if p.OnlySQL {
			add(ClusterPart, length, fill+12*time.Second)
			break
		}
		add(ClusterPart, length+2*(samples*p.Length+p.AccountLength()), fill+18*time.Second)
		add(ScalingPart, 3*samples*p.Length/2+5*p.ProbeLength(), 5*fill+20*time.Second) // three sizes
	}
	if length, work := p.ScaleOut.length(); length > 0 {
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
