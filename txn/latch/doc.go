// Package latch serializes requests that touch the same keys while they are evaluated,
// replicated and applied: for microseconds to milliseconds. Locks, which a transaction holds until its end, are in
// package lock.
//
// It is not meant for applications, and can change in any release.
//
// A request acquires all of its latches at once, each on a key or on a span of keys, in one of three
// modes:
//
//	        Read  Add  Write
//	Read     yes   -     -
//	Add       -   yes    -      Add: increments, which commute
//	Write     -    -     -
//
// A writer whose result is known can pass on its latch on a key ([Guard.AdmitNext]) before it is
// replicated. The next request that waits in mode Chain then proceeds, and builds on that result. All
// others still wait. Otherwise Chain is like Write.
//
// # Guarantees
//
//   - A request waits for all earlier requests that conflict with it, granted or waiting. So none
//     starves, and since a request enters the queues of all its keys in one step, there is an order in
//     which all can proceed: no deadlock.
//   - A request without conflicts does not wait.
//
// # Algorithm
//
// Each key has one queue of point latches, whose granted part is a prefix of one mode: acquire and
// release cost the same however long the queue is. Points and spans count each other one by one.
// Spans are few, and every point is compared with all of them. A latch of [Keys] is a span
// with holes.
//
// # Invariants
//
//  1. In the queue of a key exactly the longest prefix whose latches are compatible with each other is
//     clear: no other point blocks those. The prefix has one mode, except that one chained latch may
//     follow those that were passed on.
//  2. The count of a request is the number of its points that are not clear, plus the number of pairs
//     of one of its latches and a conflicting one of an earlier request, at least one of which is a
//     span. The request is granted exactly if the count is 0.
//  3. No empty queue is kept, except that of the key "".
//
// # Concurrency
//
// A Manager is safe for concurrent use. A Guard may be released by any goroutine.
package latch
