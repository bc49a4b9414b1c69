// Package interrupt stops a computation whose statement was canceled or has timed out.
//
// The statement's context is the only signal. Code whose time is not linear in its input polls the context, with [Check], or with
// a [Poller] if its iterations are too short to poll in each. Once the context has ended, these unwind the stack to the nearest
// deferred [Catch], like PostgreSQL's CHECK_FOR_INTERRUPTS. So comparators and recursive rewrites need no error result, and code
// that ignores errors, such as a jsonpath condition or constant folding, cannot swallow the cancellation.
//
// Unwinding is a panic. The code between Catch and the poll must run in one goroutine, and leave no shared state half changed.
// Code that returns errors anyway can use [Poller.Err] instead, which needs no Catch.
package interrupt
