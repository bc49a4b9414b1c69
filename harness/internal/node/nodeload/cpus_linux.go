package nodeload

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

const hasAffinity = true

// An affinity has the CPUs on which the kernel runs a process.
type affinity struct{ allowed unix.CPUSet }

func ownAffinity() (a affinity) {
	_ = unix.SchedGetaffinity(0, &a.allowed) // keep fails with an empty set
	return a
}

// keep confines all threads to a range of the allowed CPUs.
func (a affinity) keep(from, to int) error {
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
		threads, err := os.ReadDir("/proc/self/task")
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
