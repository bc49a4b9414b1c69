package raftlog

// The buffer holds the records that are not yet written. A record gets its position when it is
// appended, so that its checksum can cover the position and the group's index needs no later
// update.

// A segmentWrite is a part of the buffer that one write puts into one segment.
type segmentWrite struct {
	at      position // position of buf[0]
	prevEnd uint32   // end of the previous segment
	buf     []byte
	frames  []frameRef
}

// A frameRef is a frame that starts at buf[at].
type frameRef struct{ at, records int }

// A waiter is a Completion, and the log whose crash cancels it, or nil.
type waiter struct {
	log  *Log
	done Completion
}

// A buffer is guarded by Disk.mu.
type buffer struct {
	writes  []segmentWrite
	waiters []waiter
	bytes   int64
	sync    bool // a Completion waits for it
	// open reports that the last frame accepts further records.
	open bool
}

// reserve returns the segmentWrite in which n bytes of records fit into the open frame. If
// necessary it opens another frame or segment. All records appended after one call of reserve are
// in the same frame.
func (d *Disk) reserve(n int) *segmentWrite {
	if d.buf.open {
		w := &d.buf.writes[len(d.buf.writes)-1]
		size := len(w.buf) - w.frames[len(w.frames)-1].at
		if size+n <= maxFrameBytes && int64(w.at.off)+int64(len(w.buf)+n+frameAlign) <= d.tailLimit {
			return w
		}
		d.closeFrame()
	}
	if int64(d.tail.off)+int64(frameSize(n)) > d.tailLimit {
		d.startSegment(n)
	}
	writes := d.buf.writes
	if len(writes) == 0 || writes[len(writes)-1].at.seg != d.tail.seg {
		d.buf.writes = append(d.buf.writes, segmentWrite{at: d.tail, prevEnd: d.prevSegmentEnd, buf: d.spareBuf[:0]})
		d.spareBuf = nil
	}
	w := &d.buf.writes[len(d.buf.writes)-1]
	w.frames = append(w.frames, frameRef{at: len(w.buf)})
	var header [frameHeaderBytes]byte
	w.buf = append(w.buf, header[:]...)
	d.buf.open = true
	return w
}

// startSegment makes space for a frame with n bytes of records: it moves the end of the log to a
// new segment, or enlarges the current one if that is empty. The flusher creates the file later.
func (d *Disk) startSegment(n int) {
	size := max(d.nextSegmentBytes, int64(segmentHeaderBytes+frameSize(n)))
	if d.tail.off == segmentHeaderBytes { // grow an empty segment instead
		d.tailLimit = size
		d.segments[len(d.segments)-1].limit = size
		return
	}
	d.nextSegmentBytes = min(2*d.nextSegmentBytes, d.opts.MaxSegmentBytes)
	d.prevSegmentEnd = d.tail.off
	d.tail = position{d.tail.seg + 1, segmentHeaderBytes}
	d.tailLimit = size
	d.segments = append(d.segments, &segment{num: d.tail.seg, limit: size})
}

// closeFrame ends and pads the open frame.
func (d *Disk) closeFrame() {
	if !d.buf.open {
		return
	}
	d.buf.open = false
	w := &d.buf.writes[len(d.buf.writes)-1]
	f := w.frames[len(w.frames)-1]
	frameHeader{length: uint32(len(w.buf) - f.at - frameHeaderBytes), records: uint32(f.records), prevEnd: w.prevEnd}.
		encode(w.buf[f.at:], d.storeID, position{}) // the flush adds checksum and durable position
	var zeros [frameAlign]byte
	w.buf = append(w.buf, zeros[:-len(w.buf)&(frameAlign-1)]...)
	d.tail = position{w.at.seg, w.at.off + uint32(len(w.buf))}
	d.buf.bytes = 0
	for i := range d.buf.writes {
		d.buf.bytes += int64(len(d.buf.writes[i].buf))
	}
}

// appendRecord appends a record to the open frame. reserve must have been called for it.
func (d *Disk) appendRecord(w *segmentWrite, rec *record) {
	start := len(w.buf)
	rec.at = position{w.at.seg, w.at.off + uint32(start)}
	w.buf = append(w.buf, 0, 0, 0, 0, 0, 0, 0, 0)
	w.buf = rec.appendBody(w.buf)
	rec.length = uint32(len(w.buf) - start)
	b := w.buf[start:]
	le.PutUint32(b, rec.length-recordHeaderBytes)
	le.PutUint32(b[4:], checksum(d.storeID, rec.at, b[recordHeaderBytes:]))
	w.frames[len(w.frames)-1].records++
	d.buffered.Add(int64(rec.length))
	d.buf.bytes += int64(rec.length)
}

// addWaiter makes done wait for everything buffered so far; a nil done adds no waiter. It wakes the
// flusher if done is set or the buffer is large. The caller holds d.mu.
func (d *Disk) addWaiter(l *Log, done Completion) {
	if done != nil {
		d.buf.waiters = append(d.buf.waiters, waiter{l, done})
		d.buf.sync = true
	} else if d.buf.bytes < d.opts.MaxBufferBytes {
		return
	}
	d.wakeFlusherFor(done)
}

// wakeFlusherFor wakes the flusher, unless another goroutine is going to call Flush. done may be nil.
func (d *Disk) wakeFlusherFor(done Completion) {
	if c, ok := done.(interface{ CallsFlush() bool }); !d.opts.Inline && !(ok && c.CallsFlush()) {
		signal(d.flushWake)
	}
}

// addGroupWaiter is addWaiter for a write of g.
func (d *Disk) addGroupWaiter(g *Group, done Completion) {
	if done != nil {
		g.reportingFlush = d.flushesBegun + 1
	}
	d.addWaiter(g.log, done)
}

// addRecordWaiter makes done wait only for g.lastMustSync and the earlier Completions of g. It does not block. It returns true, and never
// calls done, if there is nothing to wait for. The caller holds d.mu.
func (d *Disk) addRecordWaiter(g *Group, done Completion) (stable bool) {
	switch at := g.lastMustSync; {
	case at.before(d.durable) && g.reportingFlush <= d.flushesReported && d.Err() == nil:
		d.addWaiter(g.log, nil)
		return true
	case at.before(d.syncing):
		// An earlier flush syncs it, so the next one need not.
		g.reportingFlush = d.flushesBegun + 1
		d.buf.waiters = append(d.buf.waiters, waiter{g.log, done})
		d.wakeFlusherFor(done)
	default:
		d.addGroupWaiter(g, done)
	}
	return false
}

// eraseBuffered turns the buffered records of an owner into skip records. Its Completions are
// dropped when the buffer is flushed. The caller holds d.mu.
func (d *Disk) eraseBuffered(l *Log) {
	d.closeFrame()
	for i := range d.buf.writes {
		w := &d.buf.writes[i]
		for _, f := range w.frames {
			rest := w.buf[f.at+frameHeaderBytes:]
			at := position{w.at.seg, w.at.off + uint32(f.at+frameHeaderBytes)}
			for range f.records {
				size := recordHeaderBytes + int(le.Uint32(rest))
				body := rest[recordHeaderBytes:size]
				var rec record
				if err := rec.decode(body); err != nil {
					panic(err) // the buffer holds valid records only
				}
				if rec.kind != kindSkip && rec.owner == l.owner {
					body[0] = byte(kindSkip)
					le.PutUint32(rest[4:], checksum(d.storeID, at, body))
				}
				rest, at.off = rest[size:], at.off+uint32(size)
			}
		}
	}
}

// signal wakes the receiver of a channel with capacity one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
