// Package gate has the command gate, which decides whether a change made benchmarks slower.
//
// It chooses the two sides, gives each benchmark the measurements that it needs within the budget, and derives the exit status from the rows. Package
// experiment measures, and package harness/internal/judge/regression has the statistics. docs/reference/tools/gate.md explains the method.
package gate
