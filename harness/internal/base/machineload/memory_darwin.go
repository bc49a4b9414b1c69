package machineload

import "golang.org/x/sys/unix"

// AvailableBytes returns the memory that new processes can take, 0 if that is unknown. macOS compresses or swaps that of other programs.
func AvailableBytes() int64 {
	total, _ := unix.SysctlUint64("hw.memsize")
	return int64(total / 4 * 3)
}
