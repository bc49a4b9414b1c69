//go:build !linux

package machineload

// HasAffinity says that Affinity.Keep has an effect.
const HasAffinity = false

// An Affinity has no effect here, so only GOMAXPROCS limits the process.
type Affinity struct{}

// OwnAffinity returns the CPUs that this process may use now.
func OwnAffinity() Affinity { return Affinity{} }

// Keep does nothing.
func (Affinity) Keep(_, _, _ int) error { return nil }
