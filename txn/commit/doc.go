// Package commit is the atomic commit protocol: a transaction commits at all of its shards
// or at none.
//
// It is not meant for applications, and can change in any release.
//
// The client that runs a transaction is its coordinator and buffers its writes. Each shard that it
// writes is a participant, and replicates in its log, so that it outlives its leader:
//
//   - intents: a key, the transaction, and the earliest timestamp for the write;
//   - tombstones: the transaction must not write an intent at this key any more;
//   - versions, which intents become, and which name their transaction;
//   - in the shard of one of the keys, the anchor, the transaction's [Record]: Staging, Committed or
//     Aborted. The first decision in the anchor's log is the outcome.
//
// [Local] evaluates the requests of a participant, as pure functions from its leader's state to an effect.
// [Coordinator] and [Recovery] are state machines. A driver owns the network, the time, the log and the values.
//
// # Two phases, or one round
//
// In two phases the coordinator prepares all shards, has the anchor commit, acknowledges, and has
// the intents resolved:
//
//	prepare ---> all prepared ---> decide ---> committed: acknowledge ---> resolve, forget
//
// In one round (parallel commit) the anchor's participant writes a Staging record together with its
// intents. It lists all keys that the transaction will write. Once they all have an intent the
// transaction is committed, and anyone can verify that. Its timestamp is the latest one of the
// intents if the record is Floating, which means that the intents protect all reads; otherwise it is
// that of the record, provided that no intent is later. The decision only makes that implicit commit explicit:
//
//	prepare, stage ---> all prepared: acknowledge ---> decide ---> resolve, forget
//
// If an intent was pushed above the timestamp up to which the reads are valid, the coordinator
// refreshes the reads, and then decides explicitly before it acknowledges.
//
// # Recovery
//
// A transaction that meets an intent, and may not wait for its owner, asks the anchor. If the anchor
// has no record it writes one, Aborted, unless the request is only a query. A decided record is carried
// out. If the record is Staging, recovery asks for all promised intents, and leaves a tombstone where
// one is missing. If one is missing for good the transaction is aborted; if none is, the rule above
// says whether it is committed. The anchor is asked to decide so, and answers with the outcome.
//
// # Late and repeated requests
//
// Every request may arrive late or twice. A Prepare is answered Done where a version or the record
// shows that the transaction has committed, and refused where a tombstone or the record shows that it
// has not. An abort therefore leaves a tombstone at each key without a version. The anchor needs
// none, because its record stays.
//
// Aborted records and tombstones are kept for a retention window, whose lower bound is called the edge. A transaction
// that is older than the edge, or that a fence against its coordinator's node covers, begins nothing: it gets no new
// intent and no new record. One below the edge without a record is Expired: its outcome is unknown. An intent that it
// left is dropped: it cannot belong to a committed transaction, whose record stays, at any age, until all of its
// intents are resolved.
//
// # What the driver guarantees
//
//   - It evaluates a request while nothing else changes what Local reads, and replies when the effect
//     is replicated. Fence and edge are those at the time when the effect is applied. Both only rise;
//     a merge of shards takes the higher ones.
//   - It garbage-collects versions below the edge only, so that a transaction's versions show its
//     outcome until it has expired.
//   - It removes aborted records and tombstones once the edge has passed the start of their
//     transaction. It removes a Committed record without keys, which no recovery can remove, when no
//     shard has an intent of the transaction. It never removes other records.
//   - Key.Conflict is a version, not a lock, and stays until the edge has passed the start. A refusal by the lock
//     table is Local.Refuse.
//   - A shard that does not have all keys of a request does not evaluate it, and the coordinator is
//     told with Resplit.
//   - The window is longer than a transaction may take with all its retries, which keep its start.
//   - Every unresolved record is found: by transactions that meet its intents, or by the search
//     through the records of failed nodes.
//
// # Invariants
//
//  1. Anchor, coordinator, recoveries and versions agree on the outcome.
//  2. A record goes from none to Staging, Committed or Aborted; from Staging to Committed or Aborted;
//     from Committed to none when no intents are left; and from Aborted to none below the edge.
//  3. An intent becomes a version after the record was Committed, once, at the record's timestamp,
//     which is not before the intent's.
//  4. A key has at most one of an intent, a tombstone and a version of a transaction.
//  5. Nothing begins below the edge or behind a fence.
//  6. When a coordinator has finished and its messages have all arrived, no intent and no record is
//     left that needs recovery.
//  7. As long as recoveries may run, every transaction can end.
//  8. No transaction inside the window is Expired.
//
// The tests check all states of small clusters for this, and some of larger ones, with messages that
// are lost, repeated and late. They also break the protocol in many places, and fail unless each
// mutation is found.
//
// # Differences from other protocols
//
// Two-phase commit (Gray, 1978; Lampson and Sturgis, 1979):
//
//   - Aborts are presumed, and the anchor's participant keeps the decision in place of a log of the
//     coordinator, so that every node can find it. The price is that the decision is a round of
//     consensus, and not a local write.
//   - Participants do not know each other. Recovery therefore aborts a transaction without a record,
//     though all participants may be prepared.
//
// CockroachDB's parallel commits (2019):
//
//   - A missing intent is prevented by a replicated tombstone instead of an entry in the leader's
//     timestamp cache. It survives a change of leaders and affects that transaction alone. The price
//     is a round of consensus in a recovery, and rows that stay for a window.
//   - A coordinator does not stage again at a later timestamp: it refreshes and decides. To stage
//     again would need records and intents with epochs, and would save a message in a case that
//     Floating has made rare.
//   - Nodes send heartbeats, coordinators do not, and fences take the place of pending records.
//   - Recovery aborts at the first missing intent, and does not wait for the others.
//
// Asynchronous commit in TiDB (2021), where a transaction commits at the highest of the minimal
// timestamps of its keys:
//
//   - Only Floating transactions do so. In TiDB readers move the minimum of a whole store, and no
//     reads have to be validated; here the reads must still be valid at the later time, which only the
//     coordinator can find out.
//   - Intents do not name all other keys, only the record does: less to write, and one more request in
//     a recovery.
//
// # Concurrency
//
// A Coordinator or Recovery is for one goroutine at a time. Requests, replies and effects share
// slices with each other and with the plan: they must not be changed.
package commit
