package testbed

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
)

// A ScratchNode is a cluster of one node in a temporary directory, for a copy of the user's data. Its clients need a password that
// only Address has. It admits no other node, and serves no pages.
type ScratchNode struct{ cluster *Cluster }

// NodeSettings has the values of flags of phantom serve, such as "--memory", and of variables, such as "GOGC". An empty value leaves a flag
// out, and hides a variable of this process.
type NodeSettings map[string]string

func (s NodeSettings) flagsAndVariables() (flags, variables []string) {
	flags = []string{"--http", "none"}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !strings.HasPrefix(name, "--") {
			variables = append(variables, name+"="+s[name])
		} else if s[name] != "" {
			flags = append(flags, name, s[name])
		}
	}
	return flags, variables
}

// StartScratchNode starts a node.
func StartScratchNode(ctx context.Context, settings NodeSettings) (*ScratchNode, error) {
	hosts, err := startHosts(ctx, nil)
	if err != nil {
		return nil, err
	}
	n := &ScratchNode{&Cluster{Hosts: hosts, keepPorts: true, password: rand.Text()}}
	n.cluster.Flags, n.cluster.Env = settings.flagsAndVariables()
	if err := n.cluster.Add(); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

// Address returns the node's SQL address, which a restart keeps.
func (n *ScratchNode) Address() (string, error) { return n.cluster.SQLAddress(1) }

// Restart restarts the node with other settings.
func (n *ScratchNode) Restart(settings NodeSettings) error {
	if err := n.cluster.ShutDown(1); err != nil {
		return err
	}
	n.cluster.Flags, n.cluster.Env = settings.flagsAndVariables()
	return n.cluster.Start(1)
}

// Close kills the node and deletes its data.
func (n *ScratchNode) Close() { n.cluster.Close() }
