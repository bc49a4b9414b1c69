// Package txn runs transactions over the shards of a cluster.
//
// A [Client] coordinates transactions on its node. A [Tx] reads at one timestamp, and buffers its
// writes until Commit. A [Participant] serves the transactions of all clients on its node: it
// stores the rows of the node's shards (package mvcc), and evaluates requests to the shards that
// the node leads.
//
// Create the participant first. Its Join changes the options of the node; Serve starts it on the
// running node. Then create clients. The example boots a cluster in one process this way, and
// transfers money between shards.
//
// # Isolation
//
// All levels read from a snapshot. [ReadCommitted] takes a new one for each statement, and validates
// only the keys that the transaction has locked, written or held, each since then; see
// [Tx.NextSnapshot]. [Snapshot] aborts a transaction if another one has written one
// of its keys since the read timestamp, or if a key of [Tx.Hold] has changed. [Serializable]
// validates that no read has changed up to the commit timestamp; the shard's timestamp cache
// prevents later writes below that. [Strict] adds real-time order: a transaction that begins after
// a commit has returned sees it. The commit returns when all nodes have received its timestamp, or
// when all clocks have passed it by the bound of package hlc (commit wait). A read that finds a
// version up to twice the bound above its timestamp, in the uncertainty interval, moves its
// timestamp there. That aborts even a transaction without writes if an earlier read has changed, so
// the other levels have no such interval. Their commits are announced to the nodes whose clocks are
// behind, which makes them visible at once on all nodes that answer.
//
// # Writes
//
// A shard's new leader proposes a lease with a unique number. After that entry, commands that were
// evaluated under other leases are not applied. The new leaseholder asks the previous one for its
// last read. Without an answer it assumes that every key was read at its present time plus the clock bound.
//
// The leaseholder acquires locks, for which requests wait in a queue, and latches, finds the lowest
// possible timestamp of the write, and proposes it. It holds the latches until the command is
// applied, so that no other request is evaluated on state that is about to change.
//
//   - A transaction in one shard commits by one proposal.
//   - A transaction in several shards writes its intents to all of them concurrently, and a staging
//     record with all keys to the shard of its anchor. It is committed when all intents exist, at
//     the highest of their timestamps. The client waits for one round of consensus. Later the
//     record becomes explicit, and the intents become versions (parallel commits of CockroachDB;
//     Taft et al., 2020; the timestamp as in TiDB's async commit).
//   - If it has read keys that it does not write, its commit can take another round: if a shard
//     requires a later timestamp, the reads are validated again, and the record then decides.
//   - With [TwoPhase] the record is written after the intents: two rounds.
//   - Large transactions use two phases, and write most keys as provisional versions, thousands per
//     command. A commit table in each shard has the timestamp at which they become valid, so one
//     command resolves all of them: see mvcc.Provisional. [Tx.Stream] sends them before the commit,
//     so that the transaction has no size limit.
//
// # Locks
//
// [Tx.Lock] excludes others until the transaction ends. The locks are in the memory of leaseholders,
// which hand them over after a transfer, a split or a merge. If one is lost, the commit fails with
// [LockLost]. The next holder's later snapshots contain every commit of the earlier ones.
// [Tx.ReleaseLocks] gives up the locks since a mark. A lock on an object such as a table can stay on
// its owner's node until another transaction needs a conflicting one: see [ObjectLock].
//
// # Conflicts with intents
//
// A request that meets an intent first asks the transaction's coordinator, which takes one message.
// The coordinator knows a commit before any record shows it. If it does not answer or does not know
// the transaction, or if an older transaction has waited for some milliseconds, the transaction is
// recovered: each shard prevents missing intents by an entry in its log, and the record decides the
// outcome. A transaction without a record gets one that aborts it. So a failed coordinator does not
// block others for long.
//
// On an overloaded machine everything takes long, and fixed timeouts would abort transactions that
// make progress. So if only younger transactions wait for a transaction, its timeout grows with its
// age, which retries keep; the timeout of a coordinator is twice its recent round trip; and a
// leaseholder whose Raft lease has expired because of late heartbeats confirms its leadership with
// its group, and continues to serve.
//
// Reads do not wait for a transaction that commits in two phases: they push it. Its coordinator
// promises to commit above their timestamps, and they read the earlier versions. Scans merge the
// intents of committed transactions with the versions.
//
// Transactions of a dead node are resolved in batches: each shard fences the node's epoch in its
// log, requests the outcomes from the shards of the anchors, and resolves the intents by one
// command.
//
// # Deadlocks
//
// The policy of package lock resolves conflicts by the age of the transactions. With [lock.Detect]
// all transactions wait, and probes find cycles over several shards: a request that has waited for
// a millisecond follows the waits-for graph from coordinator to coordinator (Chandy, Misra and
// Haas, 1983). The youngest transaction of a cycle is aborted. A read that waits for an intent sends
// probes too, and aborts the writer if that waits for the reader.
//
// # Counters
//
// Additions to a counter do not wait for each other. An addition in a transaction of several shards
// reserves its share of the remaining range until the transaction ends. An addition that would
// exceed the bounds whatever the outcome of others fails with [OutOfRange]; one that fails only
// because of reservations gets a conflict, and can be retried. A read of a counter waits for all
// additions below its timestamp.
//
// # Clocks
//
// Timestamps follow cluster time: the wall clock, without its steps, and never below the stored data. See
// [Client.ClusterTime] and [Tx.Time]. After a step of its wall clock, a node's requests wait for one comparison.
//
// The isolation levels hold while the clocks of all nodes differ by at most the bound of package
// hlc. So each node compares its clock with all others once a second. A node whose cluster time is more
// than four fifths of the bound away from most others is fenced: it begins no lease, transfers its
// leaderships, and its clients get [ErrSkewed]. So is a node whose wall clock is that far away for
// 1.5 s. It serves again when both are known to agree
// with a majority. Two nodes alone cannot tell which clock is wrong, and both serve unless one
// clock was set. A node that has started begins no lease of a replicated shard before another clock
// has agreed with its own, or all nodes have answered.
//
// # Outcomes
//
// Each version names its writer. So a shard can prove a commit and its timestamp while it keeps the
// version at the anchor, and a repeated commit request is applied once. [Client.Outcome] is
// definitive: it aborts a transaction that has not committed. Below the GC threshold the outcome is
// unknown.
//
// # Forwarding
//
// [Client.Forward] has the leaseholder of a key run some work in its own transactions. Their commit
// stores a receipt with the reply, so that the caller can look a lost reply up, or fence work that has
// not committed: see docs/internals/forwarding.md.
//
// # Follower reads
//
// Each command carries the shard's closed timestamp: no later entry of the log writes at or below
// it. There all replicas read the same for good, except for intents, so followers can serve reads
// without the leaseholder (see [TxOptions]). A shard without writes closes timestamps on request.
// Replaced versions are garbage collected after Options.Retention, except those that an open
// transaction may read, up to Options.MaxSnapshotAge. [Client.Protect] keeps them for longer.
//
// # Design decisions
//
//   - Put and Delete acquire no lock when they are called, but at the commit, in the order of keys;
//     GetForUpdate locks at once. A lock per write would cost a round trip each, and would prevent
//     no conflict that the commit does not detect.
//   - Outcomes have no row of their own beside the version: it would be a second write on each
//     replica.
//
// # Concurrency
//
// A Client and a Participant are safe for concurrent use. A Tx is not.
package txn
