// Package monitor holds the counters and the session list of a node, and produces the rows of the views that show them:
// pg_stat_activity, pg_stat_database, pg_stat_user_tables, pg_stat_statements, pg_stat_progress_* and pg_locks.
//
// The counters are in memory and per node, and those of statements are summed over all nodes when they are read. A [Survey] collects the sessions and locks of all nodes, and with them the wait graph, which
// also finds deadlocks (waitgraph.go). A [Viewer] decides which statements of other roles are hidden, as in PostgreSQL. All types except
// Survey are safe for concurrent use.
package monitor
