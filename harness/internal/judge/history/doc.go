// Package history stores the results of many benchmark runs, and finds the commits between which they changed.
//
// # The store
//
// A store is a folder, which may be the checkout of a git branch of its own:
//
//	runs/20261220T070203Z-1a2b3c4d5e6f.txt       a run: two header lines, then its benchmark text
//	packs/2026-11-1a2b3c4d5e6f.zip               the files of the runs of a month
//	annotations/20261220T070203Z-1a2b3c4d.json   annotations of changes by people
//
// benchstat can read the file of a run. The first line has a checksum of the rest, the second one the commit, the
// machine and the reference.
//
// # Promises
//
//   - Files are never overwritten: the name contains a checksum of the content. So stores of several writers can be
//     merged by git.
//   - Files are written atomically. Load reports a corrupted file and reads the others.
//   - The same text of the same commit is stored once, even if it is added several times.
//   - Pack preserves the files exactly. It removes a file after it has verified the copy in the pack.
//
// # Changes
//
// A point is the median of the samples of a run, and a series has the points of one case, unit and machine. Counters, and
// the gate's ratios to a base, have one series for all CPU models. Analyse detects change points with E-divisive (Matteson and James, 2014) and a permutation test with 999 permutations. A
// change point also needs a significant rank test, and a difference of the levels that exceeds the floor of the unit.
// A clear step, whose gap is several times wider than the noise, needs neither test, and may lie closer to the ends of
// the series.
//
// The reference is the time of a fixed computation and of a disk sync, measured beside the benchmarks
// (artifact.Environment). If that reduces the variance, the values of a series are divided by the reference. A change
// that the reference has too is attributed to the machine.
//
// Without a reference, the benchmarks of a run show the speed of its machine together. A series that follows that speed is
// searched a second time without it. This only adds and refines changes, so it cannot hide one that all benchmarks have.
//
// The last few runs are too few for a test. If all of them are far worse than the level before, the change is a suspect.
//
// # Differences from the paper
//
// The paper tests the best change point of all segments against permutations within each segment. Here each segment
// is tested separately, so that a clear change in one segment does not affect the others. Outliers are clipped.
// Changes are only searched between commits.
//
// # Concurrency
//
// A Store is safe for concurrent use by several goroutines and processes.
package history
