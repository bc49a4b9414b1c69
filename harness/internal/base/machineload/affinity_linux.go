package machineload

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// HasAffinity says that Affinity.Keep has an effect.
const HasAffinity = true

// An Affinity has the CPUs on which the kernel runs a process.
type Affinity struct{ allowed unix.CPUSet }

// OwnAffinity returns the CPUs that this process may use now.
func OwnAffinity() (a Affinity) {
	_ = unix.SchedGetaffinity(0, &a.allowed) // Keep fails with an empty set
	return a
}

// Keep confines all threads of a process to a range of the allowed CPUs.
func (a Affinity) Keep(pid, from, to int) error {
	var kept unix.CPUSet
	for cpu, place := 0, 0; place < min(to, a.allowed.Count()); cpu++ {
		if !a.allowed.IsSet(cpu) {
			continue
		}
		if place >= from {
			kept.Set(cpu)
		}
		place++
	}
	// A new thread inherits the CPUs of its parent, which may not have had its turn yet.
	for done, known := map[int]bool{}, -1; len(done) > known; {
		known = len(done)
		threads, err := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/task")
		if err != nil {
			return err
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name())
			if err := unix.SchedSetaffinity(id, &kept); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
			done[id] = true
		}
	}
	return nil
}
