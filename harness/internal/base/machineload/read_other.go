//go:build !linux

package machineload

// Read returns an unknown reading.
func Read() Reading { return Reading{} }

// AvailableBytes returns 0: the memory for new processes is unknown.
func AvailableBytes() int64 { return 0 }
