// Package numeric implements PostgreSQL's type numeric: decimal numbers of arbitrary precision, NaN and the
// infinities.
//
// Each result has the scale that PostgreSQL 15 gives it, and is rounded half away from zero. NaN equals itself and is
// greater than all other numbers. Operations allocate; package value computes with 128 bits where it can, and calls this
// package for the rest.
//
// A Number is immutable and safe for concurrent use.
package numeric
