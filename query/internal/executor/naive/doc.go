// Package naive is the reference evaluator of plans: operator by operator and row by row,
// without optimizations. The one exception is that joins skip pairs of rows whose join keys differ.
//
// Other executors are tested against it, so it shares only the plan and the functions with them. It
// keeps all rows of all operators in memory.
package naive
