package main

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/loadtool"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// localServers are the servers that phantom versus starts for a comparison.
var localServers = loadtool.Servers{
	PhantomDB: func(nodes int, cacheBytes int64) (loadtool.Cluster, error) {
		return startLoadClusterWith(nodes, false, "--memory", fmt.Sprint(4*cacheBytes)) // a node gives a quarter to the cache of its store
	},
	PostgreSQL: func(ctx context.Context, cacheBytes int64) (address string, stop func(), err error) {
		s, err := postgres.Start(ctx, "fsync=on", fmt.Sprintf("shared_buffers=%dkB", cacheBytes>>10))
		if err != nil {
			return "", nil, err
		}
		return s.Address(), func() { _ = s.Close() }, nil
	},
}

// startLoadCluster starts the nodes of phantom load --nodes.
func startLoadCluster(nodes int, faulty bool) (loadtool.Cluster, error) {
	return startLoadClusterWith(nodes, faulty)
}
