// Package tune implements phantom tune: it finds indexes and settings that make a workload faster, by measuring them on a copy of the
// database.
//
// tuner.go has the steps. checkup.go reads the plans. indexes.go and settings.go propose changes, from packages diagnosis and search;
// knobs.go lists the settings. lab.go runs the workload in a configuration, and pairs.go decides from pairs of runs whether a change
// gains. copy.go sets the knobs of the copy, which package dbcopy keeps. journal.go lets a run resume. report.go and page.go write the results.
// apply.go has the rounds of --apply, which hand the confirmed indexes to package liveindex, and report_applied.go their part of the report.
// harm.go passes each index through the SQL gate.
//
// # Promises
//
//   - Without --apply and --undo the user's database is only read: see package dbcopy.
//   - A change is recommended only after fresh pairs have confirmed it, on top of the changes before it. Only these pairs give its figures.
//   - No setting that is tried weakens durability or isolation.
package tune
