package testbed

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
)

func host(name string, f agent.Facts) *agent.Host {
	return &agent.Host{Spec: agent.Spec{Name: name}, Facts: f}
}

func TestClocksAreComparedWithEachOther(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		a, b, roundTrip time.Duration
		want            string
	}{
		{time.Hour, time.Hour, ms, ""}, // only the controller's clock is wrong
		{-200 * ms, 200 * ms, ms, "the clock of b is 400ms ahead of that of a"},
		{300 * ms, 0, ms, "the clock of a is 300ms ahead of that of b"},
		{300 * ms, 0, 100 * ms, ""}, // within the error of the measurement
	} {
		err := checkClocks(agent.Hosts{host("a", agent.Facts{ClockOffset: c.a, RoundTrip: c.roundTrip}), host("b", agent.Facts{ClockOffset: c.b, RoundTrip: c.roundTrip})})
		if c.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.want)
		}
	}
}

func TestEachFullDiskIsNamed(t *testing.T) {
	err := checkDisks(agent.Hosts{host("a", agent.Facts{FreeBytes: 1e6}), host("b", agent.Facts{FreeBytes: minFreeBytes}), host("c", agent.Facts{})})
	require.Regexp(t, `^a: its disk has 1.*MB free, .* such as a:/data\nc: its disk has 0.*$`, err.Error())
}

func TestClientsNeedARouteToTheSQLPort(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	f := &Cluster{Hosts: agent.Hosts{host("db1", agent.Facts{Address: "127.0.0.1"})}, network: &network{firstPort: l.Addr().(*net.TCPAddr).Port - sqlPort}}
	require.NoError(t, f.checkRoutes(t.Context(), clientHosts(faults.Options{}), 1, sqlPort))
	require.NoError(t, l.Close())
	require.ErrorContains(t, f.checkRoutes(t.Context(), clientHosts(faults.Options{}), 1, sqlPort), "the clients cannot reach db1")
}
