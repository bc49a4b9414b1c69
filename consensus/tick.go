package consensus

import (
	"time"

	"go.etcd.io/raft/v3"
)

// tickBuckets is the number of slices of a tick. Each group ticks in one of them, which spreads the
// load over the tick.
const tickBuckets = 8

// tickLoop drives the ticks and the node heartbeats. It posts no tick for a bucket without awake
// replicas.
func (h *Host) tickLoop() {
	t := time.NewTicker(max(h.opts.TickInterval/tickBuckets, time.Microsecond))
	defer t.Stop()
	for n := 0; ; n++ {
		select {
		case <-t.C:
			h.tickBucket(n)
		case <-h.ctx.Done():
			return
		}
	}
}

// tickBucket runs step n of the tick loop: it posts a tick to each worker with awake replicas in the
// step's bucket. The first step of each tick also checks the watchdog, sends the node heartbeats,
// cancels the snapshots of silent nodes, and at intervals truncates long and old logs. For a dead host it
// does nothing.
func (h *Host) tickBucket(n int) {
	if h.dead.Load() {
		return // a failed node must not ask for support
	}
	bucket := n % tickBuckets
	if bucket == 0 {
		h.watchdog.check()
	}
	for i, hw := range h.workers {
		// A slow worker gets one tick, not all those it missed: several in a row, with no messages
		// handled between them, would start elections.
		due := hw.bucketLen[bucket].Load() > 0 || bucket == 0 && hw.wakeQueueLen.Load() > 0
		if due && hw.tickPending[bucket].CompareAndSwap(false, true) {
			h.pool.workers[i].post(input{kind: inputTick, h: h, n: bucket})
		}
	}
	if bucket != 0 {
		return
	}
	tick := n / tickBuckets
	h.peers.tick(tick)
	h.snapshots.cancelSilent()
	if tick%storeLogCheckTicks == 0 {
		h.truncateLongestLogs()
	}
	if h.opts.LogTailTime > 0 && tick%h.opts.logExpiryTicks() == 0 {
		h.expireLogs()
	}
}

// Tick advances a host with Options.Manual by one tick.
func (h *Host) Tick() {
	for range tickBuckets {
		h.tickBucket(int(h.stats.ticks.Add(1) - 1))
	}
}

// tick ticks the awake replicas of one bucket, and removes stopped and quiesced ones from it. For bucket 0 it first wakes
// replicas of wakeQueue.
func (hw *hostWorker) tick(bucket int) {
	hw.tickPending[bucket].Store(false)
	if bucket == 0 {
		hw.wakeNext()
	}
	now := hw.host.opts.Clock.Mono()
	b := hw.buckets[bucket]
	kept := b[:0]
	for _, r := range b {
		if r.stopped || !r.awake {
			r.bucketed = false
			continue
		}
		r.tick(now)
		r.markDirty()
		kept = append(kept, r)
	}
	clear(b[len(kept):])
	hw.buckets[bucket] = kept
	hw.bucketLen[bucket].Store(int32(len(kept)))
}

// bucketOf returns the bucket of a group. It shares its hash with Pool.workerOf, so the groups of
// one worker may fall into few buckets.
func bucketOf(g GroupID) int { return int(uint64(g) * 0x9E3779B97F4A7C15 >> 61) }

// addToBucket adds an awake replica to its bucket.
func (hw *hostWorker) addToBucket(r *replica) {
	if r.bucketed {
		return
	}
	r.bucketed = true
	b := bucketOf(r.group)
	hw.buckets[b] = append(hw.buckets[b], r)
	hw.bucketLen[b].Store(int32(len(hw.buckets[b])))
}

// tick advances an awake replica by one tick. A leader renews its fortification and may quiesce.
// Another replica ticks Raft and may campaign, unless it supports a leader or is replaying its log. The tick also drives
// read retries, read-ahead expiry, transfers and removal checks. While skipTicks is set, it only counts that down.
func (r *replica) tick(now time.Duration) {
	r.removal.asked = false
	if r.skipTicks > 0 {
		r.skipTicks--
		return
	}
	r.tickRead()
	r.tickReadAhead()
	if r.role == raft.StateLeader {
		r.fortify()
		r.rn.Tick()
		r.leaveJoint()
		r.handleReady() // send the tick's messages before a quiesce message
		r.campaignAfterFailedTransfer()
		r.checkTransfer()
		r.maybeQuiesce()
		return
	}
	r.leaderSilentTicks++
	if r.transfer != nil {
		r.transfer.leaderlessTicks++
		r.checkTransfer()
	}
	r.checkRemoval()
	if !r.mayCampaign(now) || r.replaying() {
		// The replica does not tick Raft: an election timeout must not start a campaign that its
		// support for the leader forbids.
		if r.leaderSilentTicks > 3*r.host.opts.HeartbeatTicks {
			r.askLeader()
		}
		return
	}
	if r.campaignIn > 0 {
		if r.campaignIn--; r.campaignIn == 0 {
			r.campaign()
		}
	}
	r.rn.Tick()
}
