// Package forward has the parts of running a session's work at the leaseholder of its rows that need no session.
//
// Work is one whole transaction: a statement outside a transaction block, or the statements of a query string or a pipeline. The node of
// the session is its origin. There a [Probe] watches the work begin, and stops it before its first request to another node. The origin
// then sends a [Request] by txn.Client.Forward, which guarantees that the work commits at most once, and gets a [Reply]. [Hints] remember
// what earlier runs of a statement have shown. docs/internals/forwarding.md has the design.
//
// Hints are safe for concurrent use. The other types belong to one session.
package forward
