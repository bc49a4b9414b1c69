// Package harness measures systems in Go benchmarks: many concurrent clients, latency percentiles and costs per
// operation, on a line that benchstat can read.
//
// A benchmark starts a system and passes an operation to Run:
//
//	func TestMain(m *testing.M) { harness.Main(m) }
//
//	func BenchmarkPropose(b *testing.B) {
//		for _, clients := range harness.Axis("clients", 1, 64, 256) {
//			b.Run(harness.Name("clients", clients), func(b *testing.B) {
//				sys := boot(b, harness.DurableDir(b))
//				harness.Run(b, harness.Spec{Clients: clients, Counters: sys.Counters},
//					func(c *harness.Client) error { return sys.Put(c.Context, c.Rand.Uint64()) })
//			})
//		}
//	}
//
// By default the clients are a closed loop: each starts an operation when its last one has returned. With a Schedule
// the loop is open: operations start when they are due, and latencies count from then, so that there is no
// coordinated omission. With a Mix there are several kinds of operations. Each kind has a line of its own, which
// -bench cannot select, but benchfilter can. Capacity searches the highest rate within a service level. The examples
// show each of these. Package load has schedules, keys and sizes.
//
// Run is for operations of at least 5 us, and Micro for shorter ones. Events is for large events that measure their
// own time, such as elections. Twin runs a fixed list of operations in virtual time, for counts that repeat.
//
// # Promises
//
//   - Each sample starts a new system. Samples share nothing unless the benchmark shares it, so -count=10 means ten
//     systems.
//   - With -benchtime=Nx exactly N operations are measured, and all clients are busy until nearly the end.
//   - The measured time ends when the last operation has returned.
//   - A run with inconsistent results is repeated once. If they are inconsistent again, its line only has the unit
//     "invalid".
//   - So is a run during which the wall clock was set or the process was suspended, if that took 5 % of its time or
//     operations failed. A remark calls it disturbed, and it fails no benchmark. Events and Micro do not repeat it.
//   - A percentile is printed if at least ten values are beyond it.
//   - A value that cannot be measured is missing, and not zero. So is the processor time of an open loop, which
//     includes that of the load generator.
//   - If other programs took 15 % or more of the CPU time that the benchmark may use,
//     the line has their share as other-cpu (Linux only).
//   - A durable case is skipped if the directory is not on a disk (see DurableDir).
//   - Standard output only has the benchmark format. Remarks are on standard error, after a "#".
//
// # Modes
//
// A mode is a set of default parameters (PHANTOM_MODE). If the user gives no -benchtime, it also determines the
// length of a case. In the standard mode, benchmarks whose name begins with BenchmarkTransactions or BenchmarkQueries
// run a number of operations, those whose name ends in OverTime take a minute, and all others 2 s. PHANTOM_DURATION
// sets the length of all cases that run for a time. Main runs package testing once for each length.
//
// # Parameters
//
// A parameter is set by the environment (PHANTOM_CLIENTS=8), or by a flag after the packages (go test -bench=. ./...
// -phantom.clients=8). The flag has precedence. If the flag is before the packages, the go command only tests the
// current directory and passes the packages to the test binary; Main returns an error for that.
//
// # Evidence
//
// These options record more than the benchmark line:
//
//   - go test -artifacts -outputdir=DIR writes a record of each sample, the latencies and meters of each interval,
//     and the totals of all meters. Each process describes its machine, and measures its disk and loopback once.
//     Package artifact reads the files.
//   - PHANTOM_PROFILE=cpu,heap,mutex,block,trace adds profiles of the measured part. The record then says that the
//     results were affected by profiling.
//   - PHANTOM_METRICS=127.0.0.1:9464 serves counters and quantiles of the running benchmark at /metrics in the format
//     of Prometheus, and the profiles of package net/http/pprof. Without a host it listens on the loopback interface.
//   - The long-running mode detects leaks and drift: growing memory, goroutines and disk use, and deteriorating rates
//     and latencies. It uses the trend of the last two thirds of a run with at least 45 intervals, and reports on
//     standard error and in the record.
//
// The length of an interval is 1/200 of the requested length, and at least 100 ms. If the length is not known in
// advance, adjacent intervals are merged whenever there are 400. Recording intervals takes about 10 ns of processor
// time per operation, and 20 us per interval.
//
// # Concurrency
//
// Parameters do not change after Main has read them. Call Run, Events and Micro on the goroutine of the benchmark.
// Many clients call an Op concurrently.
//
// # Imports
//
// This package and its subpackages, except target, scale and those that run, copy or simulate a database, import no
// other part of the project. A system is passed in as functions, so that the tests of every layer can use the
// harness without compiling the layers above.
package harness
