// Package plan does capacity planning: it computes from benchmark results how much load a cluster can serve and how
// many nodes a load needs, and forecasts when a growing load will exceed the capacity.
//
// Capacities returns the highest load within a service level from results, and omits benchmarks that show none.
// NewForecast fits a line to past loads, and returns an error if they are not sufficient. The caller has to print their
// assumptions.
//
// # Concurrency
//
// The functions have no shared state.
package plan
