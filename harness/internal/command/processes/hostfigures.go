package processes

import (
	"runtime"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

// addHostFigures adds what may have limited a sample apart from the database: the CPUs of a host, their quota, other programs, and the
// CPUs of the clients. The first hosts have the nodes, and the others the generators.
func addHostFigures(values map[string]float64, hosts agent.Hosts, withNodes int, before, after reading, elapsed time.Duration) {
	raise := func(unit string, v float64) { values[unit] = max(values[unit], v) }
	controller := after.controller - before.controller
	raise(validate.ClientsUnit, controller.Seconds()/elapsed.Seconds()/float64(runtime.GOMAXPROCS(0)))
	for i, h := range hosts {
		u, earlier := after.hosts[i], before.hosts[i]
		others := u.Busy - earlier.Busy
		for j, neighbor := range hosts {
			if neighbor.Machine == h.Machine {
				others -= after.hosts[j].Own - before.hosts[j].Own
			}
		}
		if h.IsHere() {
			others -= controller
		}
		if share, _ := machineload.OthersShare(others, u.All-earlier.All, u.Processors, h.CPUs); share >= machineload.Busy {
			raise(machineload.Unit, share)
		}
		if i >= withNodes {
			raise(validate.ClientsUnit, (u.Own-earlier.Own).Seconds()/elapsed.Seconds()/float64(h.CPUs))
			continue
		}
		raise("cpu-busy", u.BusySince(earlier))
		if share := u.Quota.ThrottledSince(earlier.Quota); share > values[validate.ThrottledUnit] {
			values[validate.ThrottledUnit], values[validate.QuotaUnit] = share, u.Quota.CPUs
		}
	}
}
