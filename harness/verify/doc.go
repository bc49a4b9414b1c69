// Package verify checks that a history of operations on one register per key is linearizable.
//
// It is not meant for applications, and can change in any release.
//
// Clients record each call in a History: its invocation time, its response time and its result. Check looks for an
// order of the operations that respects those times and explains every result (Herlihy and
// Wing, 1990). The search uses the porcupine library; keys are checked one by one, since a history is
// linearizable exactly if each object's part of it is.
//
// # Outcomes
//
// A call ends in one of three ways. Answered: it happened between call and
// answer. Failed: it certainly never happened, and is forgotten. Unknown, which includes calls that never end: it may
// have happened at any time from the call on, or never. A read of unknown outcome is ignored.
//
// A caller that reports a failure which did happen, or an answer it did not
// get, makes the check worthless; in doubt the outcome is unknown.
//
// # Concurrency
//
// A History is safe for concurrent use; a Call belongs to its client. A client
// makes one call at a time, and after an unknown outcome it may make the next.
//
// # Bounds
//
// A History holds a limited number of operations and says so when it is full.
// The search takes exponential time in the number of operations that overlap on
// one key, above all those of unknown outcome: spread a load over keys. It ends
// at a deadline with ErrUndecided, which is not a pass.
package verify
