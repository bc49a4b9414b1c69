// Package compare compares the benchmark results of two versions in two files.
//
// Medians, their intervals and changes are those of benchstat (golang.org/x/perf/benchmath). So are p-values, except
// where package mannwhitney is exact and benchstat is not. What it adds is a verdict for each quantity, in the terms of
// package regression:
//
//   - regress, improve: the samples differ beyond chance, and by more than a threshold
//   - equivalent: the change is within the threshold, with its interval
//   - inconclusive: neither is shown; a note says what is missing. The row is not judged if no values could have shown either
//
// Counters such as allocs/op need no test if the samples of each file are equal; one run is enough.
//
// # Limits
//
// The two files were measured one after the other. If the machine was busier during one of them, the difference looks
// like one of the code, and no test of the samples can distinguish them: identical code has differed by 86 % with p =
// 0.002. So each Comparison has a warning, and the gate command that measures both versions alternately.
package compare
