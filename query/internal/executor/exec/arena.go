package exec

import "unsafe"

// An arena copies short strings into shared allocations. It never reuses their memory, so they stay valid, and each keeps its neighbours
// alive. It is for one goroutine. A nil arena allocates each string.
type arena struct{ free []byte }

// arenaRowBytes is the size of an allocation for rows, which rarely outlive their statement. Keys have sharedKeyBytes.
const arenaRowBytes = 8 << 10

// add returns a copy of s. chunkBytes is the size of a new allocation.
func (a *arena) add(s []byte, chunkBytes int) string {
	if a == nil || len(s) > chunkBytes/4 {
		return string(s)
	}
	if len(s) > len(a.free) {
		a.free = make([]byte, chunkBytes)
	}
	own := a.free[:copy(a.free, s)]
	a.free = a.free[len(own):]
	return borrowText(own)
}

// borrowText returns b as a string, without a copy. b must not be modified afterwards.
func borrowText(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// borrowBytes returns s as bytes, without a copy. The caller must not modify them.
func borrowBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
