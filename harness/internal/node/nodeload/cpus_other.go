//go:build !linux

package nodeload

const hasAffinity = false

// An affinity has no effect here, so only GOMAXPROCS limits the process.
type affinity struct{}

func ownAffinity() affinity { return affinity{} }

func (affinity) keep(int, int) error { return nil }
