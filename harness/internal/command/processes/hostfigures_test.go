package processes

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

func TestOtherProgramsAndBusyClients(t *testing.T) {
	// figures returns those of a second on two hosts with four CPUs: one with a node, and one with a generator.
	figures := func(machines [2]string, busy, own [2]time.Duration) map[string]float64 {
		var hosts agent.Hosts
		before, after, values := reading{hosts: make([]agent.Usage, 2)}, reading{}, map[string]float64{}
		for i, m := range machines {
			hosts = append(hosts, &agent.Host{Facts: agent.Facts{Machine: m, CPUs: 4}})
			after.hosts = append(after.hosts, agent.Usage{Busy: busy[i] * time.Second, All: 4 * time.Second, Own: own[i] * time.Second, Processors: 4})
		}
		addHostFigures(values, hosts, 1, before, after, time.Second)
		return values
	}
	const other, clients = machineload.Unit, validate.ClientsUnit
	type times = [2]time.Duration
	require.Equal(t, map[string]float64{"cpu-busy": 1, clients: 0.25}, figures([2]string{"a", "a"}, times{4, 4}, times{3, 1}), "they share a machine")
	require.Equal(t, map[string]float64{"cpu-busy": 1, clients: 0.25, other: 0.25}, figures([2]string{"a", "b"}, times{4, 1}, times{3, 1}))
	require.Equal(t, map[string]float64{"cpu-busy": 0.25, clients: 0.25, other: 0.5}, figures([2]string{"a", "b"}, times{1, 3}, times{1, 1}))
	require.Equal(t, map[string]float64{"cpu-busy": 0.25, clients: 1}, figures([2]string{"a", "b"}, times{1, 4}, times{1, 4}))
}
