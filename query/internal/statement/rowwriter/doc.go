// Package rowwriter stores rows in a transaction, and keeps their indexes and constraints. It has the parts of a write;
// writeRows in query/dml_steps.go calls them in their order.
//
//	writer.go           writes a row and its index entries, and enforces unique keys: [Store.Put], and for upserts [Writer.PutRow]
//	checkconstraint.go  NOT NULL and CHECK constraints
//	partition.go        the partition of a row, and its bounds
//	indexentries.go     the values that partial indexes and indexes of expressions compute
//	invertedindex.go    the entries of GIN indexes
//	largevalues.go      values that are stored out of line, in pieces
//	carried.go          those that an UPDATE keeps without reading them
//	newkeys.go          the locks on new unique keys at READ COMMITTED
//	backfill.go         the locks on entries of indexes that are being filled
//	upsert*.go          the buffer and the locks of INSERT ... ON CONFLICT
//	changedrows.go      the rows of a statement, in memory or in a temporary file
//	repeats.go          rows that the join of an UPDATE or DELETE returns twice
//	tablescan.go        reads of whole tables for DDL and loads
//	columnscan*.go      the same for some columns, which the leaseholders extract
//
// Foreign keys, triggers and privileges are left to package query: they need a session to run further statements. Package bulk writes
// the rows and index entries of large loads itself.
package rowwriter
