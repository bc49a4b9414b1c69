package consensus

import (
	"math"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Stopping reports whether h is stopping.
func (h *Host) Stopping() bool { return h.stopping.Load() }

// SetReadAheadLimit sets the read-ahead budget of h, and returns the size of one window.
func (h *Host) SetReadAheadLimit(bytes int64) int64 {
	h.readAhead.mu.Lock()
	defer h.readAhead.mu.Unlock()
	h.readAhead.limit = bytes
	return h.opts.readAheadBytes()
}

// SetAppendBytes sets the size of append messages. A read-ahead window has four of them.
func (o *Options) SetAppendBytes(bytes int64) { o.appendBytes = bytes }

// DestroyTwice destroys the replica of g like two callers that found it at the same time, and
// returns both results.
func (h *Host) DestroyTwice(g GroupID) (first, second error) {
	r, err := h.replica(g)
	if err != nil {
		return err, err
	}
	a, b := make(writeResult, 1), make(writeResult, 1)
	h.runOn(r.worker, func() { r.destroy(a); r.destroy(b) })
	return h.awaitWrite(a), h.awaitWrite(b)
}

// EntriesFor requests entries of g as Raft does, to apply them or for another purpose.
func (h *Host) EntriesFor(g GroupID, lo, hi uint64, apply bool) (list []*pb.Entry, err error) {
	r, err := h.replica(g)
	if err != nil {
		return nil, err
	}
	h.runOn(r.worker, func() {
		r.readAhead.forApply = apply
		list, err = storage{r.log, r}.Entries(lo, hi, math.MaxUint64)
		r.readAhead.forApply = false
	})
	return list, err
}
