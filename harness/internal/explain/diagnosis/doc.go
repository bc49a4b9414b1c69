// Package diagnosis says why statements are slow and what could fix them, from the plans that have run (package trace) and the catalog. It
// reads no SQL text of the workload, and estimates no gain: phantom tune measures that.
//
// A scan is a Problem if the operators above it need few of the rows that it reads. Its conditions, the joins and the ordering above it give
// the candidates for an index: the keys that are compared for equality come first, and then one that has a range, or those of the ordering.
package diagnosis
