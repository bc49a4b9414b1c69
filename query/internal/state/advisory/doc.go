// Package advisory implements PostgreSQL's advisory locks across a cluster.
//
// A [Lock] is a row of the catalog that nodes change in transactions. It lists the sessions that hold the lock, and those that wait for it
// in the order of their arrival. A session does not conflict with itself. It waits behind earlier ones even if it could share the lock
// with its holders, so that readers do not keep a writer waiting forever.
//
// Each node has one [Manager], and each session one [Locks]. The manager renews a lease while its sessions hold locks. Other nodes take
// the locks of a dead node only after that lease has expired, and a holder's transactions commit only before then: see lease.go.
package advisory
