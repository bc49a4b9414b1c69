// Package scale analyzes how throughput scales with the number of nodes, shards, clients or processors.
//
// It is not meant for applications, and can change in any release.
//
// Curves finds benchmarks that were measured at several sizes, and computes the speedup, the efficiency, the balance
// of the load and the busiest resources of each size. FitLaw fits the Universal Scalability Law (N. J. Gunther,
// "Guerrilla Capacity Planning") to six sizes or more.
//
// # Promises
//
//   - Parameters and predictions of the law have confidence intervals. FitLaw returns an error if the points do not
//     support a law.
//   - Measurements in real time and in virtual time are never on the same curve. If all nodes share the processors of
//     one machine, their operations per second of processor time are compared.
//   - A resource is only reported as the bottleneck if the results state how busy it was.
//
// # Concurrency
//
// The functions have no shared state.
package scale
