// Package txn runs transactions over the shards of a cluster.
//
// A [Client] coordinates transactions on its node. A [Tx] reads at one timestamp, and buffers its
// writes until Commit. A [Participant] stores the rows of the node's shards, and serves the requests
// of all clients to the shards that the node leads.
//
// Create the participant first. Its Join changes the options of the node; Serve starts it on the
// running node. Then create clients. The example boots a cluster in one process this way, and
// transfers money between shards.
//
// This page says what a caller can rely on. docs/internals/transactions.md describes the protocols.
//
// # Isolation
//
// All levels read from a snapshot. They differ in what aborts a transaction:
//
//   - [ReadCommitted] takes a new snapshot for each statement: see [Tx.NextSnapshot]. A key must not
//     have changed since the transaction has locked, written or held it.
//   - [Snapshot]: the written keys and the keys of [Tx.Hold] must not have changed since the read timestamp.
//   - [Serializable]: no read must have changed up to the commit timestamp.
//   - [Strict] also sees every commit that another transaction has seen before, and relies only on the clock bound.
//     Even a transaction without writes can be aborted for that.
//
// On every level a transaction sees the commits that have returned before it began, on any node. Below Strict that relies on
// measurements of the nodes' clocks. A node that has lost touch with the others treats its transactions as strict ones: see
// [Tx.SettleSnapshot].
//
// # Outcomes
//
// [Tx.Commit] succeeds, aborts the transaction with an [AbortedError], or returns an [UnknownError].
// [Client.Run] retries aborts that are transient. After an unknown outcome, call Commit again or
// [Client.Outcome], which aborts a transaction that has not committed. A transaction takes effect at
// most once. Its outcome can be found out for Options.Retention.
//
// [Client.Forward] runs some work at the leaseholder of a key, also at most once.
//
// # Locks
//
// Put and Delete lock their keys only at the commit. [Tx.GetForUpdate] and [Tx.Lock] lock at once,
// until the transaction ends or calls [Tx.ReleaseLocks]. A lock outlasts a transfer, a split or a
// merge of its shard. If a lock of Tx.Lock is lost, as in a crash, the commit fails with [LockLost].
// The next holder's later snapshots contain every commit of the earlier holders. An [ObjectLock]
// locks something like a table, usually without a request.
//
// Options.Policy decides which of two conflicting transactions waits. With [lock.Detect] all wait,
// and the youngest transaction of a deadlock is aborted.
//
// # Counters
//
// Calls of [Tx.Add] do not wait for each other. An addition that would exceed its bounds whatever the
// outcome of others fails with [OutOfRange]. One that fails only because of uncommitted additions
// gets a [Conflict], and can be retried. A read of a counter waits for all additions below its timestamp.
//
// # Limits
//
// ClientOptions.MaxBytes bounds the buffered writes. A transaction that calls [Tx.Stream] has no size limit.
//
// Replaced versions are garbage collected after Options.Retention, except those that an open
// transaction may read, up to Options.MaxSnapshotAge. [Client.Protect] keeps them for longer.
// Followers can serve reads of the past: see [TxOptions].
//
// The isolation levels hold while the clocks of all nodes differ by at most the bound of package
// hlc. The clients of a node whose clock is wrong get [ErrSkewed]. Timestamps do not follow steps
// of the wall clock: see [Client.ClusterTime] and [Tx.Time].
//
// # Concurrency
//
// A Client and a Participant are safe for concurrent use. A Tx is not.
package txn
