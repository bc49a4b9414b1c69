// Package mvcc stores the rows of shards in versions (multi-version concurrency control).
// A [Store] is the state machine that the Raft group of a shard replicates; an [Engine] is one Pebble for all stores of
// a node.
//
// It is not meant for applications, and can change in any release.
//
// Pebble has no write-ahead log: the Raft log serves as one. After a crash Pebble has lost at most
// its latest writes, in order, and they are applied again. Only the large blocks of bulk loads, which
// are ingested as files, can be durable before earlier writes. A lazy command writes its versions at once, but its intents, records and
// position only with the next checkpoint: see checkpoint.go.
//
// # Layout
//
// Every key in Pebble consists of the shard (8 bytes), a table (1 byte), a key and a zero byte, and a
// suffix that ends with its own length:
//
//	local     | name                   garbage statistics and removed bytes of this replica
//	rows      | key of the shard's host or of the store
//	intents   | key | transaction      a write of an open transaction
//	records   | anchor | transaction   a transaction's record: see package commit
//	prevented | key | transaction      a tombstone: this transaction must not write here
//	versions  | key | ~timestamp       value and writer; the latest first
//	attached  | key | ~timestamp       likewise for large parts of values: see attachment.go
//
// The keys of versions begin with a space instead, which a shard that is split off shares with its parent: see claims.go.
//
// So one seek finds the version that is visible at a timestamp, with the help of a Bloom filter over
// the part before the suffix. Intents and open records are in memory too: they are few, and every
// request looks for them. A cache has the newest versions of keys that were read recently: see [Store.Newest].
//
// Large transactions write versions before they commit. The commit table, stored in rows and kept in
// memory, has their outcomes: see [Provisional].
//
// A version names its writer. By the version at its anchor a transaction is known to have committed,
// and a write that arrives twice is recognized.
//
// # Commands
//
// The leaseholder of a shard evaluates requests and proposes their effects: see [Header] and the
// functions that append to a command. Except for counters and dependencies, Apply checks a command
// only against what all replicas have in memory. It refuses a command as a whole if it was evaluated
// under another lease, writes at a closed timestamp, or belongs to a node that was fenced since or to
// a transaction that is too old. Other commands of the same batch are not affected.
//
// # Counters
//
// A version of eight bytes is a counter (big-endian, signed). An addition is evaluated when it is
// applied, so that many can be in progress; those of transactions with several shards are intents
// that coexist. An addition that could leave the counter's bounds, whichever of the others
// commit, is refused (escrow; O'Neil, 1986). Nothing is added below a version that does not add to
// the one before it.
//
// # Time
//
// Closed is the timestamp at and below which nothing is written any more, except by existing intents.
// Threshold is the timestamp below which nothing is read: of the versions at or below it each replica
// keeps the latest, and removes the others at its own pace: see [Store.Sweep]. A transaction that began at or below the
// threshold cannot write any more, because its outcome could not be found out.
//
// # Size
//
// A store knows the logical bytes of its versions: see [Store.SizeBytes]. Writes add to them, splits divide them, merges add them up, and
// [Store.Recount] takes off what is gone. size.go has the design.
//
// # Concurrency
//
// A Store follows the contract of shard.Store. Reads are safe at any time.
package mvcc
