// Package finding has the form in which all commands name a cause: what limits the system, the measurements that show it, one next step,
// and a command that tests it.
//
// The rules are with their evidence: package bottleneck has those for an SQL load, and package advice those for Go benchmarks.
package finding
