package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A frame, in little endian. The stamp is the number that Transport.Stamp attaches, for example a
// timestamp of the sender's clock:
//
//	length u32 | crc32c u32 | version u8 | class u8 | kind u8 | stamp u64 | body
//
// length counts the bytes after the checksum, which covers them. The body of messages is
//
//	count | Raft messages | entries | numbers | messages
//
// The counts before the messages let the receiver allocate each kind of value at once. It accepts
// them only within limits.
const (
	prefixBytes     = 8
	headerBytes     = prefixBytes + 11
	maxServiceBytes = 255
	// protocolVersion changes with the format of frames or of the handshake. Nodes with different
	// versions cannot communicate.
	protocolVersion = 1
)

// Kinds of frames. The purpose of a connection determines which are valid.
const (
	frameMessages = iota
	frameRequest
	frameResponse
	frameCancel
	frameOpen
	frameChunk
	frameEnd
	frameMeteredRequest // a request whose response has the account of its handler
	// frameRetained is set if decoded values alias the frame, whose memory must then not be reused.
	frameRetained = 0x80
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frameBytes returns the size of a frame with count messages of total size s.
func frameBytes(count int, s messageSize) int {
	return headerBytes + codec.UvarintLen(uint64(count)) + codec.UvarintLen(uint64(s.messages)) +
		codec.UvarintLen(uint64(s.entries)) + codec.UvarintLen(uint64(s.numbers)) + s.bytes
}

// beginFrame appends a frame header. endFrame must complete it, with at set to the present length
// of dst.
func beginFrame(dst []byte, c Class, kind byte, stamp uint64) []byte {
	var h [headerBytes]byte
	h[prefixBytes], h[prefixBytes+1], h[prefixBytes+2] = protocolVersion, byte(c), kind
	binary.LittleEndian.PutUint64(h[prefixBytes+3:], stamp)
	return append(dst, h[:]...)
}

// endFrame writes the length and checksum of the frame that begins at index at of buf.
func endFrame(buf []byte, at int) {
	content := buf[at+prefixBytes:]
	binary.LittleEndian.PutUint32(buf[at:], uint32(len(content)))
	binary.LittleEndian.PutUint32(buf[at+4:], crc32.Checksum(content, castagnoli))
}

// A frame is a received frame. body is valid until the next read unless retained is set.
type frame struct {
	class    Class
	kind     byte
	retained bool
	stamp    uint64 // see Transport.Stamp
	body     []byte
	bytes    int // size with its header
}

// A frameReader reads frames from one connection.
type frameReader struct {
	r        *bufio.Reader
	limit    int            // maximum of length, in bytes
	scratch  []byte         // memory for bodies that are not retained
	arrivals *arrivalReader // nil if the connection has no timestamps
}

// readBufferBytes is the size of a connection's read buffer. Longer bodies are read directly.
const readBufferBytes = 64 << 10

func newFrameReader(r io.Reader, limit int) *frameReader {
	arrivals := newArrivalReader(r)
	if arrivals != nil {
		r = arrivals
	}
	return &frameReader{r: bufio.NewReaderSize(r, readBufferBytes), limit: limit, arrivals: arrivals}
}

// readFrame reads a frame and checks its length, checksum, version and class. It returns io.EOF if the connection ended
// between frames.
func (f *frameReader) readFrame() (frame, error) {
	h, err := f.r.Peek(headerBytes)
	if err != nil {
		if errors.Is(err, io.EOF) && len(h) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, err
	}
	length := binary.LittleEndian.Uint32(h)
	sum := binary.LittleEndian.Uint32(h[4:])
	if length < headerBytes-prefixBytes || int64(length) > int64(f.limit) {
		return frame{}, fmt.Errorf("transport: %w: length %d, expected %d to %d", errFormat, length, headerBytes-prefixBytes, f.limit)
	}
	version := h[prefixBytes]
	fr := frame{
		class:    Class(h[prefixBytes+1]),
		kind:     h[prefixBytes+2] &^ frameRetained,
		retained: h[prefixBytes+2]&frameRetained != 0,
		stamp:    binary.LittleEndian.Uint64(h[prefixBytes+3:]),
		bytes:    int(length) + prefixBytes,
	}
	got := crc32.Checksum(h[prefixBytes:], castagnoli)
	if _, err := f.r.Discard(headerBytes); err != nil {
		return frame{}, err
	}
	if fr.body, err = f.readBody(int(length)-(headerBytes-prefixBytes), fr.retained); err != nil {
		return frame{}, err
	}
	if got = crc32.Update(got, castagnoli, fr.body); got != sum {
		return frame{}, fmt.Errorf("transport: %w: checksum %#08x of %d bytes, expected %#08x", errFormat, got, length, sum)
	}
	if version != protocolVersion {
		return frame{}, fmt.Errorf("transport: %w: version %d, expected %d", errFormat, version, protocolVersion)
	}
	if fr.class >= Classes {
		return frame{}, fmt.Errorf("transport: %w: class %d, expected below %d", errFormat, fr.class, Classes)
	}
	return fr, nil
}

// maxBodyStep bounds the memory allocated ahead of the received data, so that a length alone does
// not allocate more.
const maxBodyStep = 1 << 20

// readBody reads the body of a frame. Unless it is retained, the next frame reuses its memory.
func (f *frameReader) readBody(n int, retained bool) ([]byte, error) {
	var body []byte
	switch {
	case !retained && n <= cap(f.scratch):
		body = f.scratch[:n]
	case n <= maxBodyStep:
		body = make([]byte, n)
	default:
		return f.readLongBody(n)
	}
	if !retained {
		f.scratch = body
	}
	_, err := io.ReadFull(f.r, body)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return body, err
}

// readLongBody reads a body that exceeds maxBodyStep. Its buffer grows with the received data. It reports io.EOF as
// io.ErrUnexpectedEOF.
func (f *frameReader) readLongBody(n int) ([]byte, error) {
	body := make([]byte, 0, maxBodyStep)
	for len(body) < n {
		if len(body) == cap(body) {
			grown := make([]byte, len(body), min(n, 2*cap(body)))
			copy(grown, body)
			body = grown
		}
		got, err := io.ReadFull(f.r, body[len(body):min(n, cap(body))])
		body = body[:len(body)+got]
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return nil, err
		}
	}
	return body, nil
}

// retainBody keeps the last frame's memory from being reused, for a frame with aliases whose sender
// did not set frameRetained.
func (f *frameReader) retainBody() { f.scratch = nil }
