package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSpecs(t *testing.T) {
	const text = "local,me@db1:/data/a=b,ssh://db2:2222,db3=10.0.0.3,db4=fd00::4:/srv,pod/agent-0,$(reboot);x"
	var all Specs
	require.NoError(t, all.Set(text))
	require.Equal(t, Specs{
		{Name: Local}, {Name: "me@db1", Parent: "/data/a=b"}, {Name: "ssh://db2:2222"}, {Name: "db3", IP: "10.0.0.3"},
		{Name: "db4", IP: "fd00::4", Parent: "/srv"}, {Name: "pod/agent-0"}, {Name: "$(reboot);x"},
	}, all)
	require.Equal(t, text, all.String())
	for _, wrong := range []string{"", "a,,b", "pod/", "-oProxyCommand=x", "pod/--all", "a b", "a:/b\nc", "a=b", "a=", "2", "a:2222", "a:~/data"} {
		require.Error(t, new(Specs).Set(wrong), wrong)
	}
}

func TestLayout(t *testing.T) {
	require.Empty(t, new(Layout).Describe(nil))
	require.Equal(t, "3 nodes on local; 2ms added to each round trip between them; generators on g", (&Layout{Nodes: 3, Latency: 2 * time.Millisecond}).Describe(Specs{{Name: "g"}}))
	one, four := Specs{{Name: Local}}, make(Specs, 4)
	for want, l := range map[int]Layout{0: {}, 2: {Nodes: 2}, 3: {Hosts: one}, 4: {Hosts: four}, 36: {Hosts: four, Nodes: 36}} {
		require.Equal(t, want, l.Size())
		require.NoError(t, l.Validate())
	}
	for want, l := range map[string]Layout{
		"1 to 50": {Nodes: 51}, "each of the 4 hosts": {Nodes: 3, Hosts: four}, "--latency": {Latency: time.Second}, "--port": {Nodes: 3, Port: 65533},
	} {
		require.ErrorContains(t, l.Validate(), want)
	}
}
