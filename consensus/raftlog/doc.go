// Package raftlog stores the Raft log and HardState of all groups of a node in one segmented
// write-ahead log, so that appends of many groups share a write and a sync.
//
// It is not meant for applications, and can change in any release.
//
// A Disk is the physical log: a directory of segments and the goroutines that write them. A Log is
// the logical log of one owner, usually a node. Several nodes of one process may share a Disk, and
// then share its syncs and its failures. A Group is the log of one replica and implements most of
// raft.Storage.
//
// # Guarantees
//
// A Completion is called once its write, and everything appended to the group before it, is
// durable. A write without a Completion requests no sync and becomes durable with the next one. Nor
// does a new commit index alone; its Completion is called when the entries before it are durable.
// Writes survive a crash in log order: recovery finds a prefix of them, which ends between two
// frames and never within an Append, unless that exceeds a segment.
//
// The first error of a write or sync stops the Disk, and all present and later Completions get it.
// After a failed sync it is unknown which pages the kernel kept, so a retry could report success
// for lost data. The next OpenDisk finds out, see Recovery.
//
// # Format
//
// A log is a sequence of consecutively numbered segments. A segment is a header and a sequence of
// frames, a frame a header and its records. Integers of fixed width are little-endian:
//
//	segment  "phantlog" | version u32 | number u32 | store u64 | crc u32 | zeros up to 64 bytes
//	frame    magic u32 | length u32 | records u32 | end of previous segment u32 | durable segment u32 | durable offset u32 | 0 u32 | crc u32
//	record   length u32 | crc u32 | kind u8 | owner | group | fields
//	entry, rewrite   index | term | type | data
//	hardstate        term | vote | commit
//	truncate         index | term
//	state            flags | replica | base index | base term | term | vote | commit | meta
//	skip             anything
//	owner            meta
//
// Fields are unsigned varints; data and meta extend to the end of the record. The metadata of an
// owner (Log.SetMeta) has group 0, and the latest record counts. Frames start at multiples of 32
// bytes. Each checksum is a CRC-32C whose initial value depends on store, segment and offset, so
// that old contents of a recycled file are never valid.
//
// # Recovery
//
// A frame is valid as a whole or not at all. The first invalid frame ends the log, unless durable
// data is damaged. Frames tell the two cases apart, because each one records up to which position
// the log was durable when it was written:
//
//   - If a later frame records a position after the invalid one, durable data is lost, and OpenDisk
//     returns a *CorruptionError.
//   - Otherwise the invalid frame is the torn end of writes that were never acknowledged, even if
//     later frames of the same flush are valid. Recovery truncates the log there, fills the rest
//     with zeros and syncs.
//
// Close ends the log with an empty frame, which records everything before it as durable.
//
// Data that can be read is not always on disk: after a failed sync Linux keeps the dirty pages in
// its cache and marks them clean. Recovery therefore rewrites everything after the highest position
// recorded as durable, and the zeros after the end of the log, and syncs both.
//
// # Garbage collection
//
// Truncation appends a record. Garbage collection frees the oldest segment: it appends the live
// records in it again, which are the states of groups, the metadata of owners and the entries of
// groups that lag. Once the copies are durable, the segment's file is recycled. A rewritten entry
// does not truncate the entries after it, and the index refers to a copy only once that is durable.
// Replay therefore finds the latest state in log order, whether or not the old segment still
// exists.
//
// # Concurrency
//
// Disk and Log are safe for concurrent use. The writes of a Group must come from one goroutine at a
// time; reads may come from any. A Disk has two goroutines: the flusher, and the preparer, which
// creates and collects segments. With Inline it has none, and Flush does their work.
package raftlog
