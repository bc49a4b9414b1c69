package nodeload

import (
	"os"
	"runtime"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
)

// A cpuSet is what a process may use at its start.
type cpuSet struct {
	threads  int // GOMAXPROCS, which heeds a quota
	affinity machineload.Affinity
}

func ownCPUs() cpuSet { return cpuSet{runtime.GOMAXPROCS(0), machineload.OwnAffinity()} }

// use gives the process the part of the set that a request asks for, if it does. The nodes of one machine choose the same half.
func (s cpuSet) use(r *Request) error {
	all := min(s.threads, runtime.NumCPU())
	var from, to int
	switch {
	case r.Kind == AllCPUs:
		runtime.GOMAXPROCS(s.threads)
		return s.affinity.Keep(os.Getpid(), 0, runtime.NumCPU())
	case r.Kind == HalfCPUs:
		to = max(all/2, 1)
	case r.Kind == OwnCPUs && machineload.HasAffinity && all == runtime.NumCPU(): // under a quota no CPU is the node's own
		from, to = shareOf(all, r.Place, r.Places)
	default:
		return nil
	}
	if machineload.HasAffinity {
		runtime.GOMAXPROCS(to - from + s.threads - all) // with the server's spare thread
	} else {
		runtime.GOMAXPROCS(to - from)
	}
	return s.affinity.Keep(os.Getpid(), from, to)
}

// shareOf returns the range of CPUs of one among several nodes. Neighbours both get a CPU that an even division would cut.
func shareOf(cpus, place, places int) (from, to int) {
	return cpus * place / places, (cpus*(place+1) + places - 1) / places
}
