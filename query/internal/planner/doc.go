// Package planner is the group of packages that turn a syntax tree into a plan. They need no node. In the order of a statement:
//
//	binder   resolves names and types, expands views, and applies row-level security policies
//	plan     rewrites the query, chooses the join order and the indexes, and distributes it over shards
//	pruning  finds the partitions that one execution needs
//
// They may import the groups schema, types and base.
package planner
