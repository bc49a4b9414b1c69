package consensus

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// compactLog truncates a log that exceeds Options.LogTailBytes to half of that, and flushes the machine if that is what
// prevents it. It counts bytes, not entries, because entries differ widely in size.
func (r *replica) compactLog() {
	tail := r.host.opts.LogTailBytes
	if rarely("truncate the log early") {
		r.truncateLog(0)
	}
	if r.log.Bytes() <= tail {
		return
	}
	if !r.truncateDurable(tail / 2) {
		r.flushMachine()
	}
}

// truncateLog truncates the log to about keep bytes to free space in the store. If the machine must
// be flushed first, it truncates afterwards.
func (r *replica) truncateLog(keep int64) {
	if r.truncateDurable(keep) {
		return
	}
	r.flushMachine()
	if !r.flushing {
		return // a snapshot install will empty the log, or the host is stopping
	}
	if !r.truncateAfterFlush {
		r.truncateAfterFlush, r.keepLogBytes = true, keep
	}
	r.keepLogBytes = min(r.keepLogBytes, keep)
}

// truncateDurable truncates the log to about keep bytes, but only as far as the machine is durable
// and no outgoing snapshot pins the log. It returns false if a flush of the machine would let it
// truncate further.
func (r *replica) truncateDurable(keep int64) (done bool) {
	first, err := r.log.FirstIndex()
	if err != nil {
		return true
	}
	applied := r.applied.Load()
	bytes := r.log.Bytes()
	// Find the lowest index that leaves at most keep bytes.
	n := sort.Search(int(applied+1-min(first, applied+1)), func(i int) bool {
		return bytes-r.log.SizeTo(first+uint64(i)) <= keep
	})
	want := min(first+uint64(n), applied)
	if r.snapshotPinsLog() {
		want = min(want, r.logPin.index)
	}
	durable := r.sm.Durable()
	if upTo := min(want, durable); upTo >= first {
		r.log.Truncate(upTo)
		r.hostWorker.scheduleLogFlush()
		r.host.stats.truncations.Add(1)
	}
	return want <= durable
}

// snapshotPinsLog reports whether the receiver of a snapshot still needs the log after it, see
// logPin. It clears a pin that is no longer needed.
func (r *replica) snapshotPinsLog() bool {
	if r.logPin.index == 0 {
		return false
	}
	pinned := r.role == raft.StateLeader && r.now() < r.logPin.until
	if pinned && r.snapshotsSending == 0 {
		pinned = false
		r.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
			pinned = pinned || ReplicaID(id) == r.logPin.to && p.Match < r.logPin.index
		})
	}
	if !pinned && r.snapshotsSending == 0 {
		r.logPin = logPin{}
	}
	return pinned || r.snapshotsSending > 0
}

// flushMachine flushes the machine in the background and truncates the log afterwards. It does nothing during another flush
// or a snapshot installation, or if the host is stopping.
func (r *replica) flushMachine() {
	if r.flushing || r.installing != nil || r.host.stopping.Load() {
		return
	}
	r.flushing = true
	r.machineUsers++
	h, upTo := r.host, r.applied.Load()
	h.wg.Go(func() {
		err := r.sm.Flush(h.ctx, upTo)
		r.runOnWorker(func() { r.machineFlushed(err) })
	})
}

// machineFlushed runs on the worker after flushMachine. It truncates the log up to what the machine
// has made durable, or starts the installation of a snapshot that has waited for the flush. A failed flush stops the
// replica.
func (r *replica) machineFlushed(err error) {
	r.flushing = false
	truncate := r.truncateAfterFlush
	r.truncateAfterFlush = false
	r.releaseMachine()
	if r.stopped || r.host.dead.Load() || r.host.stopping.Load() {
		return
	}
	if err != nil {
		r.fail(fmt.Errorf("flush machine: %w", err))
		return
	}
	if r.installing != nil {
		r.runInstall()
		return
	}
	if truncate {
		r.truncateDurable(r.keepLogBytes)
	} else {
		r.compactLog()
	}
	r.markDirty()
}

// storeLogCheckTicks is the interval at which the size of the store's log is checked.
const storeLogCheckTicks = 20

// truncateLongestLogs truncates the longest logs while the store's log exceeds its limit: first to
// a quarter, because a follower that needs truncated entries must get a snapshot, then completely.
func (h *Host) truncateLongestLogs() {
	st := h.log.Disk().Stats()
	over := st.LiveBytes + st.LiveEntries*raftlog.IndexBytes - h.opts.MaxStoreLogBytes
	if over <= 0 {
		return
	}
	type victim struct {
		r           *replica
		bytes, cost int64
	}
	var list []victim
	h.replicas.Range(func(_, v any) bool {
		r := v.(*replica)
		if r.failed.Load() != nil {
			return true // its machine cannot be flushed, so its log cannot be truncated
		}
		bytes, entries := r.log.Size()
		list = append(list, victim{r, bytes, bytes + entries*raftlog.IndexBytes})
		return true
	})
	slices.SortFunc(list, func(a, b victim) int { return cmp.Or(cmp.Compare(b.cost, a.cost), cmp.Compare(a.r.group, b.r.group)) })
	for _, part := range []struct{ keep, saves int64 }{{1, 3}, {0, 1}} {
		for _, v := range list {
			if over <= 0 {
				return
			}
			over -= v.cost * part.saves / 4
			v.r.worker.post(input{kind: inputTruncateLog, h: h, r: v.r, n: int(v.bytes * part.keep / 4)})
		}
	}
}
