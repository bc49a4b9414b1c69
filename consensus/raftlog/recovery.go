package raftlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// recoverLog finds and replays the segments, and repairs a torn end. Without segments it starts an empty log with a
// new store id.
func (d *Disk) recoverLog() error {
	nums, err := d.listSegments()
	if err != nil {
		return err
	}
	if len(nums) == 0 {
		if d.storeID, err = newStoreID(); err != nil {
			return err
		}
		d.segments = []*segment{{num: 1, limit: d.nextSegmentBytes}}
		d.tailLimit = d.nextSegmentBytes
		d.nextSegmentBytes = min(2*d.nextSegmentBytes, d.opts.MaxSegmentBytes)
		d.tail = position{1, segmentHeaderBytes}
		d.written, d.durable, d.syncedTo = d.tail, d.tail, d.tail
		return nil
	}
	// The previous process may have ended after it renamed the last segment and before it synced
	// the directory.
	if err := d.syncDir(d.dir); err != nil {
		return err
	}
	if err := d.openSegments(nums); err != nil {
		return err
	}
	rp := newReplay(d, nil, d.segments)
	sc := newScanner(d.storeID, d.segments)
	end, err := d.replayAll(sc, rp)
	if err != nil {
		return err
	}
	if err := d.rewriteUnsynced(sc, end); err != nil {
		return err
	}
	if err := d.truncateAt(end); err != nil {
		return err
	}
	if err := rp.finish(); err != nil {
		return err
	}
	d.opts.Logger.Info("raftlog: recovered", "dir", d.dir, "segments", len(d.segments), "end", end.String(), "records", rp.records)
	return nil
}

// listSegments returns the numbers of the segments in order, and removes spare files. A gap in the
// numbers is a *CorruptionError.
func (d *Disk) listSegments() ([]uint32, error) {
	names, err := d.fs.List(d.dir)
	if err != nil {
		return nil, fmt.Errorf("raftlog: list %s: %w", d.dir, err)
	}
	var nums []uint32
	for _, name := range names {
		num, ok := parseSegmentName(name)
		switch {
		case ok:
			nums = append(nums, num)
		case strings.HasSuffix(name, segmentSuffix):
			return nil, fmt.Errorf("raftlog: %s: unexpected file %q, expected names like %s", d.dir, name, segmentName(1))
		case strings.HasSuffix(name, spareSuffix):
			if err := d.fs.Remove(d.path(name)); err != nil {
				return nil, fmt.Errorf("raftlog: remove %s: %w", name, err)
			}
		}
	}
	slices.Sort(nums)
	for i, n := range nums {
		if want := nums[0] + uint32(i); n != want {
			return nil, &CorruptionError{Segment: want, Detail: fmt.Sprintf("segment is missing between %d and %d", want-1, n)}
		}
	}
	return nums, nil
}

// openSegments opens the segment files, adds them to d.segments and sets d.storeID from their headers. It returns an error if
// a header is invalid or belongs to another store.
func (d *Disk) openSegments(nums []uint32) error {
	for i, num := range nums {
		name := segmentName(num)
		f, err := d.fs.OpenReadWrite(d.path(name), writeCategory)
		if err != nil {
			return fmt.Errorf("raftlog: open %s: %w", name, err)
		}
		s := &segment{num: num, file: f}
		d.segments = append(d.segments, s)
		info, err := f.Stat()
		if err != nil {
			return fmt.Errorf("raftlog: stat %s: %w", name, err)
		}
		s.limit = info.Size()
		header := make([]byte, min(s.limit, segmentHeaderBytes))
		if _, err := f.ReadAt(header, 0); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("raftlog: read %s: %w", name, err)
		}
		store, err := decodeSegmentHeader(header, name, num)
		if v := (*VersionError)(nil); errors.As(err, &v) {
			v.Segment = d.path(name)
		}
		if err != nil {
			return err
		}
		if i > 0 && store != d.storeID {
			return &CorruptionError{Segment: num, Detail: fmt.Sprintf("%s is of store %016x, the segments before it are of %016x", name, store, d.storeID)}
		}
		d.storeID = store
	}
	return nil
}

// replayAll replays the segments in order and returns the end of the log.
func (d *Disk) replayAll(sc *scanner, rp *replay) (end position, err error) {
	end = position{d.segments[0].num, segmentHeaderBytes}
	var prevEnd uint32
	for i, s := range d.segments {
		if err := sc.loadSegment(s, s.limit); err != nil {
			return end, err
		}
		if i > 0 {
			first, ok := sc.firstHeader()
			if !ok || first.prevEnd != prevEnd {
				return end, d.checkLaterFrames(sc, i, end)
			}
		} else if h, ok := sc.firstHeader(); ok {
			d.prevSegmentEnd = h.prevEnd
		}
		off, err := sc.scanFrames(segmentHeaderBytes, rp.apply)
		if err != nil {
			return end, err
		}
		if durable := sc.highestDurable(off); (position{s.num, off}).before(durable) {
			return end, corruptionBefore(s.num, off, durable)
		}
		if i > 0 {
			d.prevSegmentEnd = prevEnd
		}
		prevEnd, end = off, position{s.num, off}
	}
	return end, nil
}

