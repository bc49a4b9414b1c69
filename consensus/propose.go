package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// Propose replicates c in group g and returns the machine's result once this node has applied it.
// The replica on this node must lead the group.
//
// The outcome is one of three:
//
//   - Applied: a nil error.
//   - Not applied: an error that wraps ErrRejected. Propose rejects a command early, with an
//     *OverloadError, if a quota is exhausted.
//   - Unknown: an error that wraps ErrUnknown. Only a retry with the same session and sequence resolves it. A
//     cancelled context returns a *PendingError, since the command may be in flight.
//
// A session adds ErrSequenceExpired, for a retry below its window, and ErrNoSession, once it has
// expired: the outcome of the earlier attempt is then lost. ErrResultTooLarge means that the
// command was applied, but its result was too large to store.
func (h *Host) Propose(ctx context.Context, g GroupID, c Command) (Result, error) {
	kind := byte(commandPlain)
	switch {
	case c.Format > min(h.opts.Format, maxFormat):
		return Result{}, rejected(g, fmt.Errorf("the command needs format %d, expected at most %d", c.Format, min(h.opts.Format, maxFormat)))
	case c.Session != 0 && c.Sequence == 0:
		return Result{}, rejected(g, fmt.Errorf("session %d: sequence is 0, expected 1 or more", c.Session))
	case c.Session != 0 && c.Alone:
		return Result{}, rejected(g, fmt.Errorf("session %d: a standalone command, expected one without a session", c.Session))
	case c.Session != 0:
		kind = commandInSession
	case c.Alone:
		kind = commandAlone
	}
	return h.propose(ctx, g, kind, c)
}

// Steady reports whether this node leads g, does not transfer the leadership, and has applied all standalone commands
// that it was given. If it does so in Command.Placed, only a fault can keep that command from the log.
func (h *Host) Steady(g GroupID) bool {
	r, err := h.replica(g)
	return err == nil && !r.transferring.Load() && r.standalone.Load() == 0 && r.leading.Load()
}

// propose queues a command for the next batch of entries, and waits for its result.
func (h *Host) propose(ctx context.Context, g GroupID, kind byte, c Command) (Result, error) {
	r, err := h.replica(g)
	if err != nil {
		return Result{}, err
	}
	if rarely("reject a proposal") {
		return Result{}, r.overloadError("bytes", 0, 0)
	}
	wait := account.Begin(ctx)
	_, isMetered := wait.Began()
	b, pos, err := r.enqueue(kind, &c, isMetered)
	if err != nil {
		return Result{}, err
	}
	result, err := b.wait(ctx, g, pos, c.Quit)
	switch {
	case !isMetered:
	case err == nil:
		b.times.endWait(wait, h.opts.Node)
	default: // the group has no quorum, or has changed its leader
		wait.End(account.OtherNodes)
	}
	return result, err
}

// wait returns the outcome of the command at pos, or a *PendingError if ctx or quit ends first.
func (b *batch) wait(ctx context.Context, g GroupID, pos int, quit <-chan struct{}) (Result, error) {
	select {
	case <-b.done:
		return b.result(pos)
	case <-ctx.Done():
	case <-quit:
	}
	select {
	case <-b.done: // both are ready: prefer the outcome
		return b.result(pos)
	default:
	}
	why := context.Cause(ctx)
	if why == nil {
		why = errQuit
	}
	return Result{}, &PendingError{group: g, batch: b, pos: pos, why: unknown(g, why)}
}

var errQuit = errors.New("the caller stopped waiting")

// commandOverhead bounds the encoded size of a command beyond its data.
const commandOverhead = 32

// maxFormat bounds Command.Format so that it fits into commandOverhead.
const maxFormat = 1<<14 - 1

// enqueue charges a command to the quotas, adds it to the open batch and has that proposed. It returns the batch and the
// command's position in it. It rejects a command that is too large or exceeds a quota, and all commands if the replica does
// not lead or has stopped.
func (r *replica) enqueue(kind byte, c *Command, isMetered bool) (*batch, int, error) {
	o := &r.host.opts
	if len(c.Data) > o.MaxCommandBytes {
		return nil, 0, rejected(r.group, fmt.Errorf("%w: %d bytes, expected at most %d", ErrTooLarge, len(c.Data), o.MaxCommandBytes))
	}
	if !r.leading.Load() {
		if r.quiesced.Load() { // its knowledge of the leader may be old
			r.worker.post(input{kind: inputWake, h: r.host, r: r})
		}
		return nil, 0, r.notLeaderError()
	}
	size := int64(len(c.Data) + commandOverhead)
	if err := r.acquireQuota(size); err != nil {
		return nil, 0, err
	}
	r.mu.Lock()
	if r.stopErr != nil {
		r.mu.Unlock()
		r.releaseQuota(size)
		return nil, 0, rejected(r.group, r.stopErr)
	}
	var b *batch
	if n := len(r.queue); n > 0 {
		b = r.queue[n-1]
	}
	if b == nil || b.standalone || kind == commandAlone || b.count >= o.MaxBatchCommands || len(b.buf)+int(size) > o.MaxBatchBytes {
		b = newBatch(r.spareBatch)
		r.spareBatch = nil
		r.queue = append(r.queue, b)
		r.queued = r.queued && len(r.queue) == 1 // the worker may now take the full batch before it
	}
	pos := b.add(kind, c)
	b.bytes += size
	if isMetered && b.times == nil {
		b.times = new(batchTimes)
	}
	if b.standalone {
		r.standalone.Add(1)
	}
	wake := !r.queued
	r.queued = true
	r.mu.Unlock()
	if c.Placed != nil {
		c.Placed()
	}
	if wake {
		r.wakeForProposal()
	}
	return b, pos, nil
}

// acquireQuota charges size to the quotas, or returns an *OverloadError.
func (r *replica) acquireQuota(size int64) error {
	o := &r.host.opts
	if n := r.pendingBytes.Add(size); n > o.MaxGroupBytes {
		r.pendingBytes.Add(-size)
		return r.overloadError("group", n, o.MaxGroupBytes)
	}
	if n := r.host.pendingBytes.Add(size); n > o.MaxStoreBytes {
		r.releaseQuota(size)
		return r.overloadError("store", n, o.MaxStoreBytes)
	}
	if n := r.host.log.Disk().Buffered(); n > o.MaxStoreBytes {
		r.releaseQuota(size)
		return r.overloadError("log buffer", n, o.MaxStoreBytes)
	}
	return nil
}

// overloadError counts an overload in the host's statistics and returns its *OverloadError.
func (r *replica) overloadError(what string, n, limit int64) error {
	r.host.stats.overloads.Add(1)
	return &OverloadError{Group: r.group, What: what, Bytes: n, Limit: limit}
}

func (r *replica) releaseQuota(size int64) {
	r.pendingBytes.Add(-size)
	r.host.pendingBytes.Add(-size)
}

func (r *replica) notLeaderError() error {
	lead := ReplicaID(r.leader.Load())
	return &NotLeaderError{Group: r.group, Leader: lead, Node: r.publishedConfig.Load().node(lead)}
}

// finishBatch releases the quota of a batch, and wakes the callers that wait for it. err is nil if it was applied.
func (r *replica) finishBatch(b *batch, err error) {
	r.releaseQuota(b.bytes)
	if b.standalone {
		r.standalone.Add(-1)
	}
	b.finish(err)
}
