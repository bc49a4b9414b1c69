// Package tablelock implements table locks across a cluster, with PostgreSQL's modes: see package txn/lock.
//
// Queries and DML take weak locks, which do not conflict with each other. They record them on their own node, without a request
// ([Gates.Use]). DDL, TRUNCATE and LOCK TABLE take strong ones ([Holder.Lock]), in four steps:
//
//  1. The holder stores a gate for the table in the catalog, and tells all nodes. From then on their statements request the lock from its
//     shard. A node that starts later reads the gate with the schema.
//  2. Each node transfers the weak locks that its transactions have already to that shard.
//  3. The holder waits there, like for a row, so lock_timeout, NOWAIT and deadlock detection apply.
//  4. It asks the nodes again, in case the shard has lost a transferred lock. It aborts the writers of a node that has not answered, by a
//     key that they hold.
//
// A gate only decides who must ask the shard. One that outlives its holder costs requests, and blocks no statement.
package tablelock
