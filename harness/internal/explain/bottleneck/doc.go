// Package bottleneck names what limits an SQL load. It collects the load's account (package accounting): from PhantomDB's nodes, or from
// samples of PostgreSQL's wait events. The plans of the slowest statements, and the clients' conflicts, can then explain its largest part.
//
// An Observer collects the server's part of the Evidence while the load runs. Judge makes findings of it.
//
// # Promises
//
//   - An Observer needs only SQL, and commits nothing. After the load it runs the scripts of the slowest statements again, and rolls them
//     back (package trace).
//   - Evidence that a server does not give is missing, and is no error.
//   - A load below its limit gets a finding only for wasted work or long waits.
package bottleneck
