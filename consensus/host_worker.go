package consensus

import (
	"sync/atomic"

	"github.com/phantomdb/phantomdb/consensus/transport"
)

// maxInboxBytes bounds, per host and worker, the payload of received messages that wait for the
// worker. It also bounds the unflushed log. Beyond either, appends are dropped and Raft resends
// them.
const maxInboxBytes = 128 << 20

// A hostWorker is one worker's part of a host: the replicas whose groups the worker runs.
type hostWorker struct {
	host       *Host
	worker     *worker
	inboxBytes atomic.Int64 // payload of messages admitted and not yet stepped

	// Owned by the worker.
	replicas       map[GroupID]*replica
	destroying     map[*replica]struct{} // destroyed, machine not yet removed
	stopTasks      []func() error        // work on machines that Host.stop runs
	outboxes       []outbox
	wakeQueue      []*replica // quiesced without a node that has returned
	flushScheduled bool       // is in worker.toFlush
	logWritten     bool       // the pass appended to the log
	buckets        [tickBuckets][]*replica
	bucketLen      [tickBuckets]atomic.Int32 // len(buckets[i]), for the ticker
	wakeQueueLen   atomic.Int32              // len(wakeQueue), for the ticker
	tickPending    [tickBuckets]atomic.Bool  // the inbox holds a tick of the bucket
}

// An outbox collects the messages that one pass sends to one node.
type outbox struct {
	to    NodeID
	class transport.Class
	msgs  []transport.Message
}

func newHostWorker(h *Host, worker *worker) *hostWorker {
	return &hostWorker{host: h, worker: worker, replicas: map[GroupID]*replica{}, destroying: map[*replica]struct{}{}}
}

// admitData reserves inbox space for a received message. It returns false, so that the message is dropped, if
// the inbox or the buffer of the log's disk is full: Raft sends the message again.
func (hw *hostWorker) admitData(bytes int64) bool {
	if hw.inboxBytes.Add(bytes) > maxInboxBytes || hw.host.log.Disk().Buffered() > maxInboxBytes {
		hw.inboxBytes.Add(-bytes)
		hw.host.stats.dropped.Add(1)
		return false
	}
	return true
}

// admitControl reserves inbox space for a message that must arrive even while appends wait for the
// disk: without such messages leases end and elections start. It returns false above twice the
// limit of appends, which only a malicious peer reaches.
func (hw *hostWorker) admitControl(bytes int64) bool {
	if hw.inboxBytes.Add(bytes) > 2*maxInboxBytes {
		hw.inboxBytes.Add(-bytes)
		hw.host.stats.dropped.Add(1)
		return false
	}
	return true
}

// addReplica registers a new replica with the worker and wakes it, unless it has stopped already.
func (hw *hostWorker) addReplica(r *replica) {
	if r.stopped {
		return // destroyed before it was attached
	}
	hw.replicas[r.group] = r
	r.awake = false
	r.wake()
	r.markDirty()
}

// removeReplica stops a replica and unregisters it.
func (hw *hostWorker) removeReplica(r *replica) {
	r.halt()
	delete(hw.replicas, r.group)
	hw.host.peers.updateRefs(nil, r.config)
	hw.host.replicas.CompareAndDelete(r.group, r)
}

// send queues m until the end of the pass. It drops m if to is 0, an unknown node.
func (hw *hostWorker) send(to NodeID, class transport.Class, m transport.Message) {
	if to == 0 {
		return
	}
	hw.worker.scheduleFlush(hw)
	for i := range hw.outboxes {
		if o := &hw.outboxes[i]; o.to == to && o.class == class {
			o.msgs = append(o.msgs, m)
			return
		}
	}
	hw.outboxes = append(hw.outboxes, outbox{to: to, class: class, msgs: []transport.Message{m}})
}

// scheduleLogFlush records that the pass appended to the log.
func (hw *hostWorker) scheduleLogFlush() {
	hw.logWritten = true
	hw.worker.scheduleFlush(hw)
}

// flush ends a pass. It sends the outboxes, then flushes the log if the log has no flusher
// goroutine. A failed flush stops the host. For a dead host it does nothing.
func (hw *hostWorker) flush() {
	hw.flushScheduled = false
	if hw.host.dead.Load() {
		return
	}
	for i := range hw.outboxes {
		o := &hw.outboxes[i]
		if len(o.msgs) == 0 {
			continue
		}
		hw.host.net.Send(o.to, o.class, o.msgs)
		clear(o.msgs)
		o.msgs = o.msgs[:0]
	}
	if hw.logWritten && hw.host.log.Disk().Inline() {
		if err := hw.host.log.Disk().Flush(); err != nil {
			hw.host.fail(err)
		}
	}
	hw.logWritten = false
}

// close stops all replicas and returns the remaining work on their machines. That work may wait for
// a disk, and the worker serves other hosts too.
func (hw *hostWorker) close() []func() error {
	rest := hw.stopTasks
	for _, r := range hw.replicas {
		rest = append(rest, r.close()...)
	}
	for r := range hw.destroying {
		if r.destroyed && r.machineUsers == 0 {
			rest = append(rest, func() error { r.destroyMachine(); return nil })
			continue
		}
		r.destroyed = false
		rest = append(rest, r.sm.Close) // Create destroys the machine later
	}
	hw.outboxes = nil
	return rest
}
