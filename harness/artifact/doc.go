// Package artifact defines, writes and reads the files that a benchmark produces in addition to its result line.
//
// Under go test -artifacts every sample has a directory of its own:
//
//	sample.json   name, values and conditions of one benchmark line
//	latency.hlog  latencies of each interval, in the log format of HdrHistogram
//	series.json   ops, quantiles and meters of each interval
//	meters.json   every meter over the measured part
//	cpu.pprof …   profiles, if requested
//	account.json  with cpu.pprof: where the time of PhantomDB's operations went; package advice reads it
//
// A case that could not be measured leaves missing.json instead, and each
// process one environment.json, to which its samples refer by id. Package testing chooses the directories; Load finds
// the records by name, at any depth.
//
// # Guarantees
//
//   - Records are written atomically, by renaming a temporary file.
//   - An unmeasured value is absent, or null in a column, and never zero.
//   - A sample can be bound to its line in the text: Tree.Bind compares
//     package, name and the values as printed.
//   - A reader ignores fields that it does not know, so that a writer may add
//     some, and refuses a schema that it does not know.
//   - Reading is safe on untrusted files: sizes and counts are bounded,
//     symbolic links and pipes are not followed, and an error names the file,
//     the invalid value and the expected one.
//
// # Concurrency
//
// The values are plain data. A Tree belongs to one goroutine.
package artifact
