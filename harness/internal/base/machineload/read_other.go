//go:build !linux

package machineload

import "time"

// ProcessTime returns 0: only Linux tells the CPU time of another process.
func ProcessTime(int) time.Duration { return 0 }

// Read returns an unknown reading.
func Read() Reading { return Reading{} }
