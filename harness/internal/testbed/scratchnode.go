package testbed

import "context"

// A ScratchNode is a cluster of one node in a temporary directory.
type ScratchNode struct{ cluster *Cluster }

// StartScratchNode starts a node with flags of phantom serve.
func StartScratchNode(ctx context.Context, flags ...string) (*ScratchNode, error) {
	hosts, err := startHosts(ctx, nil)
	if err != nil {
		return nil, err
	}
	n := &ScratchNode{&Cluster{Hosts: hosts, Flags: flags, keepPorts: true}}
	if err := n.cluster.Add(); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

// Address returns the node's SQL address, which a restart keeps.
func (n *ScratchNode) Address() (string, error) { return n.cluster.SQLAddress(1) }

// Restart restarts the node with other flags.
func (n *ScratchNode) Restart(flags ...string) error {
	if err := n.cluster.ShutDown(1); err != nil {
		return err
	}
	n.cluster.Flags = flags
	return n.cluster.Start(1)
}

// Close kills the node and deletes its data.
func (n *ScratchNode) Close() { n.cluster.Close() }
