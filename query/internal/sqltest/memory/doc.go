// Package memory runs SQL statements on tables in memory, for tests. An [Answer] executes
// the plans: package naive, or package exec in one of its modes.
//
// Rows have the same keys and encoding as in a cluster, and tables can have any number of buckets. A transaction
// can only be rolled back.
package memory
