package raftlog

import (
	"errors"
	"fmt"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	// maxReadBytes bounds one read of neighbouring entries.
	maxReadBytes = 256 << 10
	// maxReadGapBytes is the longest range of other groups' records that is read along. Reading it
	// takes about as long as another read from the page cache. Without gaps, a store of many groups
	// would read its whole log once per group.
	maxReadGapBytes = 16 << 10
	// maxReadBuffers bounds the buffers that a Disk keeps for reads.
	maxReadBuffers = 2
)

// readUncached reads the missing entries from their segments into list, which starts at index lo. It returns false if
// a segment was recycled meanwhile. A read error or a damaged record fails the whole Disk.
func (g *Group) readUncached(list []*pb.Entry, missing []uncachedEntry, lo uint64) (bool, error) {
	g.mu.Lock()
	d, owner := g.log.disk, g.log.owner
	g.mu.Unlock()
	for len(missing) > 0 {
		s, err := d.pinSegment(missing[0].at.seg)
		if s == nil {
			return false, err
		}
		n, err := d.readRecords(s, missing, func(rec *record) error {
			if rec.owner != owner || rec.group != g.id || rec.index != missing[0].index || rec.term != missing[0].term {
				return fmt.Errorf("record of entry %d of group %d, term %d, expected entry %d of group %d, term %d",
					rec.index, rec.group, rec.term, missing[0].index, g.id, missing[0].term)
			}
			list[missing[0].index-lo] = newEntry(rec)
			missing = missing[1:]
			return nil
		})
		d.unpinSegment(s)
		if err != nil {
			return false, d.fail(err)
		}
		d.stats.readBack.Add(n)
	}
	return true, nil
}

// newEntry returns an entry in a single allocation. It shares the data of the record.
func newEntry(r *record) *pb.Entry {
	e := &struct {
		entry       pb.Entry
		term, index uint64
		typ         pb.EntryType
	}{term: r.term, index: r.index, typ: pb.EntryType(r.typ)}
	e.entry.Term, e.entry.Index, e.entry.Type = &e.term, &e.index, &e.typ
	if len(r.data) > 0 {
		e.entry.Data = r.data
	}
	return &e.entry
}

// pinSegment prevents a segment from being recycled. It returns nil if the segment is gone.
func (d *Disk) pinSegment(num uint32) (*segment, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, ErrClosed
	}
	s := d.segment(num)
	if s == nil {
		return nil, nil
	}
	s.readers++
	return s, nil
}

// unpinSegment decrements the segment's count of readers, at the end of a read.
func (d *Disk) unpinSegment(s *segment) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s.readers--
}

// readRecords reads the first of the given entries and those that follow closely in the same
// segment, verifies them, and calls apply for each. The records own their memory. It returns the
// number of bytes read.
func (d *Disk) readRecords(s *segment, entries []uncachedEntry, apply func(*record) error) (int64, error) {
	entries, bytes := entriesOfOneRead(entries)
	buf, read, err := d.readRecordBytes(s, entries, bytes)
	if err != nil {
		return 0, err
	}
	for _, c := range entries {
		rec := record{at: c.at, length: c.length}
		body := verifyRecord(buf[:c.length:c.length], d.storeID, c.at)
		err := errRecord
		if len(body) == int(c.length)-recordHeaderBytes {
			err = rec.decode(body)
		}
		if err == nil {
			err = apply(&rec)
		}
		if err != nil {
			return 0, &CorruptionError{Segment: s.num, Offset: int64(c.at.off), Detail: err.Error()}
		}
		buf = buf[c.length:]
	}
	return read, nil
}

// entriesOfOneRead returns the prefix of entries that is close enough together for one read, and
// the total size of its records.
func entriesOfOneRead(entries []uncachedEntry) (list []uncachedEntry, bytes int) {
	start, end := entries[0].at.off, entries[0].at.off
	for i, c := range entries {
		if i > 0 && (c.at.seg != entries[0].at.seg || c.at.off < end ||
			c.at.off-end > maxReadGapBytes || c.at.off+c.length-start > maxReadBytes) {
			return entries[:i], bytes
		}
		end = c.at.off + c.length
		bytes += int(c.length)
	}
	return entries, bytes
}

// readRecordBytes reads the records into one buffer without the gaps between them, so that a
// long-lived entry does not retain other groups' data.
func (d *Disk) readRecordBytes(s *segment, entries []uncachedEntry, bytes int) (buf []byte, read int64, err error) {
	start, last := entries[0].at.off, entries[len(entries)-1]
	whole := int(last.at.off + last.length - start)
	buf = make([]byte, bytes)
	if whole == bytes {
		return buf, int64(bytes), readSegmentAt(s, buf, start)
	}
	scratch := d.getReadBuffer()
	defer d.putReadBuffer(scratch)
	if err := readSegmentAt(s, scratch[:whole], start); err != nil {
		return nil, 0, err
	}
	n := 0
	for _, c := range entries {
		n += copy(buf[n:], scratch[c.at.off-start:][:c.length])
	}
	return buf, int64(whole), nil
}

// readSegmentAt fills buf from an offset of a segment.
func readSegmentAt(s *segment, buf []byte, off uint32) error {
	if got, err := s.file.ReadAt(buf, int64(off)); err != nil && !(errors.Is(err, io.EOF) && got == len(buf)) {
		return fmt.Errorf("raftlog: read %d bytes of segment %d at offset %d: %w", len(buf), s.num, off, err)
	}
	return nil
}

// getReadBuffer returns a buffer for a read with gaps.
func (d *Disk) getReadBuffer() []byte {
	select {
	case b := <-d.readBuffers:
		return b
	default:
		return make([]byte, maxReadBytes)
	}
}

// putReadBuffer keeps the buffer for a later read, unless there are enough.
func (d *Disk) putReadBuffer(b []byte) {
	select {
	case d.readBuffers <- b:
	default:
	}
}
