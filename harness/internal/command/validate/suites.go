package validate

import (
	"path"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// module is the path of PhantomDB's module.
const module = benchio.Module

// A role says why a case runs, which decides how long and how often.
type role int

const (
	// brief cases run once and briefly. They check their own results, and have no baseline.
	brief role = iota
	// timed cases run for --duration, divided over their samples.
	timed
	// counted cases run --transactions or --queries operations in each sample.
	counted
)

// A benchmark is a case of a suite.
type benchmark struct {
	dir  string // of its package, in the module
	name string // without "Benchmark", as it is called with the default parameters
	role role
}

// importPath returns the import path of the benchmark's package.
func (b benchmark) importPath() string { return path.Join(module, b.dir) }

// function returns the name of the benchmark's function, without "Benchmark".
func (b benchmark) function() string {
	name, _, _ := strings.Cut(b.name, "/")
	return name
}

// A suite has the cases that validate one part of the database.
type suite struct {
	title string
	cases []benchmark
}

// The cases that have baselines.
var (
	clusterOps   = benchmark{"cluster", "ClusterOps/nodes=20/clients=20", timed}
	commands     = benchmark{"consensus", "Propose/nodes=20/disk=shared/net=sim/groups=60/clients=20/size=128", timed}
	transactions = benchmark{"txn", "Transactions/nodes=20/clients=20", counted}
	queries      = benchmark{"query", "Queries/nodes=20/clients=20", counted}
	crossShard   = benchmark{"query", "QueriesCrossShard/nodes=20/clients=20", counted}
)

// localSuites run clusters on this machine. docs/reference/suites.md lists the other benchmarks of each.
var localSuites = []suite{
	{"cluster management", []benchmark{
		clusterOps,
		{"cluster", "Join/nodes=20", brief},
		{"cluster", "Decommission/nodes=20", brief},
		{"cluster", "Heartbeat/nodes=20", brief},
		{"cluster", "Status/mode=index/nodes=20/clients=20", brief},
		{"cluster", "Failover/nodes=20", brief},
	}},
	{"consensus", []benchmark{
		commands,
		{"consensus", "Election/cause=crash/lease=200ms", brief},
		{"consensus", "Replication/rtt=1ms/clients=64", brief},
		{"consensus", "Read/mode=index/net=sim/clients=64", brief},
		{"consensus", "Conflict/entries=100", brief},
	}},
	{"distributed transactions", []benchmark{
		transactions,
		{"txn", "MultiShard/nodes=20/shards=5", brief},
		{"txn", "Rollback/cause=conflict/shards=2", brief},
		{"txn", "DeadlockDetect/cycle=3", brief},
		{"txn/saga", "Saga/steps=3/fail=middle/shards=3/disk=none/net=sim/nodes=20/clients=64", brief},
	}},
	{"cross-shard queries", []benchmark{
		queries,
		crossShard,
		{"query", "Plan/query=tpch/cache=cold", brief},
		{"query", "Execute/query=groupby/shards=20/clients=20", brief},
		{"query", "Join/kind=repartition/filter=bloom/rows=10000", brief},
		{"query", "Parallel/workers=4", brief},
	}},
	{"concurrent operations", []benchmark{
		{".", "Concurrent/mix=admin/clients=20/disk=sync", timed},
		{"cluster", "ConcurrentManagement/nodes=5/clients=20", brief},
		{"txn", "Contention/theta=0.99/policy=detect", brief},
	}},
}

// A criterion is the definition of a row.
type criterion struct {
	subject, quantity string
	entry             string    // its name in testdata/baselines
	local             benchmark // measures it without --hosts
}

// The queries have reads by key among them. They measure the baseline of cross-shard queries too, and so do the rows on processes.
const queriesSubject, crossShardSubject, endToEndSubject = "queries", "cross-shard queries", ", end to end"

var criteria = []criterion{
	{"cluster operations", "mean latency", "cluster-latency", clusterOps},
	{"cluster operations", "throughput", "cluster-throughput", clusterOps},
	{"consensus commands", "mean latency", "consensus-latency", commands},
	{"consensus commands", "throughput", "consensus-throughput", commands},
	{"transactions", "mean latency", "transactions-latency", transactions},
	{"transactions", "throughput", "transactions-throughput", transactions},
	{queriesSubject, "mean latency", "queries-latency", queries},
	{queriesSubject, "throughput", "queries-throughput", queries},
	{crossShardSubject, "mean latency", "cross-shard-latency", crossShard},
	{crossShardSubject, "throughput", "cross-shard-throughput", crossShard},
}

// cases returns those of all suites.
func (o *options) cases() (all []benchmark) {
	for _, s := range o.suites() {
		all = append(all, s.cases...)
	}
	return all
}

// hasBaseline reports whether a criterion is measured by b.
func hasBaseline(b benchmark) bool {
	for _, c := range criteria {
		if c.local == b {
			return true
		}
	}
	return false
}
