// Package advisory implements the state of an advisory lock. A [Lock] is the record that the nodes
// of a cluster change in transactions; it has the sessions that hold the lock, and those that wait
// for it in the order of their arrival.
//
// A session does not conflict with itself. It waits behind earlier ones even if it could share the lock with its holders, so
// that readers do not keep a writer waiting forever.
package advisory
