// Package libm has elementary functions of float64 that round correctly: exponentials, logarithms,
// powers and trigonometric functions.
//
// Those of package math have errors of several units in the last place, which differ between
// processors: its Log10(1000) is 2.9999999999999996. This package computes in double-double
// arithmetic (T. J. Dekker, "A floating-point technique for extending the available precision",
// 1971). Inverse functions start from an approximation and correct it by one step of
// Newton's method. About one argument in 2^40, whose exact result is close to the middle between
// two floats, gets the wrong one of them.
//
// The hyperbolic functions and [RoughLog] may be off by two units in the last place, but by the
// same on all processors.
//
// Go may fuse a product with a later sum into one instruction, which rounds only once, and does so
// on arm64. A conversion forbids that, so float64(a*b) is never redundant here, or anywhere else
// that computes a result of SQL. .ci/check/arm64 finds a missing one.
//
// Results for arguments outside of a function's domain, and near overflow and underflow, are those
// of package math. All functions are safe for concurrent use.
package libm
