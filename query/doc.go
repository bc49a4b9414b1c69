// Package query runs SQL on the shards of a cluster.
//
// An [Engine] serves a node, and a [Session] runs the statements of one client, each in a
// transaction of its own or all statements of a transaction block in one. The dialect is PostgreSQL's. An
// unsupported feature fails with an error that has its name and its position in the statement.
// Errors are those of package sqlstate.
//
// # From text to rows
//
//	parse     package parse reads the text; plans are cached by the text without its constants
//	bind      internal/planner/binder resolves names and types in the schema that the transaction sees, and applies policies
//	optimize  internal/planner/plan rewrites the query, orders joins, and distributes it over shards
//	execute   package exec runs it: fragments on the nodes that have the rows, the rest here
//	write     writeRows in dml_steps.go takes each changed row through triggers and checks to internal/statement/rowwriter
//
// Session.execute in statement_pipeline.go drives these steps. Statements without a plan begin in utility.go, and DDL continues in
// internal/statement/ddl. The files dml_foreignkey*.go enforce foreign keys, and statement_policies.go decides which policies apply.
//
// The packages of internal form groups, each with a doc.go. A group imports only those after it here: sqltest, statement, state, planner,
// schema, types, base. docs/internals/query.md has a map of the files.
//
// Fragments need [Programs] on all nodes. All parts of a query read at the
// timestamp of its transaction. A transaction that arrives at once runs wholly at the leaseholder of
// its rows, unless SET statement_forwarding = off: see docs/internals/forwarding.md.
//
// EXPLAIN shows the plan, with ANALYZE also what each operator did, and with DIST what each bucket
// did. VERIFY compares the result with that of package naive at the same timestamp; SET verify = on
// does so for all statements of a session.
//
// The order and the methods of joins follow from the statistics of ANALYZE. EXPLAIN shows their
// cost, in rows that go through a join, and the cost of the methods that were rejected. SET
// join_strategy = gather, broadcast or repartition overrides the choice, and
// SET join_filter = off turns runtime Bloom filters off.
//
// # Databases
//
// A cluster has any number of databases, each with its own tables, plans, statistics, schema leases
// and settings. [Engine.Connect] returns a session in a database by name, [Engine.OpenDB] a pool of
// sessions for database/sql. [Engine.Session] and [Engine.DB] are for the first database, which is
// called "phantom" until it is renamed, and cannot be dropped.
//
// # SQL
//
// The manual describes the dialect:
//
//	docs/applications/databases.md       databases that were never created
//	docs/applications/transactions.md    isolation, retries and follower reads
//	docs/applications/locks.md           row, table and advisory locks
//	docs/applications/schema-changes.md  DDL beside other transactions
//	docs/concepts/sharding.md            SHARD BY
//
// # Errors
//
//	40001, 40P01  The transaction did nothing. Run it again from its beginning.
//	57P03         Too few nodes answer; the message names the others. Nothing was done.
//	              Pools replace such a connection, and drivers try the next host.
//	40003         The outcome of COMMIT is unknown. Read the rows to find out.
//	57P01         The node stops. Connect to another one.
//
// A statement does not wait for a node that has stopped answering: after about a second it tries
// others. Messages are the same each time; the detail names the table and the key.
//
// # Concurrency
//
// An Engine is safe for concurrent use. A Session is for one goroutine.
package query
