package trendverdict

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

var metricNames = map[string]string{
	"ops/s": "throughput", "ns/op": "time per op", "avg-ns": "mean latency", "max-ns": "max latency", "MB/s": "data rate",
	"p50-ns": "p50 latency", "p90-ns": "p90 latency", "p99-ns": "p99 latency", "p99-all-ns": "p99 latency with failures",
	"cpu-ns/op": "CPU time per op", "busiest-cpu-ns/op": "busiest node's CPU time per op", "virtual-ns/op": "latency in virtual time",
	"allocs/op": "allocations per op", "mallocs/op": "allocations per op", "B/op": "allocated bytes per op", "rss-B": "resident memory",
	"msgs/op": "messages per op", "calls/op": "RPCs per op", "commands/op": "applied commands per op", "frames/op": "network frames per op",
	"wire-B/op": "network bytes per op", "disk-B/op": "disk bytes per op", "fsyncs/op": "fsyncs per op", "errors/op": "errors per op",
	"load-cv": "variance of load", "load-max": "busiest node's load over the mean", "efficiency": "scaling efficiency", "elections": "leader changes",
	"mean-efficiency": "scaling efficiency of all nodes", "leader-changes": "leader changes",
	"cpu-busy": "CPU utilization", "disk-busy": "disk utilization", "capacity-ops/s": "capacity", "peak-ops/s": "peak throughput",
	"peak-share": "goodput under overload", "recover-ns": "recovery time", "excess-recover-ns": "recovery time beyond the backlog",
	"cost-ratio": "CPU time relative to small or fresh data", "memory-share": "resident memory over its limit", "read-B": "bytes read",
}

// Metric returns what a unit measures, in words. It returns an unknown unit as it is.
func Metric(unit string) string {
	if name, ok := metricNames[strings.TrimPrefix(unit, "exact-")]; ok {
		return name
	}
	if base, ok := strings.CutSuffix(unit, "-vs-base"); ok {
		return Metric(strings.ReplaceAll(base, "_", "/")) + " relative to the base"
	}
	return unit
}

// leadRank orders changes by how well they stand for a finding. Tails move most, and are the noisiest. validate's short probes only repeat
// its cases with a baseline.
func leadRank(c *history.Change) int {
	switch {
	case c.Package == benchtext.ProcessPackage && (strings.HasPrefix(c.Benchmark, "ProcessVertical/") || strings.HasPrefix(c.Benchmark, "ProcessStage/")):
		return 3
	case slices.Contains([]string{"ops/s", "ns/op", "avg-ns", "efficiency", "peak-share"}, c.Unit):
		return 0
	case strings.HasPrefix(c.Unit, "p9") || c.Unit == "max-ns":
		return 2
	}
	return 1
}

var calibrationNames = strings.NewReplacer("computing", "a fixed computation", "syncing", "a fixed fsync", "other benchmarks", "the other benchmarks")

// Normalization explains the field By of a series. It returns "" for values that are as measured.
func Normalization(by string) string {
	if by == "" {
		return ""
	}
	return "normalized for the machine's speed, as measured by " + calibrationNames.Replace(by) + " in each run"
}

// Effect formats the relative size of a change, which a level of 0 does not have.
func Effect(c *history.Change) string {
	if c.Before == 0 {
		return "from 0"
	}
	return textfmt.SignedDigits(100*c.Effect, 3) + " %"
}

// Effects lists the metrics of some changes with their effects.
func Effects(changes []history.Change) string {
	var parts []string
	for i := range changes {
		parts = append(parts, Metric(changes[i].Unit)+" "+Effect(&changes[i]))
	}
	return strings.Join(parts, ", ")
}
