// Package regression decides whether a change made benchmarks slower.
//
// It compares two versions by paired runs: one run of each version directly after the other, in new processes, in
// random order and with the same seed. Disturbances of the machine affect both runs, so the ratio of a pair depends
// little on them. To run one version first and the other one later is unreliable: identical code has differed by 86 %
// that way, with p = 0.002.
//
// The address of a loop can change its speed by tens of percent, and any edit moves other functions. So each pair has its own
// random code layout of each side, which makes the layout noise instead of an effect. If there are more pairs than layouts,
// the pairs of one layout count as one sample.
//
// # How it decides
//
// First, all benchmarks are screened. A quantity is flagged if Wilcoxon's signed-rank test has p < 0.05 and the
// effect exceeds the threshold (floor) of its class: 5 % for times and rates, 15 % for tail latencies, and for
// counters 1 % or the variation of the base. Among sixty quantities some are flagged by chance. So the flagged ones
// are confirmed with new pairs: the effect must again exceed the floor in the same direction, with a family-wise
// error rate of 0.005 (Holm's method). Exact counters, and allocations that are the same in each run of a side, need
// no test.
//
// The values of both sides are those of a typical pair, so that their ratio is the effect. The medians of all runs
// can show the opposite if the speed of the machine changes.
//
// Benchmarks without the harness can be compared too: by time or throughput, allocations, and their own metrics whose
// better direction is known.
//
// A twin (Series.IsTwin) is judged by one to three pairs of its counts. Rows of the class CPU come from the command, which lets both
// binaries take turns on one core.
//
// Each row has the confidence interval of the effect and the smallest effect that would have been detected. Calibrate
// estimates the rate of false alarms by a permutation test.
//
// # What it does not do
//
// The package runs no benchmarks; the command phantom gate does. The functions have no shared state, and are
// deterministic.
package regression
