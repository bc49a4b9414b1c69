package raftlog

// Segments grow with the traffic of a log. After a burst of writes the last segment and the spares would keep their size
// until they are full, which on a quiet node is never.
const (
	// A log is oversized if its files exceed shrinkFactor times its live records by shrinkSlackSegments of the smallest size. A
	// log that has just shrunk is below that, with its doubling segments and its spare.
	shrinkFactor        = 6
	shrinkSlackSegments = 8
	// maxSpareFactor bounds the size of a spare relative to that of the next segment.
	maxSpareFactor = 2
)

// Shrink frees the files of a log that is much larger than its live records, in the background: it continues in a segment of
// Options.MinSegmentBytes, and collects all earlier ones. It is for a log with few writes, since a busy one soon grows again.
func (d *Disk) Shrink() {
	d.mu.Lock()
	defer d.mu.Unlock()
	var total, live int64
	for _, s := range d.segments {
		total, live = total+s.limit, live+s.live
	}
	for _, sp := range d.spares {
		total += sp.bytes
	}
	if d.closed || d.Err() != nil || total <= shrinkFactor*live+shrinkSlackSegments*d.opts.MinSegmentBytes {
		return
	}
	d.reserve(0) // an empty segment would be resized, and keep its file
	d.closeFrame()
	d.nextSegmentBytes = d.opts.MinSegmentBytes
	d.startSegment(0)
	d.reserve(0) // the flusher creates the file for a frame
	d.shrunkAt = d.tail.seg
	if !d.opts.Inline {
		signal(d.flushWake)
	}
}

// isOversized reports whether a spare is left from the time before the log shrank. The caller holds d.mu.
func (d *Disk) isOversized(sp spare) bool {
	return d.shrunkAt != 0 && sp.bytes > maxSpareFactor*d.nextSegmentBytes
}
