package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

const (
	formatVersion      = 1
	segmentHeaderBytes = 64
	frameHeaderBytes   = 32
	frameAlign         = 32
	recordHeaderBytes  = 8

	frameMagic = 0x6d617266 // "fram"
	// maxFrameBytes bounds a frame with several writes. That limits what a damaged frame costs.
	maxFrameBytes = 1 << 20
	// maxIndex prevents overflows in index arithmetic.
	maxIndex = 1 << 62
	// entryOverhead bounds the size of an entry's record besides its data: header, kind and five
	// varints.
	entryOverhead = recordHeaderBytes + 1 + 5*binary.MaxVarintLen64
	// stateOverhead bounds the size of a state record besides the metadata.
	stateOverhead = recordHeaderBytes + 1 + 9*binary.MaxVarintLen64
)

var (
	segmentMagic = [8]byte{'p', 'h', 'a', 'n', 't', 'l', 'o', 'g'}
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	le           = binary.LittleEndian
)

// A position is a segment number and a byte offset in that segment. Positions are ordered.
type position struct{ seg, off uint32 }

func (p position) before(q position) bool {
	return p.seg < q.seg || p.seg == q.seg && p.off < q.off
}

func (p position) String() string { return fmt.Sprintf("%d:%d", p.seg, p.off) }

// checksumSeed returns the initial value of a checksum at p. It makes data valid at one position of
// one store only. A CRC maps different initial values to different checksums, so two positions
// collide only if their seeds do.
func checksumSeed(store uint64, p position) uint32 {
	x := store ^ (uint64(p.seg)<<32 | uint64(p.off))
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return uint32(x >> 32)
}

// checksum returns the CRC-32C of data at position p of a store, see checksumSeed.
func checksum(store uint64, p position, data []byte) uint32 {
	return crc32.Update(checksumSeed(store, p), castagnoli, data)
}

// encodeSegmentHeader writes the header of a segment to b.
func encodeSegmentHeader(b []byte, store uint64, num uint32) {
	clear(b[:segmentHeaderBytes])
	copy(b, segmentMagic[:])
	le.PutUint32(b[8:], formatVersion)
	le.PutUint32(b[12:], num)
	le.PutUint64(b[16:], store)
	le.PutUint32(b[24:], crc32.Checksum(b[:24], castagnoli))
}

// decodeSegmentHeader decodes the header of a segment file.
func decodeSegmentHeader(b []byte, name string, num uint32) (store uint64, err error) {
	corrupt := func(format string, args ...any) error {
		return &CorruptionError{Segment: num, Detail: fmt.Sprintf("header of "+name+": "+format, args...)}
	}
	switch {
	case len(b) < segmentHeaderBytes:
		return 0, corrupt("%d bytes, expected %d", len(b), segmentHeaderBytes)
	case [8]byte(b[:8]) != segmentMagic:
		return 0, corrupt("begins with %q, expected %q", b[:8], segmentMagic[:])
	case le.Uint32(b[24:]) != crc32.Checksum(b[:24], castagnoli):
		return 0, corrupt("checksum %08x, expected %08x", le.Uint32(b[24:]), crc32.Checksum(b[:24], castagnoli))
	}
	// Check the version after the checksum, or damage could look like another version.
	if v := le.Uint32(b[8:]); v != formatVersion {
		return 0, &VersionError{Segment: name, Version: v, MostRecent: formatVersion, LeastVersion: formatVersion}
	}
	if n := le.Uint32(b[12:]); n != num {
		return 0, corrupt("it is segment %d", n)
	}
	return le.Uint64(b[16:]), nil
}

// A frameHeader precedes the records of a frame.
type frameHeader struct {
	length  uint32   // size of the records
	records uint32   // number of records
	prevEnd uint32   // end of the previous segment, 0 in the first one
	durable position // up to where the log was durable when the frame was written
}

// frameSize returns the size of a frame with the given bytes of records.
func frameSize(records int) int {
	return frameHeaderBytes + (records+frameAlign-1)&^(frameAlign-1)
}

// encode writes the header to the first 32 bytes of b. Its checksum also covers store and the frame's position at.
func (h frameHeader) encode(b []byte, store uint64, at position) {
	le.PutUint32(b, frameMagic)
	le.PutUint32(b[4:], h.length)
	le.PutUint32(b[8:], h.records)
	le.PutUint32(b[12:], h.prevEnd)
	le.PutUint32(b[16:], h.durable.seg)
	le.PutUint32(b[20:], h.durable.off)
	le.PutUint32(b[24:], 0)
	le.PutUint32(b[28:], checksum(store, at, b[:28]))
}

// decodeFrameHeader decodes a frame header at a position. ok is false if it is invalid.
func decodeFrameHeader(b []byte, store uint64, at position) (h frameHeader, ok bool) {
	if len(b) < frameHeaderBytes || le.Uint32(b) != frameMagic || le.Uint32(b[28:]) != checksum(store, at, b[:28]) {
		return h, false
	}
	return frameHeader{
		length: le.Uint32(b[4:]), records: le.Uint32(b[8:]), prevEnd: le.Uint32(b[12:]),
		durable: position{le.Uint32(b[16:]), le.Uint32(b[20:])},
	}, true
}

