// Package statement is the group of packages that do the work of one kind of statement. Package query calls them, and they know nothing
// of its Session.
//
//	rowsource    reads stored rows for the executor, and collects its results
//	rowwriter    writes a row and its index entries, and checks NOT NULL, CHECK and unique keys
//	bulk         loads many rows outside of a transaction: COPY, large INSERTs, index builds
//	ddl          CREATE, ALTER, DROP, TRUNCATE and GRANT; it also fills new columns and indexes
//	plexec       runs functions, procedures, triggers and DO
//	cursor       DECLARE, FETCH and WHERE CURRENT OF
//	analyze      ANALYZE
//	forward      sends a session's work to the leaseholder of its rows
//	consistency  finds damaged replicas, indexes and foreign keys
//	salvage      reads the data directories that survive the loss of a majority
//
// Package query/backup belongs to this group too. The order of the steps of a written row is in query/dml_steps.go.
//
// They may import the groups state, planner, schema, types and base.
package statement
