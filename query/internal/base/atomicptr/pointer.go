package atomicptr

import (
	"sync/atomic"
	"unsafe"
)

// A Pointer is an atomic *T. The zero value is nil. It must not be copied after its first use.
type Pointer[T any] struct {
	_ [0]*T           // forbids a conversion between the Pointers of two types
	_ [0]atomic.Int32 // makes go vet report a copy
	p unsafe.Pointer
}

// Load returns the value of x.
func Load[T any](x *Pointer[T]) *T { return (*T)(atomic.LoadPointer(&x.p)) }

// Store sets x to v.
func Store[T any](x *Pointer[T], v *T) { atomic.StorePointer(&x.p, unsafe.Pointer(v)) }

// Swap sets x to v, and returns the previous value.
func Swap[T any](x *Pointer[T], v *T) *T { return (*T)(atomic.SwapPointer(&x.p, unsafe.Pointer(v))) }

// CompareAndSwap sets x to v if its value is old, and reports whether it was.
func CompareAndSwap[T any](x *Pointer[T], old, v *T) bool {
	return atomic.CompareAndSwapPointer(&x.p, unsafe.Pointer(old), unsafe.Pointer(v))
}
