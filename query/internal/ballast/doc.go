// Package ballast makes the garbage collector run less often in tests.
//
// Tests of SQL allocate gigabytes while only a few megabytes are live, and so spend a quarter of their CPU time in the
// collector. A ballast raises the heap goal by a fixed amount; a higher GOGC would multiply the heaps of large tests.
package ballast
