// Package capacity finds in benchmark results how much load a system can serve, for phantom plan.
//
// Capacities returns the highest load within a service level, and omits benchmarks that show none. The caller has to print its
// assumptions.
//
// # Concurrency
//
// The functions have no shared state.
package capacity
