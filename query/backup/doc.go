// Package backup copies a running cluster to a folder and back.
//
// It is not meant for applications, and can change in any release.
//
// [Create] copies a consistent snapshot of the cluster while transactions continue. [Restore] writes it to an
// empty cluster of any size, or a single database or table of it to a cluster in use. Both send commands to
// the cluster through a [Node]: a query.Engine in the same process, or an SQL client.
//
// # The folder
//
//	20260131T120000.000Z.backup   the manifest of a backup: its key ranges, and their blocks
//	blocks/4f/4f0c…               rows of a key range; the name is the SHA-256 digest of the content
//	unfinished                    journal of an interrupted backup, from which the next one continues
//
// A folder holds any number of backups of one cluster. They share equal blocks, so each backup after the first
// stores only ranges that have changed. Still, none depends on another to be restored, and any can be removed
// with [Prune], which counts the backups of the cluster and of each database apart. The manifest has a checksum, and is written once all blocks are durable: without a manifest
// there is no backup.
//
// A backup to a stream is a tar archive of the same files, with the manifest at the end.
//
// # Contents
//
// A backup has the tables of the cluster with their indexes and statistics, and its sagas. It does not have the rows of dropped tables,
// users and certificates, which are files of the nodes, nor the placement of shards, which each cluster decides.
//
// # Failures
//
// Commands are idempotent and can be retried on any node. A backup reads at one timestamp. The cluster does not
// garbage-collect versions at this timestamp as long as the backup renews its hold, and a few minutes longer.
package backup
