// Package sqlgate is the gate of phantom versus: it says whether a migration, another version of the scripts or another server makes a
// workload slower or fail, and why.
//
// command.go has the flags, and gate.go the steps. measure.go collects counts and times of both sides, and verdict.go judges each statement.
// migration.go reads the change, locks.go finds the locks that it holds while it reads large tables, and blocking.go runs it under the load.
// cause.go says why a statement got slower, and report.go and formats.go write the results.
//
// # Promises
//
//   - With one address the user's database is only read: see package dbcopy.
//   - No output has a password or a value of a row: all pass redact.go.
//   - A count decides by itself. A time decides only if its whole interval is beyond the threshold.
package sqlgate
