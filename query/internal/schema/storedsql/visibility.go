package storedsql

// A Visibility limits what the names in the body of a function can mean, whatever the caller's search path is. It is immutable.
type Visibility struct {
	// IsStored says that the body is stored SQL, in which a name without a schema is that of a built-in object.
	IsStored bool
	// Hidden has the numbers of the routines and types that no name finds, and NeedsSchema of those that only a qualified name finds.
	Hidden, NeedsSchema map[uint32]bool
}

// Hides reports whether a name with a namespace, which may be empty, must not find an object. v may be nil.
func (v *Visibility) Hides(number uint32, namespace string) bool {
	return v != nil && (v.Hidden[number] || (namespace == "" && v.NeedsSchema[number]))
}
