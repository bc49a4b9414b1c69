// Package extsort sorts the key-value pairs of a bulk load into blocks, with bounded memory (external merge sort).
//
// Keys with the same prefix form a partition, such as the rows of a table in one bucket. As long as the keys of a partition
// arrive in order, its blocks are emitted while the input goes on. Other partitions are kept in memory, or in sorted runs in a
// temporary file, and are merged at the end. So the key ranges of two blocks overlap only if a partition began in order and did
// not stay so.
//
// Equal keys are all emitted, and are neighbours unless their blocks differ.
package extsort
