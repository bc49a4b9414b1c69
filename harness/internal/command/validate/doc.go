// Package validate has the command phantom validate, which measures PhantomDB and judges it by its baselines.
//
// A validation finds the source of its own version, builds the test binaries of the suites, and runs their cases, each
// sample in a new process. phases.go has the order. It then only works on the benchmark text and the artifacts: package baseline judges them,
// package accounting explains them, and package report draws the page. The limits come from testdata/baselines of the
// source, so that validate and check cannot disagree.
//
// Package processes measures the rows on real processes: local ones, those on hosts, or a running cluster. The last two need no source,
// so processes.baseline repeats the limits.
package validate
