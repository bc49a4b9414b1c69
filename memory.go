package phantomdb

import (
	"math"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// availableMemoryBytes returns the memory that the process can use: that of the machine, or the lowest limit of its
// control group and their parents, which systemd and containers set.
func availableMemoryBytes() int64 {
	total, err := memlimit.FromSystem()
	if err != nil {
		total = defaultMachineBytes
	}
	if limit, err := memlimit.FromCgroup(); err == nil {
		total = min(total, limit)
	}
	return int64(min(total, math.MaxInt64))
}
