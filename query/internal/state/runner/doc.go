// Package runner provides what all parts of the SQL layer need from their node: transactions of their own, shards for new tables, the
// cluster's storage format, and the limits of memory and temporary files.
//
// [Runner.Run] is for work that must commit whatever happens to the client's transaction, such as reserving sequence numbers or
// changing an advisory lock. It creates the catalog's shard on first use.
//
// A feature that nodes of an older release cannot read must check [Runner.SupportsFormat], and fail with [ErrBeforeUpgrade] until the
// cluster's format is raised.
//
// The rows of dropped tables stay until a sweep removes them: see sweep.go.
package runner
