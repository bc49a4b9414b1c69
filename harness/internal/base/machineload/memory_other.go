//go:build !linux && !darwin

package machineload

// AvailableBytes returns 0: the memory for new processes is unknown.
func AvailableBytes() int64 { return 0 }
