// Package server answers the requests of package protocol. A [Participant] serves one node, and has a [Leaseholder] for each shard that the
// node leads. It also recovers abandoned transactions, and collects garbage.
//
// It knows no client. Coordinators record their transactions in its [Registry], from which it answers questions about them. A client on
// the same node calls a Leaseholder directly, after [Leaseholder.AdmitsLocal]. These calls take concrete types, so that their requests
// stay on the stack.
//
// Package txn has aliases of [Rows] and [ForwardedWork], so their exported members are public. Package txn also has the tests that need
// a cluster. docs/internals/transactions.md describes the protocols.
package server
