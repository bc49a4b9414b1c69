// Package salvage reads a snapshot from the data directories that have survived the loss of a majority.
//
//  1. Each directory is copied, and the copy applies its whole Raft log (replica.go). An entry that was never committed is like a commit
//     whose outcome its client never learned.
//  2. For each key the latest replica counts (pieces.go). If the absent voters of its group are no quorum, it has every committed entry:
//     it is final. Otherwise only its closed timestamp proves anything: every write at or below that is a version or an intent there.
//     That of an idle shard is in a file of its node, not in the log.
//  3. Transaction recovery decides the open transactions, and their writes are resolved in the copies (recovery.go).
//  4. By default the snapshot is at the latest time up to which all replicas are complete. If all are final, that is after the last commit,
//     and the snapshot is what a restart would serve.
//  5. A later snapshot leaves out the transactions of which a replica lacks a part, and those that have overwritten their rows (torn.go).
//     It is not consistent: no replica knows what a transaction has read.
package salvage
