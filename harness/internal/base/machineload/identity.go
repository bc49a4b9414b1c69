package machineload

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"runtime"
)

// Identity returns a short text that is the same for all processes under one kernel, also in different containers. It tells nothing about
// the machine.
func Identity() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		name, _ := os.Hostname() // without one, machines seem to be the same
		id = []byte(name)
	}
	sum := sha256.Sum256(id)
	return hex.EncodeToString(sum[:4])
}

// UsableCPUs returns how many CPUs this process can keep busy, by its affinity, its quota and GOMAXPROCS.
func UsableCPUs() float64 {
	cpus := float64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0)))
	if _, _, allowed := Read().Times(); allowed > 0 { // the affinity may have changed since the start
		cpus = min(cpus, float64(allowed))
	}
	if quota := ReadQuota().CPUs; quota > 0 {
		cpus = min(cpus, quota)
	}
	return cpus
}
