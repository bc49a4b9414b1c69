// Package rowwriter stores rows in a transaction, and keeps their indexes and constraints.
//
//	writer.go           INSERT, UPDATE and DELETE of rows with their index entries; NOT NULL and unique keys
//	checkconstraint.go  CHECK constraints
//	indexentries.go     the values that partial indexes and indexes of expressions compute
//	invertedindex.go    the entries of GIN indexes
//	largevalues.go      values that are stored out of line, in pieces
//	newkeys.go          the locks on new unique keys at READ COMMITTED
//	upsert*.go          the buffer and the locks of INSERT ... ON CONFLICT
//	changedrows.go      the rows of a statement, in memory or in a temporary file
//	tablescan.go        reads of whole tables for DDL and loads
//	columnscan*.go      the same for some columns, which the leaseholders extract
//
// Foreign keys, triggers and privileges are left to the caller: they need a session to run further statements.
//
// Its tests are in package unittests.
package rowwriter
