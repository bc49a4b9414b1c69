// Package advice is part of phantom report: it finds the bottlenecks of benchmarks, and suggests
// experiments that verify them.
//
// A Rule detects one kind of bottleneck. The largest part of a case's account names its waits; the other rules count events. An advice has the
// measurements that show the bottleneck, those that contradict it, the possible gain, and a command that repeats the benchmark with something
// changed. A gain that saves no CPU time is bounded by the CPUs that are left. An Advice has numbers, because the report's JSON and
// --verify-advice need them. People read it as a finding.Finding.
//
// Guide answers three questions: why is the latency high, why is the throughput low, and why does it not scale. It
// names the benchmark to look at, and the charts and profiles that help.
//
// # Concurrency
//
// The functions have no shared state.
package advice
