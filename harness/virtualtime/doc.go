// Package virtualtime runs tests in the virtual time of testing/synctest, in parallel with each other.
//
// It is not meant for applications, and can change in any release.
//
// The clock advances only while all goroutines of a test wait, so timeouts cost nothing, and a busy machine cannot
// change their order. A test must keep these rules:
//
//   - Work takes no time. A loop that waits for the clock must sleep, or use links with a delay.
//   - A goroutine that waits for a mutex stops the clock, and so does one that waits for a socket.
//   - Allocation counts and lists of goroutines include the other tests. Use synctest.Test for those.
package virtualtime
