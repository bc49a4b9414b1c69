// Package virtualtable is the interface through which the planner and the executor read the relations of package system.
//
// Their rows are computed, and not stored. Some columns are keys, like CockroachDB's virtual indexes: a lookup by one computes only the
// rows of the objects that it finds. A [Table] and a [Reader] are safe for concurrent use.
package virtualtable
