// Package archive is the server side of package backup: it reads the rows of key spans at one timestamp, and restores
// them.
//
// A [Server] executes commands. They are stateless and idempotent, so that a client can send each one to another
// node, and repeat it.
//
// # Blocks
//
// The rows of a key range are transferred and stored as a [Block]: keys and values in order, compressed with
// Zstandard, and identified by the SHA-256 digest of the uncompressed bytes. Timestamps are not included, so two
// blocks have the same digest exactly if the ranges have the same rows. So an incremental backup finds the changed
// ranges by their digests, and needs neither tombstones nor old versions.
//
// # Reading
//
// Nodes that store the rows build the blocks, with a program of txn.Tx.Compute. If a shard splits meanwhile, the node that
// executes the command reads the rows with scans. The results are identical.
package archive
