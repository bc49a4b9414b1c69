// Package atomicptr is atomic.Pointer with functions in place of methods, for the fields of types that other packages can reach.
//
// Go compiles the methods of a generic type again in each such package, but a generic function only where it is called: see
// docs/contributing.md#build-time. The functions give the same machine code as the methods.
//
// Other layers have an equal copy.
package atomicptr
