// Package sqlgate is the gate of phantom versus: it says whether a migration, another version of the scripts or another server makes a
// workload slower or fail, and why.
//
// command.go has the flags, gate.go the steps, and report.go and formats.go the outputs. Three things get verdicts:
//
//   - Statements. measure.go runs them on both sides. verdict.go judges their costs and failures, effects.go their rows and WAL, and
//     prepared.go what shows without a run. cause.go says why one got slower.
//   - The objects that a migration changes. demand.go says which statements can show the effects of each, and coverage.go whether these have
//     run. usage.go knows what else the application uses, values.go what they compute, and definitions.go the harm that needs no run.
//   - Its locks. quietrun.go counts the work under each, queue.go finds the transactions before them, blocking.go runs the migration
//     under the load, lockneeds.go knows who needs each, and lockverdict.go judges. conventions.go judges what depends on the tool.
//
// It also judges the indexes of phantom tune: writehazard.go says which may reject a write, and indexgate.go which make a statement slower.
//
// # Promises
//
//   - With one address the user's database is only read: see package dbcopy. The command of --migrate cannot connect to it: see package outbound.
//   - No output has a password or a value of a row: all pass package redact.
//   - A count decides by itself. A time decides only if its whole interval is beyond the threshold.
//   - A changed object that is in use and was not judged never gives status 0, unless --accept names it.
package sqlgate
