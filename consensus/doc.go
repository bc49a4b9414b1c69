// Package consensus runs the replicas that one node has of many Raft groups.
//
// It is not meant for applications, and can change in any release.
//
// A Host owns the node's replicas. It drives the RawNode of etcd's Raft and supplies what surrounds
// it: the log (raftlog), the messages (transport), the worker goroutines (Pool), snapshots, leases,
// membership changes and admission control. The caller supplies the StateMachine that a group
// replicates.
//
// # Path of a proposal
//
//  1. Propose appends the command to the group's open batch on the caller's goroutine and wakes the
//     group's worker.
//  2. The worker proposes the batch as one entry as soon as the leader's previous batch is durable
//     locally, or at once if the batch is full. The latency of the disk thus sets the size of a
//     batch; no timer does.
//  3. Appends leave for the followers in the same pass in which the leader writes its own log (Raft
//     thesis, section 10.2.1).
//  4. When a quorum has acknowledged the entry, the machine applies it and one closed channel wakes
//     all clients of the batch.
//
// With Options.ProposersFlush, the first caller of an idle group without followers takes all these steps itself.
//
// # Invariants
//
//  1. A vote or acknowledgement leaves the node only after the log entries and HardState it attests
//     are durable.
//  2. A machine applies each entry once and in order. It stores its applied index atomically with
//     each batch, unless it can apply that batch again with the same effect.
//  3. The log holds every entry above min(Durable(), index of a snapshot in transit).
//  4. A proposal is rejected only if it never reached Raft, if an entry of another term was applied
//     at its index, or if an entry of a later term was applied before it.
//  5. While a leader's lease lasts, a quorum of its configuration (of both halves while it is
//     joint) neither votes nor campaigns. See peerTable and fortification.
//  6. A request context given to Raft's ReadIndex is never reused.
//  7. A replica id is never reused, and no message creates a replica.
//
// # Differences from the thesis
//
//   - An entry holds many commands, because raft copies each entry and thus costs more per entry
//     than per byte.
//   - Leases rest on support between nodes, as in CockroachDB's store liveness: one heartbeat per
//     pair of nodes and interval, for any number of groups. Idle groups therefore quiesce and send
//     nothing. The cost is one round trip per term in which a new leader is fortified before it
//     holds a lease.
//   - A node whose log disk or worker stalls stops its heartbeats, see Options.StallTimeout. The
//     cost is a failover where the disk would have recovered a moment later.
//   - Once a leader has told another replica to campaign it has no lease for the rest of its term.
//     If the transfer fails, it campaigns for the next one.
//
// # Concurrency
//
// Host and Pool are safe for concurrent use. Each group runs on one worker of the pool.
// Options.Events is called in the passes of the workers and by the ticker, concurrently.
package consensus
