package syncmap

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

// A Map is a sync.Map that is allocated at its first use. The zero value is empty.
type Map struct {
	_ [0]atomic.Int32 // makes go vet report a copy
	m unsafe.Pointer  // a *sync.Map
}

// mapOf is no method, since its result would lead importers to the type.
func mapOf(m *Map) *sync.Map {
	if atomic.LoadPointer(&m.m) == nil {
		atomic.CompareAndSwapPointer(&m.m, nil, unsafe.Pointer(new(sync.Map)))
	}
	return (*sync.Map)(atomic.LoadPointer(&m.m))
}

// Load returns the value for a key, and whether there is one.
func (m *Map) Load(key any) (value any, ok bool) { return mapOf(m).Load(key) }

// Store sets the value for a key.
func (m *Map) Store(key, value any) { mapOf(m).Store(key, value) }

// LoadOrStore returns the value for a key if there is one, and otherwise stores and returns the given value.
func (m *Map) LoadOrStore(key, value any) (actual any, loaded bool) {
	return mapOf(m).LoadOrStore(key, value)
}

// Delete removes a key.
func (m *Map) Delete(key any) { mapOf(m).Delete(key) }

// CompareAndDelete removes a key if its value is old, and reports whether it did.
func (m *Map) CompareAndDelete(key, old any) bool { return mapOf(m).CompareAndDelete(key, old) }

// Range yields the keys and values. They need not be those of one moment.
func (m *Map) Range(yield func(key, value any) bool) { mapOf(m).Range(yield) }
