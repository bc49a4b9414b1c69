package memory

import "github.com/phantomdb/phantomdb/query/internal/planner/plan"

// An ExecutionMode is a way in which package exec can run plans: distributed, by column, with little memory.
type ExecutionMode struct {
	Name   string
	Answer Answer
}

// ExecutionModes returns all modes, so that a test can compare their results. Each is for one goroutine.
func ExecutionModes() []ExecutionMode {
	repartition := plan.JoinOptions{Strategy: plan.Repartition}
	return []ExecutionMode{
		{"single node", Executed},
		{"distributed", Distributed(nil)},
		{"mixed joins", Distributed(mediumCardinality)},
		{"Bloom filters", Distributed(highCardinality)},
		{"lookup joins", Distributed(largeTables)},
		{"random statistics", RandomStatistics()},
		{"low memory", LowMemory(8<<10, mediumCardinality)},
		{"columnar", Columnar(nil, 3)},
		{"columnar with Bloom filters", Columnar(highCardinality, 7)},
		{"shared memory", SharedMemory(mediumCardinality, 0, 5)},
		{"shared memory, unknown cardinality", SharedMemory(nil, 0, 5)},
		{"shared and low memory", SharedMemory(mediumCardinality, 16<<10, 5)},
		{"repartitioned", DistributedWith(repartition, nil)},
		{"repartitioned with Bloom filters", DistributedWith(repartition, highCardinality)},
		{"Bloom filters, low memory", distributedAnswer(plan.JoinOptions{}, highCardinality, 16<<10, 0)},
		{"repartitioned, low memory", distributedAnswer(repartition, highCardinality, 16<<10, 0)},
		{"broadcast, low memory", distributedAnswer(plan.JoinOptions{Strategy: plan.Broadcast}, highCardinality, 16<<10, 0)},
	}
}

// mediumCardinality returns a cardinality that differs between operators, so that all join methods occur.
func mediumCardinality(r plan.Rel) float64 { return float64(len(plan.Tree(r))%13) * 100 }

// highCardinality returns a high cardinality for all operators except semijoins. Joins then repartition their
// inputs, and use Bloom filters.
func highCardinality(r plan.Rel) float64 {
	if j, ok := r.(*plan.Join); ok && j.Kind == plan.Semi {
		return 1
	}
	return 10_000
}

// largeTables returns a high cardinality for tables and a low one for other operators. Joins then look up rows
// by key.
func largeTables(r plan.Rel) float64 {
	if _, ok := r.(*plan.Scan); ok {
		return 1e6
	}
	return 1
}
