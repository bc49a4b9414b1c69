package agent

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A Layout says where a command starts the nodes of a cluster. Node i runs on host i, and further nodes begin with the first host again.
type Layout struct {
	// Nodes is the number of nodes. Default: one for each host, and three on a single one.
	Nodes int
	// Hosts are the machines. Default: this one.
	Hosts Specs
	// Latency is added to each round trip between two nodes.
	Latency time.Duration
	// Port is the first port of the nodes, if a host is remote. Default: 7410.
	Port int
}

const (
	// MaxNodesPerHost guards against a typo: each node is a process with its own caches.
	MaxNodesPerHost = 50
	// PortsPerNode are those for other nodes and for clients.
	PortsPerNode = 2

	defaultPort = 7410
	// maxLatency is beyond the farthest places on earth. At the length of a lease no node could lead.
	maxLatency = 300 * time.Millisecond
)

// DefineFlags declares all flags but --nodes, whose meaning depends on the command.
func (l *Layout) DefineFlags(fs *flag.FlagSet) {
	fs.Var(&l.Hosts, "hosts", "`machines` on which nodes are started, separated by commas: local, a destination of ssh, or pod/NAME")
	fs.IntVar(&l.Port, "port", defaultPort, "first `number` of the two ports of each node on remote hosts")
	l.DefineLatency(fs)
}

// DefineLatency declares --latency.
func (l *Layout) DefineLatency(fs *flag.FlagSet) {
	fs.DurationVar(&l.Latency, "latency", 0, "`duration` that is added to each round trip between the nodes that the command starts")
}

// Size returns the number of nodes, or 0 if the layout asks for none.
func (l *Layout) Size() int {
	if len(l.Hosts) == 1 {
		return cmp.Or(l.Nodes, 3)
	}
	return cmp.Or(l.Nodes, len(l.Hosts))
}

// FirstPort returns Port or its default.
func (l *Layout) FirstPort() int { return cmp.Or(l.Port, defaultPort) }

// Validate returns the errors of the flags.
func (l *Layout) Validate() error {
	var errs []error
	if most := MaxNodesPerHost * max(len(l.Hosts), 1); l.Nodes < 0 || l.Nodes > most {
		errs = append(errs, fmt.Errorf("--nodes is %d, expected 1 to %d", l.Nodes, most))
	} else if l.Nodes > 0 && l.Nodes < len(l.Hosts) {
		errs = append(errs, fmt.Errorf("--nodes is %d, expected at least one for each of the %d hosts", l.Nodes, len(l.Hosts)))
	}
	if l.Latency < 0 || l.Latency > maxLatency {
		errs = append(errs, fmt.Errorf("--latency %v: expected 0 to %v", l.Latency, maxLatency))
	}
	if last := 1<<16 - PortsPerNode*(l.Size()+1); l.Port < 0 || l.Port > last {
		errs = append(errs, fmt.Errorf("--port is %d, expected up to %d", l.Port, last))
	}
	return errors.Join(errs...)
}

// Describe says where the nodes and some generators run, for results. It returns "" if there are neither.
func (l *Layout) Describe(generators Specs) string {
	var parts []string
	if l.Size() > 0 {
		parts = append(parts, textfmt.Plural(l.Size(), "node")+" on "+cmp.Or(l.Hosts.names(), Local))
	}
	if l.Latency > 0 {
		parts = append(parts, fmt.Sprint(l.Latency, " added to each round trip between them"))
	}
	if len(generators) > 0 {
		parts = append(parts, "generators on "+generators.names())
	}
	return strings.Join(parts, "; ")
}

// Args returns the flags that ask for the layout.
func (l *Layout) Args() []string {
	args := []string{"--nodes", fmt.Sprint(l.Size())}
	if len(l.Hosts) > 0 {
		args = append(args, "--hosts", l.Hosts.String())
	}
	if l.Latency > 0 {
		args = append(args, "--latency", l.Latency.String())
	}
	if l.FirstPort() != defaultPort {
		args = append(args, "--port", fmt.Sprint(l.Port))
	}
	return args
}
