package testbed

import (
	"context"
	"errors"
	"runtime"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
)

// startHosts starts the agents of a cluster, by default one on this machine.
func startHosts(ctx context.Context, specs agent.Specs) (agent.Hosts, error) {
	if runtime.GOOS == "windows" {
		return nil, errors.New("to start nodes needs the signals of Linux or macOS")
	}
	if len(specs) == 0 {
		specs = agent.Specs{{Name: agent.Local}}
	}
	return agent.StartAll(ctx, specs)
}

// StartCluster starts a cluster with temporary data. Before, it prints the facts of the hosts that the layout names, and checks them.
func StartCluster(ctx context.Context, c *cli.Console, o faults.Options, program string) (*Cluster, error) {
	hosts, err := startHosts(ctx, o.Hosts)
	if err != nil {
		return nil, err
	}
	f := &Cluster{
		Hosts: hosts, Program: program, Flags: o.Flags, Env: o.Env,
		IsRelayed: o.IsFaulty || o.Latency > 0, Latency: o.Latency, TestFaults: o.IsFaulty, keepPorts: true,
	}
	if len(o.Hosts) > 0 {
		hosts.Describe(c, "host")
		err = checkDisks(hosts)
	}
	if o.Hosts.HasRemote() || slices.ContainsFunc(o.Generators, func(h *agent.Host) bool { return !h.IsLocal() }) {
		err = errors.Join(err, f.openNetwork(ctx, o.Size(), o.FirstPort(), clientHosts(o)))
	}
	stop := context.AfterFunc(ctx, hosts.Close) // a node may wait for others for ever
	for err == nil && len(f.Nodes) < o.Size() {
		err = f.Add()
	}
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Addresses returns the SQL address of each node, including the last address of a node that is down.
func (f *Cluster) Addresses() (all []string) {
	for _, m := range f.Nodes {
		m.mu.Lock()
		all = append(all, f.clientAddress(m.ownSQL))
		m.mu.Unlock()
	}
	return all
}
