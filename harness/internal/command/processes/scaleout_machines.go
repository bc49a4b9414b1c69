package processes

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

// What a process of the scaling needs at most.
const (
	bytesPerProcess = 120 << 20
	processesPerCPU = 51
)

// machines has the resources of all hosts together.
type machines struct {
	cpus           int
	availableBytes int64
}

// measureMachines counts each machine of the hosts once.
func (s *session) measureMachines(ctx context.Context) (m machines, _ error) {
	hosts, err := agent.StartAll(ctx, s.hostSpecs())
	if err != nil {
		return m, err
	}
	defer hosts.Close()
	isCounted := map[string]bool{}
	for _, h := range hosts {
		if isCounted[h.Machine] {
			continue
		}
		isCounted[h.Machine] = true
		m.cpus, m.availableBytes = m.cpus+h.CPUs, m.availableBytes+h.AvailableBytes
	}
	return m, nil
}

func (s *session) hostSpecs() agent.Specs {
	if len(s.Layout.Hosts) == 0 {
		return agent.Specs{{Name: agent.Local}}
	}
	return s.Layout.Hosts
}

// fitting returns the sizes that the machines can run beside their references, and says why it leaves the others out.
func (m machines) fitting(sizes []int) (_ []int, leftOut string) {
	for i, nodes := range sizes {
		processes := processesOf(nodes)
		neededCPUs, neededBytes := (processes+processesPerCPU-1)/processesPerCPU, int64(processes)*bytesPerProcess
		if neededCPUs > m.cpus || neededBytes > m.availableBytes {
			return sizes[:i], fmt.Sprintf("%d nodes and their reference need %s and %sB of memory, and there are %d and %sB free",
				nodes, textfmt.Plural(neededCPUs, "CPU"), textfmt.SI(float64(neededBytes)), m.cpus, textfmt.SI(float64(m.availableBytes)))
		}
	}
	return sizes, ""
}
