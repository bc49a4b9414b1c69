// Package extsort sorts the key-value pairs of a bulk load into blocks, with bounded memory (external merge sort).
//
// Keys with the same prefix form a partition, such as the rows of a table in one bucket. As long as the keys of a partition
// arrive in order, its blocks are emitted while the input continues. Other partitions are kept in
// memory, or in sorted runs in a temporary file, and are merged at the end. The key ranges of two
// blocks can overlap in two cases: a partition began in order and did not stay so, or the short
// remainders of several partitions share a block, which then spans their earlier blocks.
//
// Equal keys are all emitted, and are neighbours unless their blocks differ.
package extsort
