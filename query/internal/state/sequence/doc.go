// Package sequence gives out the numbers of sequences.
//
// Each node has one [Cache], with a block of reserved numbers for each sequence, so that most calls of nextval need no transaction. As in
// PostgreSQL a rollback does not return numbers. A transaction that has created or reset a sequence takes its numbers from its own write
// instead, because no other transaction sees that yet.
//
// Work that runs at another node gets its numbers by a [Loan].
//
// Each session has one [History], for currval and lastval. Package ddl creates and alters sequences.
//
// Its tests are in package unittests.
package sequence
