package faults

import (
	"context"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

// A Cluster is a cluster that a command has started. Its nodes are numbered from 1, and keep their addresses when they restart. It injects the
// faults of clusterKinds by itself.
type Cluster interface {
	fault.Crasher
	fault.Stopper
	fault.Pauser
	fault.Partitioner
	fault.DiskSlower
	fault.Injector
	// Addresses returns where clients find the first nodes.
	Addresses() []string
	// Agents returns those of the nodes' hosts.
	Agents() agent.Hosts
	// Affected returns how often nodes have met faults since the last call.
	Affected() int
	// Exited returns an error for the nodes that have exited unexpectedly.
	Exited() error
	// Recover waits until all nodes are healthy. It restarts those that have exited unexpectedly, and returns an error that names
	// them.
	Recover(ctx context.Context) error
	// Close stops the nodes and removes their data.
	Close()
}

// Options describe a new cluster.
type Options struct {
	agent.Layout
	// IsFaulty prepares the nodes and their links for faults.
	IsFaulty bool
	// Generators run the clients, and must reach the nodes. Default: this process.
	Generators agent.Hosts
	// Flags are further flags of phantom serve, and Env its further variables.
	Flags, Env []string
}

// Start starts a new cluster. ctx only limits the start.
type Start func(ctx context.Context, c *cli.Console, o Options) (Cluster, error)

// The kinds of fault that package fault does not have.
const (
	LargePackets   fault.Kind = "large-packets"   // the links of a node pass only small messages
	SlowLink       fault.Kind = "slow-link"       // all links of a node
	Clock          fault.Kind = "clock"           // the clock of a node is so wrong that it must not serve
	FullDisk       fault.Kind = "full-disk"       // the disk of a node is full until the node restarts with free space
	RollingRestart fault.Kind = "rolling-restart" // of all nodes, one by one
	AddNode        fault.Kind = "add-node"        // until it has its part of the data
	RemoveNode     fault.Kind = "remove-node"     // the last one that was added
	Backup         fault.Kind = "backup"          // of everything
	indexBuild     fault.Kind = "index-build"     // on the largest table
	analyze        fault.Kind = "analyze"         // of all tables
)

var (
	// nodeKinds are the faults of package fault that a Cluster supports, and clusterKinds are its other faults.
	// statementKinds are SQL statements that this package runs, so they work on any server.
	nodeKinds    = []fault.Kind{fault.Crash, fault.Restart, fault.Pause, fault.Partition, fault.OneWay, fault.SlowDisk}
	clusterKinds = []fault.Kind{LargePackets, SlowLink, Clock, FullDisk, RollingRestart, AddNode, RemoveNode, Backup}

	statementKinds = []fault.Kind{indexBuild, analyze}
)
