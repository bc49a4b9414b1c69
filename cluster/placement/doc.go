// Package placement plans where replicas and leaders should be. It turns a cluster's
// [State], with the load of each shard, into a list of moves and carries out none of them. The caller reports the moves
// under way with the next State, in which they count as done.
//
// It is not meant for applications, and can change in any release.
//
// [Plan] works in this order, and no step undoes an earlier one:
//
//   - Repair: replicas on dead or draining nodes, or on nodes that a shard's constraints forbid, are
//     replaced. Missing replicas are added, surplus ones removed.
//   - Diversity: the replicas of a shard are spread over as many failure domains as possible.
//   - Spread: each node gets its share of the replicas and of the leaders of each table, rounded up or down. Only a hot spot makes
//     a later step depart from that.
//   - Balance: each node gets its share of replicas, leaders, operations, CPU and bytes. Balancing
//     begins when a load exceeds its tolerance and ends well within it, so that moves do not cause
//     further moves.
//   - Follow the workload: a leader moves to the node that sends most of its requests, if the loads
//     stay balanced. That saves a network hop per request.
//   - Regroup: if nothing else is to do and nodes share shards with too many others, they exchange followers.
//
// All steps prefer nodes that share shards already, so that replicas form few copysets (Cidon et al., 2013).
//
// Balance is a greedy descent, like the allocators of CockroachDB and PD. Its cost function is the sum of
// squared deviations from the share, in tolerances, over all nodes and dimensions. Of all moves that
// relieve the most unbalanced node it makes the one that lowers the cost most. Transfers of leadership
// are tried first, because swapping a replica copies its data. A move must gain more than errors of measurement and
// chance can explain. Consistent hashing alone is no alternative: at 50 nodes it leaves some a third above the mean.
//
// [Place] chooses the least loaded copyset for a new shard.
// [LowerBound] returns how many copies any plan needs, as a yardstick for plans.
//
// All functions are pure and deterministic, given the same source of random numbers, and safe for
// concurrent use.
package placement