// A kind is the kind of a record.
type kind uint8

const (
	kindEntry     kind = iota + 1 // an entry; it truncates the entries after it
	kindRewrite                   // a live entry copied by garbage collection
	kindHardState                 // a HardState
	kindTruncate                  // discards the entries up to an index
	kindState                     // everything about a group except its entries
	kindSkip                      // a buffered record of a crashed owner
	kindOwner                     // metadata of an owner, with group 0
)

const (
	flagDestroyed = 1 << iota // a tombstone
	flagEmptyLog              // there are no entries before this record
)

// A record is a decoded record. data aliases the input.
type record struct {
	kind             kind
	owner            uint64
	group            GroupID
	index, term, typ uint64 // entry, rewrite, truncate, and base of a state
	flags            uint64
	replica          ReplicaID
	hard             hardState
	data             []byte // data of an entry, metadata of a state or an owner
	at               position
	length           uint32 // in the file, including its header
}

// hardState is raft's HardState without pointers.
type hardState struct{ term, vote, commit uint64 }

var errRecord = errors.New("raftlog: record is truncated or has extra bytes")

// decode decodes the body of a record. Its checksum must have been verified.
func (r *record) decode(b []byte) error {
	if len(b) == 0 {
		return errRecord
	}
	r.kind = kind(b[0])
	if r.kind < kindEntry || r.kind > kindOwner {
		return fmt.Errorf("raftlog: record of kind %d, expected %d to %d", r.kind, kindEntry, kindOwner)
	}
	d := codec.Read(b[1:])
	if r.kind == kindSkip {
		return nil
	}
	r.owner, r.group = d.Uvarint(), GroupID(d.Uvarint())
	switch r.kind {
	case kindEntry, kindRewrite:
		r.index, r.term, r.typ = d.Uvarint(), d.Uvarint(), d.Uvarint()
		r.data, d.Rest = d.Rest, nil
	case kindHardState:
		r.hard = decodeHardState(&d)
	case kindTruncate:
		r.index, r.term = d.Uvarint(), d.Uvarint()
	case kindState:
		r.flags, r.replica = d.Uvarint(), ReplicaID(d.Uvarint())
		r.index, r.term = d.Uvarint(), d.Uvarint()
		r.hard = decodeHardState(&d)
		r.data, d.Rest = d.Rest, nil
	case kindOwner:
		r.data, d.Rest = d.Rest, nil
	}
	if d.End() != nil {
		return errRecord
	}
	if r.kind == kindOwner && r.group != 0 {
		return fmt.Errorf("raftlog: record of owner %d that names group %d, expected 0", r.owner, r.group)
	}
	if r.index > maxIndex {
		return fmt.Errorf("raftlog: record of index %d, expected at most %d", r.index, uint64(maxIndex))
	}
	return nil
}

func decodeHardState(d *codec.Reader) hardState {
	return hardState{d.Uvarint(), d.Uvarint(), d.Uvarint()}
}

// appendBody appends the encoded body of r.
func (r *record) appendBody(b []byte) []byte {
	b = append(b, byte(r.kind))
	b = binary.AppendUvarint(b, r.owner)
	b = binary.AppendUvarint(b, uint64(r.group))
	switch r.kind {
	case kindEntry, kindRewrite:
		b = binary.AppendUvarint(b, r.index)
		b = binary.AppendUvarint(b, r.term)
		b = binary.AppendUvarint(b, r.typ)
		b = append(b, r.data...)
	case kindHardState:
		b = r.hard.append(b)
	case kindTruncate:
		b = binary.AppendUvarint(b, r.index)
		b = binary.AppendUvarint(b, r.term)
	case kindState:
		b = binary.AppendUvarint(b, r.flags)
		b = binary.AppendUvarint(b, uint64(r.replica))
		b = binary.AppendUvarint(b, r.index)
		b = binary.AppendUvarint(b, r.term)
		b = r.hard.append(b)
		b = append(b, r.data...)
	case kindOwner:
		b = append(b, r.data...)
	}
	return b
}

func (h hardState) append(b []byte) []byte {
	b = binary.AppendUvarint(b, h.term)
	b = binary.AppendUvarint(b, h.vote)
	return binary.AppendUvarint(b, h.commit)
}

// verifyRecord verifies the record at the start of b, which is at a position of the log, and
// returns its body. It returns nil if the record is invalid.
func verifyRecord(b []byte, store uint64, at position) []byte {
	if len(b) < recordHeaderBytes {
		return nil
	}
	n := int(le.Uint32(b))
	if n <= 0 || n > len(b)-recordHeaderBytes {
		return nil
	}
	body := b[recordHeaderBytes : recordHeaderBytes+n]
	if le.Uint32(b[4:]) != checksum(store, at, body) {
		return nil
	}
	return body
}
