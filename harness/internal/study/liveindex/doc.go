// Package liveindex builds indexes on the user's server, watches the application's statements, and keeps the indexes that help.
//
// An index goes through these states. The record has each state on disk before its first statement is sent:
//
//	building -> watching -> kept
//	    |          |          |
//	    +----------+----------+-> removing -> removed
//
// An index that the user has changed is left, and no longer counts.
//
// manager.go has the calls, steps.go the steps, and record.go their record. session.go holds the lock and runs DDL, and catalog.go proves
// which indexes are ours. fitness.go says when none may be built, and limits.go and hold.go which. scope.go finds the statements that reach a table,
// window.go samples their counters, use.go looks for uses of an index, and verdict.go compares two windows.
//
// # Promises
//
//   - Only CREATE INDEX CONCURRENTLY, DROP INDEX CONCURRENTLY, COMMENT ON INDEX, and ANALYZE for an expression change the database. Each is
//     canceled as soon as another session waits for its lock.
//   - None runs in a read-only database, or without consent beside a standby. No read of the catalog waits long for a lock.
//   - They run in the session that holds the advisory lock. So no second Manager acts while the statement of a killed one still runs.
//   - Each step can be repeated. Review completes whatever a killed process has begun.
//   - An index stays only if the application's statements have shown a gain.
//
// A Manager is not safe for concurrent use.
package liveindex
