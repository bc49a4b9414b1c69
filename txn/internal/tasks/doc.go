// Package tasks runs the goroutines of a node's transactions: a [Group] for background work, and a [Queue] for requests that go out
// concurrently. Both are safe for concurrent use, and their zero values are ready.
package tasks
