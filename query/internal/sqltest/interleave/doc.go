// Package interleave runs the steps of several sessions in a given order, on PostgreSQL and on a cluster, and compares what they return and
// who waits for whom.
//
// A [Spec] comes from a file in the syntax of PostgreSQL's isolation tester ([Parse]), or from a seed ([Random], [RandomRowLocks]). No timing decides a
// result: a step has either ended, or pg_blocking_pids shows that it waits for a session that is not going to move.
package interleave
