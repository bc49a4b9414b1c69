// Package state is the group of packages that keep what outlives a statement: the state of a node or of a session.
//
//	runner        what a node provides: transactions, shards, the storage format, memory and temporary files
//	catalogcache  a node's copies of the catalog, and their leases
//	admission     makes transactions and large statements wait for their turn
//	monitor       the counters and sessions that the pg_stat views show
//	settings      SET, RESET and SHOW
//	acl           decides what a role may do
//	sequence      gives out the numbers of sequences
//	notify        LISTEN and NOTIFY
//	tablelock     table locks
//	advisory      advisory locks
//	lockwait      waits for row and schema locks under lock_timeout
//	syntax        parses within the node's memory, and answers questions about syntax trees
//	sqlerror      converts the errors of transactions and constraints to PostgreSQL's
//
// They may import the groups planner, schema, types and base.
package state
