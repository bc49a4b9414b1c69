package sqlload

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// AgentJobs are the jobs that a load runs on other hosts.
var AgentJobs = map[string]agent.Job{loadrun.GeneratorJob: loadrun.Generate}

// checkGenerators returns an error if the load cannot be divided.
func (p *arguments) checkGenerators() error {
	switch n := len(p.generators); {
	case n == 0:
	case p.Recording != nil:
		return errors.New("the sessions of a log follow each other in one process: expected no --generators")
	case p.adapted != "" && p.generators.HasRemote():
		return errors.New("an adapter serves only this machine: expected local --generators")
	case n > p.Clients:
		return fmt.Errorf("-c is %d, expected at least one client for each of the %d generators", p.Clients, n)
	}
	return nil
}

// startProcesses starts the agents of the generators, and the nodes or the adapter of the server. The caller must call stopProcesses,
// also after an error.
func (p *arguments) startProcesses(ctx context.Context, c *cli.Console, start faults.Start) (err error) {
	if p.Generators, err = agent.StartAll(ctx, p.generators); err != nil {
		return err
	}
	if p.stops = append(p.stops, p.Generators.Close); len(p.Generators) > 0 {
		p.Generators.Describe(c, "generator")
	}
	switch {
	case p.adapted != "":
		var stop func()
		if p.Nodes, stop, err = p.adapters.Start(ctx, p.adapted, 0); err == nil {
			p.stops = append(p.stops, stop)
		}
	case p.layout.Size() > 0:
		o := faults.Options{Layout: p.layout, IsFaulty: p.Faults.IsActive(p.Phases), Generators: p.Generators}
		if p.Faults.Cluster, err = start(ctx, c, o); err == nil {
			p.stops, p.Addresses = append(p.stops, p.Faults.Cluster.Close), p.Faults.Cluster.Addresses()
			err = p.Nodes.Add(p.Addresses...)
		}
	}
	p.TunnelThroughGenerators()
	return err
}

// hosts returns the machines that --hosts and --generators name.
func (p *arguments) hosts() agent.Hosts {
	if len(p.layout.Hosts) == 0 {
		return p.Generators
	}
	return slices.Concat(p.Faults.Cluster.Agents(), p.Generators)
}

func (p *arguments) stopProcesses() {
	for _, stop := range slices.Backward(p.stops) {
		stop()
	}
}
