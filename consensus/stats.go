package consensus

import (
	"sync/atomic"
	"time"
)

// hostStats holds the counters of a host.
type hostStats struct {
	applied, elections, dropped, refused, overloads, truncations atomic.Uint64
	blockingReads, readAheads, stalls, payloadsRefused, failures atomic.Uint64
	snapshotsSent, snapshotsReceived, snapshotBytes, ticks       atomic.Uint64
	fatal                                                        atomic.Pointer[error]
}

// Stats counts what a host did since it started.
type Stats struct {
	Applied           uint64 // commands applied on this node
	Elections         uint64 // times a replica of this node became leader
	Dropped           uint64 // messages dropped because a worker's inbox or the log's buffer was full
	Refused           uint64 // malformed messages and messages of unknown kind
	Overloads         uint64 // proposals rejected by a quota
	Truncations       uint64
	SnapshotsSent     uint64
	SnapshotsReceived uint64
	SnapshotBytes     uint64 // sent
	PayloadsRefused   uint64 // HeartbeatHooks payloads that were too large
	PendingBytes      int64  // commands queued or in flight now
	ReadAheads        uint64 // background reads of the log
	ColdReads         uint64 // reads of the log that blocked a worker
	WarmBytes         int64  // memory of the read-ahead, finished or in progress
	Stalls            uint64 // times the node stalled, see Options.StallTimeout
	Stalled           bool   // the node is stalled now
	Failures          uint64 // replicas that stopped after an error, see Status.Err
}

// Stalled reports whether the log disk or a worker is stalled, see Options.StallTimeout. Other
// nodes then take over this node's leaderships, and it may not learn of that.
func (h *Host) Stalled() bool { return h.watchdog.stalled.Load() }

// Stats returns the host's counters.
func (h *Host) Stats() Stats {
	s := &h.stats
	return Stats{
		Applied: s.applied.Load(), Elections: s.elections.Load(), Dropped: s.dropped.Load(),
		Refused: s.refused.Load(), Overloads: s.overloads.Load(), Truncations: s.truncations.Load(),
		SnapshotsSent: s.snapshotsSent.Load(), SnapshotsReceived: s.snapshotsReceived.Load(),
		SnapshotBytes: s.snapshotBytes.Load(), PayloadsRefused: s.payloadsRefused.Load(), PendingBytes: h.pendingBytes.Load(),
		ReadAheads: s.readAheads.Load(), ColdReads: s.blockingReads.Load(), WarmBytes: h.readAhead.usedBytes(),
		Stalls: s.stalls.Load(), Stalled: h.Stalled(),
		Failures: s.failures.Load(),
	}
}

// Load is the work that a replica did since it started.
type Load struct {
	Leads    bool   // the replica is the leader now
	Commands uint64 // number applied
	// Worked is the worker time that the replica used, estimated from a sample of the passes. It
	// excludes apply workers and work that the host does for all its groups.
	Worked time.Duration
	// Stopped is the id of the replica if it stopped after an error, see Status.Err, else 0.
	Stopped ReplicaID
}

// Loads calls visit with the load of each replica of the node, in no particular order.
func (h *Host) Loads(visit func(GroupID, Load)) {
	h.replicas.Range(func(k, v any) bool {
		r := v.(*replica)
		stopped := ReplicaID(0)
		if r.failed.Load() != nil {
			stopped = r.id
		}
		visit(k.(GroupID), Load{
			Leads: r.leading.Load(), Commands: r.appliedCommands.Load(), Worked: time.Duration(r.busyNanos.Load()) * timedPasses,
			Stopped: stopped,
		})
		return true
	})
}