// checkLaterFrames returns an error if a frame after the end of the log records a durable position
// beyond it. The scanner holds segment i, which does not continue the segment before it.
func (d *Disk) checkLaterFrames(sc *scanner, i int, end position) error {
	for j := i; j < len(d.segments); j++ {
		if j > i {
			if err := sc.loadSegment(d.segments[j], d.segments[j].limit); err != nil {
				return err
			}
		}
		durable, from := sc.highestDurable(segmentHeaderBytes), end
		if prev, ok := sc.firstPrevEnd(); ok && j == i && prev == end.off {
			// The previous segment is complete, so its end equals the start of this one. A log that
			// was opened with an empty last segment records its end that way.
			from = position{d.segments[j].num, segmentHeaderBytes}
		}
		if from.before(durable) {
			return corruptionBefore(from.seg, from.off, durable)
		}
	}
	return nil
}

// corruptionBefore returns the *CorruptionError for an invalid frame at seg and off, which a later
// frame records as durable.
func corruptionBefore(seg, off uint32, durable position) error {
	return &CorruptionError{Segment: seg, Offset: int64(off),
		Detail: fmt.Sprintf("no valid frame, but a later one records the log as durable up to offset %d of segment %d", durable.off, durable.seg)}
}

// rewriteUnsynced writes and syncs again everything after the highest position that the log records
// as durable.
//
// After a failed sync Linux keeps the pages that it could not write and marks them clean. They can
// be read until they are evicted or the power fails, and no later sync writes them.
func (d *Disk) rewriteUnsynced(sc *scanner, end position) error {
	for _, s := range d.segments {
		if s.num < sc.durable.seg || end.seg < s.num {
			continue
		}
		from, to := uint32(segmentHeaderBytes), sc.frameEnds[s.num]
		if s.num == sc.durable.seg {
			from = max(from, sc.durable.off)
		}
		if from >= to {
			continue
		}
		if err := sc.reload(s, from, to); err != nil {
			return err
		}
		if _, err := s.file.WriteAt(sc.buf[from:to], int64(from)); err != nil {
			return fmt.Errorf("raftlog: rewrite segment %d from offset %d: %w", s.num, from, err)
		}
		d.stats.prepared.Add(int64(to - from))
		if err := s.file.Sync(); err != nil {
			return fmt.Errorf("raftlog: sync segment %d: %w", s.num, err)
		}
		d.stats.prepareSyncs.Add(1)
	}
	return nil
}

// truncateAt durably ends the log at end: it removes later segments and fills the rest of the last
// one with zeros. Zeros that are already there do not suffice, because an earlier truncation may
// have failed to sync them. The next write goes to end.
func (d *Disk) truncateAt(end position) error {
	for last := d.segments[len(d.segments)-1]; last.num > end.seg; last = d.segments[len(d.segments)-1] {
		// Last one first, so that a crash leaves no gap.
		if err := last.file.Close(); err != nil {
			return fmt.Errorf("raftlog: close segment %d: %w", last.num, err)
		}
		d.segments = d.segments[:len(d.segments)-1]
		if err := d.fs.Remove(d.path(segmentName(last.num))); err != nil {
			return fmt.Errorf("raftlog: remove segment %d: %w", last.num, err)
		}
		if err := d.syncDir(d.dir); err != nil {
			return err
		}
	}
	s := d.segments[len(d.segments)-1]
	size := s.limit
	if int64(end.off) < size {
		if err := writeZeros(s.file, int64(end.off), size); err != nil {
			return fmt.Errorf("raftlog: zero segment %d from offset %d: %w", s.num, end.off, err)
		}
		d.stats.prepared.Add(size - int64(end.off))
	}
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("raftlog: sync segment %d: %w", s.num, err)
	}
	d.stats.prepareSyncs.Add(1)
	// A file that was not preallocated has the size of its data.
	d.nextSegmentBytes = min(max(d.opts.MinSegmentBytes, size), d.opts.MaxSegmentBytes)
	s.limit = max(size, d.nextSegmentBytes)
	d.tailLimit = s.limit
	d.nextSegmentBytes = min(2*d.nextSegmentBytes, d.opts.MaxSegmentBytes)
	d.currentSegment = s
	d.tail, d.written, d.durable, d.syncedTo = end, end, end, end
	return nil
}
