package phantomdb

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"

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
	return int64(min(total, memoryHigh(os.DirFS("/")), math.MaxInt64))
}

// memoryHigh returns the lowest memory.high (systemd's MemoryHigh=) of the process's control group and its parents. Above it the kernel
// does not kill the process, but slows it down to a crawl.
func memoryHigh(root fs.FS) uint64 {
	const mount = "sys/fs/cgroup"
	lowest := uint64(math.MaxUint64)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has it
	for line := range strings.Lines(string(groups)) {
		group, isUnified := strings.CutPrefix(strings.TrimSpace(line), "0::")
		for dir := path.Join(mount, group); isUnified && strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, dir+"/memory.high")
			if limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil { // otherwise "max"
				lowest = min(lowest, limit)
			}
		}
	}
	return lowest
}
