// Package pruning finds the partitions that one execution of a statement needs.
//
// Cached plans have no constants. So the conditions on each partition key become key ranges once, and their values select partitions for
// each execution, by a binary search. The result may have too many partitions, since the plan still tests all conditions.
package pruning
