package catalog

import "sync"

// derivedValues has the results of Derive by key.
type derivedValues struct{ byKey sync.Map }

// get returns the value for a key, and computes it if there is none. Concurrent calls may each compute it, and return the same one.
func (d *derivedValues) get(key string, compute func() any) any {
	value, found := d.byKey.Load(key)
	if !found {
		value, _ = d.byKey.LoadOrStore(key, compute())
	}
	return value
}
