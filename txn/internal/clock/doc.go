// Package clock keeps a node's cluster time within the clock bound of the other nodes. Its [Monitor] compares clocks, cancels steps of
// the wall clock, fences a node whose clock is wrong, and announces timestamps. Package hlc has the arithmetic.
//
// It knows leases and stored data only through the callbacks of its [Host]. docs/internals/transactions.md#clocks has the rules.
package clock
