package agent

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

func TestHostsOnOneMachineAreNamed(t *testing.T) {
	// belowTable returns what follows the table of some hosts, which are given as NAME@MACHINE.
	belowTable := func(hosts ...string) string {
		var all Hosts
		for _, h := range hosts {
			name, machine, _ := strings.Cut(h, "@")
			all = append(all, &Host{Spec: Spec{Name: name}, Facts: Facts{Machine: machine}})
		}
		var text strings.Builder
		all.Describe(&cli.Console{Err: &text}, "host")
		return strings.SplitN(text.String(), "\n", len(hosts)+2)[len(hosts)+1]
	}
	require.Empty(t, belowTable("db1@a", "db2@b"))
	require.Empty(t, belowTable("db1@a", "db1@a"), "the table shows that a name is given twice")
	require.Equal(t, "\ndb1, db4 are on one machine, and may share its CPUs\ndb2, db5 are on one machine, and may share its CPUs\n",
		belowTable("db1@a", "db2@b", "db3@c", "db4@a", "db5@b"))
}
