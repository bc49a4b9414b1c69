// Package executor is the group of packages that run a plan.
//
//	exec   runs plans on batches of columns, on one node or as fragments on many
//	naive  runs them row by row, as the oracle of exec
//
// They may import the groups planner, schema, types and base.
package executor
