// Package lock is the lock table of one shard: which transactions hold locks on its keys, and
// which wait for them. The table is volatile. Locks that survive the death of a leader are intents in the log,
// which [Table.Restore] restores. Others can pass from one table to the next: see [Table.Mark] and [Table.Inherit].
//
// It is not meant for applications, and can change in any release.
//
// # Modes
//
//	           Shared  Update  Exclusive  Add
//	Shared      yes     yes       -        -
//	Update      yes      -        -        -
//	Exclusive    -       -        -        -
//	Add          -       -        -       yes
//
// An owner that asks for a second mode upgrades its lock to the weakest mode that is
// as strong as both.
//
// Seven further modes lie below and above these. From the weakest to the strongest, with PostgreSQL's names:
//
//	                      of a row           of a table
//	Read                                     a query that keeps its snapshot
//	KeyShared             FOR KEY SHARE      ACCESS SHARE
//	RowShare                                 ROW SHARE
//	Add                                      ROW EXCLUSIVE
//	ShareUpdateExclusive                     SHARE UPDATE EXCLUSIVE
//	Shared                FOR SHARE          SHARE
//	Exclusive             FOR NO KEY UPDATE  SHARE ROW EXCLUSIVE
//	TableExclusive                           EXCLUSIVE
//	KeyExclusive          FOR UPDATE         ACCESS EXCLUSIVE, except that those queries pass
//	ReadExclusive                            ACCESS EXCLUSIVE
//
// # Pending and prepared
//
// A lock is pending as long as only this table knows of it: its owner can be wounded.
// It is prepared once an intent for it is in the log or on the way there. An owner with a
// prepared lock is never wounded. It should ask for no more locks, and a request that waits for it pushes it, see
// Options.Push. A wounded owner loses all its locks in this table at once, and learns of that by its next request, by
// [Table.Check], and by Options.Wounded.
//
// # Policies
//
// Of two transactions the one that began earlier is older.
//
//   - WoundWait: an older transaction wounds pending owners that conflict with it, and a
//     younger one waits (Rosenkrantz, Stearns and Lewis, 1978).
//   - WaitDie: an older transaction waits, and a younger one is refused (the same paper).
//   - NoWait: a request that would have to wait is refused.
//   - Detect: all wait. Deadlocks in the table are found when a request begins to wait,
//     and those over several tables by edge chasing, see [Probe]. The youngest transaction
//     of a cycle is aborted. See also Options.SpareVictims.
//
// # Queues
//
// A request is granted as soon as it conflicts with no lock of another owner and with no
// request ahead of it. A released lock is granted at once to all requests that have no
// conflict then, and no others wake.
//
//   - Under WaitDie and Detect a queue is in the order of arrival. Upgrades go ahead of
//     requests of owners without a lock: these wait for the upgrading owner already. For
//     the same reason the requests of one owner for a key are next to each other.
//   - Under WoundWait a queue is in the order of age. In the order of arrival an older
//     request could wait behind a younger one with which it does not conflict, and whose
//     owner may wait for the older one elsewhere: a deadlock, or a wound for an owner without
//     a lock. A transaction keeps its age when it is retried, so it eventually comes first.
//
// # Invariants
//
//  1. No two owners have locks on a key in modes that conflict.
//  2. Every request that waits conflicts with another owner's lock on the key, or with
//     a request ahead of it.
//  3. Under WoundWait no owner waits for a younger one, and under WaitDie none for an
//     older one, unless that one is prepared.
//  4. Under NoWait no request waits. Under Detect no owner waits for itself in the table.
//  5. An owner that has lost its locks has no pending lock and waits for none.
//  6. Where no prepared owner waits, there is no deadlock in the table.
//
// # Departures from the papers
//
//   - Owners that have lost their locks are remembered up to a limit. An owner that may have
//     been forgotten must ask [Table.Held] before it relies on a lock.
//   - Under WaitDie younger transactions wait for a prepared owner too: it waits for no
//     lock, and is pushed.
//
// # Concurrency
//
// A Table is safe for concurrent use. It has one mutex, and no goroutines.
package lock
