// Package liveness is the failure detector of a cluster: it decides which nodes are alive,
// suspect or dead, for one observer that receives all heartbeats, the leader of the meta group.
//
// A [Detector] is a pure state machine. Its driver passes in heartbeats and probe results, calls
// Tick once an interval, and carries out the returned actions. The design follows three papers:
//
//   - Phi accrual (Hayashibara and others, 2004): suspicion grows with the silence, relative to how
//     regular a node's heartbeats were before. Phi 8 means that a live node is this late once in
//     10^8 heartbeats.
//   - SWIM (Das and others, 2002): a silent node is not suspect yet; first other nodes probe it. If
//     one of them reaches it, the node is "unheard": the network between it and the observer is at
//     fault, and the rest of the cluster keeps treating the node as before.
//   - Lifeguard (Dadgar and others, 2017): an overloaded observer finds every node slow. A late tick,
//     or a probe on which not even the probers report, raises the local health multiplier, by
//     which all timeouts grow, up to Options.MaxMultiplier. Time in which the detector did not run
//     does not count as silence.
//
// # Conditions
//
//	alive --silence--> probed --no answer--> suspect --SuspectFor--> dead
//	  ^                   |                     |
//	  +---- heartbeat ----+---- probe answered: unheard
//
// Dead is final for an epoch of a node. The node is watched again under a higher epoch.
//
// A node may announce a pause before its next heartbeat, which is no silence unless one of its peers misses it. So after a failure of
// many nodes, some may be suspect before the pauses of the others end and invariant 2 applies. None is dead if pauses are shorter than SuspectFor.
//
// # Invariants
//
//  1. A node is declared suspect at least SuspectFor before it is declared dead.
//  2. No node is declared suspect or dead while half of all nodes or more are silent, counting the
//     observer as heard: the observer is then the likelier fault.
//  3. No node is declared suspect or dead until Grace after the detector started.
//  4. A node that any prober reaches is not declared suspect.
//  5. The multiplier is between 1 and Options.MaxMultiplier.
//
// # Differences from the papers
//
//   - Nodes send heartbeats to one observer, not to random peers. The cluster is small, the observer
//     needs the result anyway, and its decisions are replicated rather than gossiped. The price is
//     a grace period when the observer changes.
//   - If half of all nodes fail at once, none is declared dead and an operator has to remove them.
//     That is the price of invariant 2.
//
// # Concurrency
//
// A Detector is not safe for concurrent use.
package liveness
