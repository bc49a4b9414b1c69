// Package tscache is the timestamp cache of a shard: it remembers up to which timestamps
// keys were read, so that no transaction writes below a read. It follows the timestamp cache of CockroachDB (Taft and
// others, 2020, section 3.2).
//
// It is not meant for applications, and can change in any release.
//
// # Guarantee
//
// [Cache.Max] returns at least the highest timestamp at which a transaction other than the caller's
// has read the key, for all calls of Read and ReadSpan that returned before. It may return a higher
// one: memory is bounded, and what is evicted raises a low-water mark that holds for all keys and
// transactions. A write that is pushed further than necessary costs time and nothing else.
//
// # Own reads
//
// A transaction's own reads must not push its writes. So each record has two timestamps: the highest,
// with the transaction that read at it, and the highest of all other transactions. That answers
// exactly for every transaction: the named one gets the second, all others the first. When another
// transaction reads at a higher timestamp, the first becomes the second, which is right because all
// other reads are below it. Records have whole transaction IDs: with hashes, two transactions with the
// same hash would each take the other's reads for its own, and both could commit.
//
// # Layout
//
//	low-water   one timestamp
//	points      65536 records, by a hash of the key; keys with the same hash share one
//	spans       disjoint intervals with a record each, at most Options.MaxSpans
//
// Records of points are allocated in pages of 4: 1 KiB for an idle shard, 3.5 MiB if all records are
// in use. Each 32 records share an upper bound, which answers a [Window] without them if it is old enough.
// If there are too many intervals, the quarter that was read longest ago is evicted.
//
// # Invariants
//
//  1. In a record the second timestamp is not above the first.
//  2. Intervals are not empty, do not overlap, and are above the low-water mark, and after each call
//     there are at most Options.MaxSpans of them.
//  3. The low-water mark never falls, and is raised before the records that it replaces are dropped.
//
// # Differences from CockroachDB
//
//   - CockroachDB keeps points and spans in one skip list, and drops whole pages of it by age. Hashed
//     points cost a tenth of that and never raise the low-water mark. The price is that a key may be
//     taken for another one, once in 65536 times.
//   - Reads are not kept for a minimum time.
//
// # Concurrency
//
// A Cache is safe for concurrent use. Calls for single keys contend only within the same page.
package tscache
