// Package catalogcache keeps a node's copies of the catalog, and keeps them consistent with changes on other nodes.
//
// [Cluster] caches the database list and the roles. [Database] caches the schema and the statistics of one database. Each kind has its own
// rule:
//
//	schema, directory  valid under a lease, which a change ends on all nodes before it commits (lease*.go, change.go, relay.go)
//	roles              reloaded after a change is announced, and at least every 3 s (roles.go)
//	statistics         reloaded every 10 s; old ones only cost performance (statistics.go)
//
// A session sees its temporary tables and its uncommitted DDL through an [Overlay]. The steps of an online change wait for the transactions
// that use the definition before (writers.go).
//
// Package catalog defines the stored form. All types except [Overlay] are safe for concurrent use.
package catalogcache
