package bottleneck

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A localReading has the CPU times of this machine.
type localReading struct {
	at                       time.Time
	own, machine, postgreSQL time.Duration
	machineCPUs              int
}

// readLocal reads the CPU times. backend is a process of a PostgreSQL on this machine, or 0.
func readLocal(backend int) localReading {
	user, system, _ := measure.CPU()
	r := localReading{at: time.Now(), own: user + system, postgreSQL: machineload.FamilyTime(backend, "postgres")}
	r.machine, _, r.machineCPUs = machineload.Read().Times()
	return r
}

// since returns the resources of this process, and of a local PostgreSQL. The CPU time of that is 0 if it is unknown, as in a container.
func (r localReading) since(earlier localReading) (own, postgreSQL accounting.Node) {
	cpus := func(d time.Duration) float64 { return max(0, float64(d)/float64(max(r.at.Sub(earlier.at), 1))) }
	own = accounting.Node{Machine: machineload.Identity(), MachineCPUs: float64(r.machineCPUs), MachineUsedCPUs: cpus(r.machine - earlier.machine)}
	postgreSQL = own
	own.CPUs, own.UsedCPUs = machineload.UsableCPUs(), cpus(r.own-earlier.own)
	postgreSQL.CPUs, postgreSQL.UsedCPUs = own.MachineCPUs, cpus(r.postgreSQL-earlier.postgreSQL)
	return own, postgreSQL
}
