// Package batch stores rows as column vectors, each a slice of one Go type, so that
// operators process many rows in loops over plain numbers (vectorized execution).
//
// A [Batch] can select some of its rows instead of removing the others. Batches and vectors are for one
// goroutine, and are reused for the next rows: to keep rows, append them to other vectors.
package batch
