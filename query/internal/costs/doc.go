// Package costs has only tests. They count the work of common SQL statements, and compare it with testdata/budgets.txt:
// see docs/internals/budgets.md.
//
// The nodes are those of phantomdb.Start with its defaults, including the TCP transport and the PostgreSQL server. Only
// the clock, the sockets and the file system are simulated.
//
// # Why the counts are exact
//
// The nodes run in a testing/synctest bubble. All background work starts from timers, and the test fails if the clock moves
// while it counts. So no heartbeat, tick or garbage collection of versions is ever counted.
//
// Writes to sockets and syncs of the Raft log do not complete by themselves meanwhile. The test completes one, waits until all
// goroutines are blocked, and completes the next, in a fixed order. So Go's scheduler cannot decide which messages share a
// write or which entries share a sync. A run ends when nothing is left, and so includes the work after the response, such as
// releasing locks and applying on followers.
package costs
