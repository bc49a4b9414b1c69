// Package sequence gives out the numbers of sequences.
//
// Each node has one [Cache]. Numbers come from blocks that a transaction has reserved, so that most calls of nextval need none. The only
// block of an ordered sequence is at the leaseholder of its key, which serves all nodes. With CACHE above 1 each node has a block. As in
// PostgreSQL a rollback does not return numbers. A transaction that has created or reset a sequence takes its numbers from its own write
// instead, because no other transaction sees that yet.
//
// Work that runs at another node gets its numbers by a [Loan].
//
// Each session has one [History], for currval and lastval. Package ddl creates and alters sequences.
package sequence
