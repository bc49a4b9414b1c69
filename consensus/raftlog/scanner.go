package raftlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// A scanner reads and verifies segments, one at a time.
type scanner struct {
	storeID uint64
	seg     uint32
	buf     []byte
	rec     record

	durable   position          // the highest durable position in the scanned frames
	frameEnds map[uint32]uint32 // end of the last valid frame, by segment
}

// newScanner returns a scanner for the segments of a store. Its buffer fits the largest of segs, so that loading them
// allocates no more.
func newScanner(store uint64, segs []*segment) *scanner {
	var size int64
	for _, s := range segs {
		size = max(size, s.limit)
	}
	return &scanner{storeID: store, buf: make([]byte, 0, size), frameEnds: make(map[uint32]uint32, len(segs))}
}

// loadSegment reads the first size bytes of a segment into sc.buf. Bytes beyond the end of the file are zero.
func (sc *scanner) loadSegment(s *segment, size int64) error {
	sc.seg, sc.buf = s.num, sc.buf[:size]
	const piece = 4 << 20
	for off := int64(0); off < size; off += piece {
		b := sc.buf[off:min(off+piece, size)]
		n, err := s.file.ReadAt(b, off)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("raftlog: read segment %d at offset %d: %w", s.num, off, err)
		}
		clear(b[n:])
	}
	return nil
}

// reload reads and verifies a range of frames again. Pages that were only in the kernel's cache may
// be gone by now.
func (sc *scanner) reload(s *segment, from, to uint32) error {
	sc.seg, sc.buf = s.num, slices.Grow(sc.buf[:0], int(to))[:to] // the padding of the last frame may be missing
	n, err := s.file.ReadAt(sc.buf[from:], int64(from))
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("raftlog: read segment %d at offset %d: %w", s.num, from, err)
	}
	clear(sc.buf[int(from)+n:])
	for off := from; off < to; {
		n, ok := sc.checkFrame(off)
		if !ok {
			return fmt.Errorf("raftlog: segment %d at offset %d changed while it was read: an earlier sync had failed; open the log again", s.num, off)
		}
		off += uint32(frameSize(int(n)))
	}
	return nil
}

// firstHeader returns the header of the first frame in the loaded segment, and false if it is
// invalid.
func (sc *scanner) firstHeader() (frameHeader, bool) {
	if len(sc.buf) < segmentHeaderBytes {
		return frameHeader{}, false
	}
	return decodeFrameHeader(sc.buf[segmentHeaderBytes:], sc.storeID, position{sc.seg, segmentHeaderBytes})
}

// scanFrames calls apply for the records in the frames from an offset on, up to the first invalid
// frame, and returns its offset. It also records that offset in frameEnds, and raises sc.durable.
func (sc *scanner) scanFrames(off uint32, apply func(*record) error) (uint32, error) {
	for {
		n, ok := sc.checkFrame(off)
		if !ok {
			sc.frameEnds[sc.seg] = off
			return off, nil
		}
		if h, _ := decodeFrameHeader(sc.buf[off:], sc.storeID, position{sc.seg, off}); sc.durable.before(h.durable) {
			sc.durable = h.durable
		}
		rest, at := sc.buf[off+frameHeaderBytes:], position{sc.seg, off + frameHeaderBytes}
		for at.off < off+frameHeaderBytes+n {
			size := recordHeaderBytes + le.Uint32(rest)
			sc.rec = record{at: at, length: size}
			err := sc.rec.decode(rest[recordHeaderBytes:size])
			if err == nil {
				err = apply(&sc.rec)
			}
			if err != nil {
				// The checksum is valid, so this is not a torn write.
				return off, &CorruptionError{Segment: at.seg, Offset: int64(at.off), Detail: err.Error()}
			}
			rest, at.off = rest[size:], at.off+size
		}
		off += uint32(frameSize(int(n)))
	}
}

// checkFrame verifies the frame at an offset with all its records, and returns the size of the
// records.
func (sc *scanner) checkFrame(off uint32) (length uint32, ok bool) {
	if int64(off) > int64(len(sc.buf)) {
		return 0, false
	}
	h, ok := decodeFrameHeader(sc.buf[off:], sc.storeID, position{sc.seg, off})
	rest := sc.buf[off:]
	if !ok || int64(h.length) > int64(len(rest)-frameHeaderBytes) {
		return 0, false
	}
	rest = rest[frameHeaderBytes : frameHeaderBytes+h.length]
	at := position{sc.seg, off + frameHeaderBytes}
	for range h.records {
		body := verifyRecord(rest, sc.storeID, at)
		if body == nil {
			return 0, false
		}
		size := recordHeaderBytes + len(body)
		rest, at.off = rest[size:], at.off+uint32(size)
	}
	return h.length, len(rest) == 0
}

// highestDurable returns the highest durable position in any frame header from an offset on. It
// checks each possible position of a header, because damage may lie between them.
func (sc *scanner) highestDurable(off uint32) (highest position) {
	for ; int64(off)+frameHeaderBytes <= int64(len(sc.buf)); off += frameAlign {
		if h, ok := decodeFrameHeader(sc.buf[off:], sc.storeID, position{sc.seg, off}); ok && highest.before(h.durable) {
			highest = h.durable
		}
	}
	return highest
}

// firstPrevEnd returns the end of the previous segment according to the first valid frame header
// anywhere in the loaded segment.
func (sc *scanner) firstPrevEnd() (uint32, bool) {
	for off := uint32(segmentHeaderBytes); int64(off)+frameHeaderBytes <= int64(len(sc.buf)); off += frameAlign {
		if h, ok := decodeFrameHeader(sc.buf[off:], sc.storeID, position{sc.seg, off}); ok {
			return h.prevEnd, true
		}
	}
	return 0, false
}
