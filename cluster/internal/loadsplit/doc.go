// Package loadsplit decides where to split and merge shards so that load can spread over the nodes.
//
// Each node's [Sampler] records the keys of a few whole transactions. Once per load window a [Machine] receives the
// samples of all nodes. It replays them against candidate shard boundaries, and estimates the work of the busiest node
// for each: a split moves requests to other nodes, but a transaction that writes in several shards costs several times
// as much. Like Schism (Curino et al., 2010) it judges boundaries by whole transactions, since the keys of single
// requests do not show which of them belong together.
//
// A split is a trial. When the rebalancer has placed the new shards, the Machine compares measured counters with those
// from before, and merges the shards again unless the split has helped. After that it makes no split for a time that
// grows with each undone one. It also merges shards that have become idle, or that a changed workload keeps crossing.
// It only removes boundaries that it has made. [SmallShards] finds the others that no longer pay.
//
// The Machine has no clock, no goroutine and no randomness. All that must survive it is in a [Journal], which the caller
// stores before it splits or merges as the Journal says.
package loadsplit
