// Package load defines what a workload requests and when: arrival schedules, the
// distributions of keys and sizes, and mixes of operations.
//
// A Schedule returns the moments at which operations are meant to start, regardless of how long
// they take. Latencies are measured from these moments, so an operation that waits behind a
// stalled one is charged for the wait. A client that starts the next operation after the last
// one has returned never measures that: it stops sending while the system stalls. This is
// coordinated omission.
//
//	load.Poisson(5000)                 arrivals of many independent users
//	load.Ramp(100, 10_000)             from one rate to another over the run
//	load.Step(1000, 2000, 4000)        pieces of equal length
//	load.Spike(1000, 10_000, 0.1)      a tenth of the run at ten times the rate
//	load.Sine(1000, 800, 3)            three waves
//	load.Replay(file)                  as recorded
//
// # Promises
//
//   - Everything follows from values and seeds: no clock, no goroutine, no
//     random source of its own. The same seed gives the same workload.
//   - A schedule is generated as it is read and never held in memory, but for
//     a recorded one, whose size is bounded.
//   - Drawing a key, a size or a kind allocates nothing.
//
// # Concurrency
//
// Schedules, distributions and mixes do not change and may be shared. What
// draws from them, a *rand.Rand or a Starts, belongs to one goroutine.
package load
