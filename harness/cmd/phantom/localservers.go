package main

import (
	"context"

	"github.com/phantomdb/phantomdb/harness/internal/loadtool"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// localServers are the servers that phantom versus starts for a comparison.
var localServers = loadtool.Servers{
	PhantomDB: startLoadCluster,
	PostgreSQL: func(ctx context.Context) (address string, stop func(), err error) {
		s, err := postgres.Start(ctx, "fsync=on")
		if err != nil {
			return "", nil, err
		}
		return s.Address(), func() { _ = s.Close() }, nil
	},
}
