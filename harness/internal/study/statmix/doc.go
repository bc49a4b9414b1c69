// Package statmix makes a workload from what a database has run: the statements and their frequencies in pg_stat_statements.
//
// That view has no values, so each parameter gets those of the column that it is compared with or written to, from a sample of its table.
// It has no transactions either: each statement becomes a script.
//
// A statement is covered only if its script has about the recorded rows and buffers per call. fidelity.go searches for such values.
// A guessed value has the mark workload.Guess, which keeps it out of the indexes that package diagnosis proposes.
// calls.go finds unusual values instead, for which a plan may fail.
//
// Only Read uses the user's server, and only reads. The samples and the trial of each script use a copy.
package statmix
