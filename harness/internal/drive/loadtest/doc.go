// Package loadtest runs the operations of a workload with many clients, and measures their latencies.
//
// In an open loop, operations are due at scheduled times, independent of earlier operations. Latencies are measured from the due time, so
// that the wait behind a stalled operation counts (no coordinated omission). In a closed loop, each client starts its next operation when
// the last one ends. This measures the capacity of a system, but not the latency that its users see.
//
// Consecutive phases run without a pause, and each has its own result. A replay runs the operations of recorded sessions, with a client for
// each session. Terminals are a closed loop with the pauses of people, whose operations queue for the clients as in an open loop.
//
// # Promises
//
//   - If operations wait longer than Workload.MaxWait for a client, the run ends, and its result reports an overload.
//   - If the load generator itself was late, Result.Invalid says so: the latencies are not those of the system.
//   - The end of a run waits for running operations, and for queued ones unless one has waited for more than 10 s.
//
// # Beside package harness
//
// Package harness has an open loop too. Both use the schedules of package load, the waiting and the test for a late generator of package
// pace, and the histograms of package measure. The loops differ in their queue, and neither can use the other's:
//
//   - harness runs in the measured process. Its queue is the bounded channel of its client pool, so that it allocates nothing, and its
//     generator blocks when that is full. A pass drains before the next one begins.
//   - Here the queue is a result: its length and age are reported each second, and decide on overload and on recovery from a spike. So it
//     is unbounded, the generator never blocks, and a backlog carries over into the next phase.
//
// # Concurrency
//
// A Workload has one run at a time. It calls Do from a goroutine for each client.
package loadtest
