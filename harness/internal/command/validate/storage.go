package validate

import (
	"cmp"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// The benchmarks of storage. They start their own nodes, and no parameter can make them too small to miss.
const (
	ProcessSize = benchtext.ProcessSize
	ProcessAge  = benchtext.ProcessAge
	ProcessIdle = benchtext.ProcessIdle
)

// StorageBenchmarks has them in their order.
var StorageBenchmarks = []string{ProcessSize, ProcessAge, ProcessIdle}

// The cases of the storage benchmarks. A case of ProcessAge is a workload followed by a quantity.
const (
	SizeCount   = ProcessSize + "/op=count"
	SizeGroup   = ProcessSize + "/op=group"
	SizeKey     = ProcessSize + "/op=key"
	SizeAnalyze = ProcessSize + "/op=analyze"
	SizeIndex   = ProcessSize + "/op=index"
	SizeAll     = ProcessSize + "/op=all"

	AgeQueue      = ProcessAge + "/workload=queue"
	AgeRetention  = ProcessAge + "/workload=retention"
	OfOldest      = "/of=oldest"
	OfTransaction = "/of=transaction"
	OfHeap        = "/of=heap"
	OfDisk        = "/of=disk"
	OfShards      = "/of=shards"

	IdleRestarted = ProcessIdle + "/with=restart"
	IdleOneRow    = ProcessIdle + "/with=update"
	IdleShards    = ProcessIdle + "/with=shards"
)

// The units of the storage benchmarks. Package measure describes them.
const (
	CostRatioUnit = "cost-ratio"
	SyncRatioUnit = "sync-ratio"
	ReadUnit      = "read-B"
	ReadShareUnit = "read-share"
	CoreShareUnit = "core-share"
	GrowthUnit    = "growth"
)

var sizeCriteria = []criterion{
	{"size, count(*)", "CPU time per row", "size-count-cpu", onProcesses(SizeCount, timed)},
	{"size, GROUP BY", "CPU time per row", "size-group-cpu", onProcesses(SizeGroup, timed)},
	{"size, read by key", "CPU time", "size-key-cpu", onProcesses(SizeKey, timed)},
	{"size, ANALYZE", "share of the table read", "size-analyze-read", onProcesses(SizeAnalyze, timed)},
	{"size, CREATE INDEX", "CPU time per row", "size-index-cpu", onProcesses(SizeIndex, timed)},
	{"size, CREATE INDEX", "share of the table read", "size-index-read", onProcesses(SizeIndex, timed)},
	{"size", "resident memory", "size-resident", onProcesses(SizeAll, timed)},
}

var ageAndIdleCriteria = []criterion{
	{"age, queue", "CPU time of the oldest job", "age-queue-oldest", onProcesses(AgeQueue+OfOldest, timed)},
	{"age, queue", "CPU time per transaction", "age-queue-cpu", onProcesses(AgeQueue+OfTransaction, timed)},
	{"age, retention", "CPU time of the oldest event", "age-retention-oldest", onProcesses(AgeRetention+OfOldest, timed)},
	{"age, retention", "CPU time per transaction", "age-retention-cpu", onProcesses(AgeRetention+OfTransaction, timed)},
	{"age, retention", "growth of the live heap", "age-heap", onProcesses(AgeRetention+OfHeap, timed)},
	{"age, retention", "growth of the directory", "age-disk", onProcesses(AgeRetention+OfDisk, timed)},
	{"age, retention", "growth of the shards", "age-shards", onProcesses(AgeRetention+OfShards, timed)},
	{"idle, restarted", "share of a core", "idle-cpu", onProcesses(IdleRestarted, timed)},
	{"idle, restarted", "read since then", "idle-read", onProcesses(IdleRestarted, timed)},
	{"idle, one row changes", "read in a minute", "idle-update-read", onProcesses(IdleOneRow, timed)},
	{"idle, many shards", "CPU time", "idle-shards-cpu", onProcesses(IdleShards, timed)},
	{"idle, many shards", "syncs", "idle-shards-syncs", onProcesses(IdleShards, timed)},
}

func (b benchmark) isOfStorage() bool { return slices.Contains(StorageBenchmarks, b.function()) }

// amendStorage adds the measurements to a miss, and withdraws any other verdict of a benchmark that did not reach its end.
func (v *validation) amendStorage(f *baseline.Outcome, b benchmark) {
	switch err := cmp.Or(v.onProcesses.StorageFailures[b.function()], v.onProcesses.Failure); {
	case f.Verdict == verdict.Miss:
		f.Note = v.onProcesses.Evidence[b.name]
	case errors.Is(err, ErrNotMeasured):
		f.Verdict, f.Note = verdict.Missing, err.Error()
	case err != nil:
		f.Verdict, f.Note = verdict.Missing, "its benchmark failed"
	}
}
