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
//	bind      internal/binder resolves names and types in the schema that the transaction sees
//	optimize  internal/plan rewrites the query, orders joins, and distributes it over shards
//	execute   package exec runs it: fragments on the nodes that have the rows, the rest here
//
// Session.run in statement_pipeline.go drives these steps, and docs/internals/query.md has a map of
// the files and packages. Fragments need [Programs] on all nodes. All parts of a query read at the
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
// called "phantom" until it is renamed, and cannot be dropped. One setting of the cluster decides
// what a client gets that connects to a database which was never created:
//
//	ALTER SYSTEM SET unknown_databases = created    an empty one, which its first table creates: the default
//	ALTER SYSTEM SET unknown_databases = refused    an error, as with PostgreSQL
//	ALTER SYSTEM SET unknown_databases = shared     the first database
//
// The last one is the default of clusters whose tables are older than databases. Until the upgrade
// of such a cluster is finished, all names mean that database, and CREATE DATABASE is refused.
//
// # Follower reads
//
// Rows are read from the leaseholders of their shards, unless the session accepts older ones:
//
//	SET read_staleness = auto     as recent as replicas can serve by themselves (1.5 s back by default)
//	SET read_staleness = '10s'    as of 10 s ago
//	SET read_staleness = 0        the latest, which is the default
//
// Statements that only read, and READ ONLY transactions, then see all tables as of that one moment,
// without what the session itself has written since. The nearest replicas serve them: those of the
// session's node, or as few other nodes as have the rest, or the leaseholder where no replica is up
// to date. Statements that write always read the latest rows. Further back than
// txn.Options.Retention, 5 min by default, rows may be gone (SQLSTATE 72000); an open transaction
// keeps what it reads for up to txn.Options.MaxSnapshotAge.
//
// # Row locks
//
// SELECT ... FOR UPDATE and FOR NO KEY UPDATE lock rows exclusively until the transaction ends, FOR SHARE
// and FOR KEY SHARE lock them shared. With NOWAIT a locked row is an error. With SKIP LOCKED it is
// left out, as is a row that was changed since the transaction began; the rows that the query reads to
// find the others are then not validated at the commit. A locking subquery runs before the
// statement around it, and once, so it cannot depend on that.
//
// Leaseholders keep locks in memory. From format 3 on they hand them over at a transfer, a split or
// a merge. If a leaseholder dies, its locks are lost, and their holders' commits fail with 40001.
//
// The first statement of a transaction is retried after a conflict as long as the client has seen none of
// its results.
//
// # Tables
//
// CREATE TABLE may end with how rows are sharded (see package catalog):
//
//	SHARD BY HASH (columns) [BUCKETS n]    by the hash of the columns
//	SHARD BY RANGE                         in the order of the primary key
//	SHARD BY REFERENCE                     all in one shard
//
// Without the clause, rows are hashed by their primary key, and tables share shards: see [Options].
//
// # Schema changes
//
// In a transaction block DDL is part of that transaction. Otherwise it runs in transactions of its own.
// It does not affect other databases. Each commit of rows checks the schema by which they were
// written, so a table is never written by two schemas. An index on a filled table is first written
// by all transactions, then backfilled, then read; a unique one refuses duplicates from the
// beginning. If the build fails, its session drops the index. If its node dies, Maintain does, unless
// the same statement has finished it. A table that gets a primary key when it has rows is read-only
// until they have moved. The rows of dropped tables are removed later.
//
// All nodes learn of a change before the statement returns. If one does not answer, the statement
// waits until its schema leases have expired: for the maximum clock offset, and three
// times that if the change alters or drops a table. An added column is not written into existing
// rows, and a dropped one stays in them. In a transaction block TRUNCATE deletes the rows.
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
