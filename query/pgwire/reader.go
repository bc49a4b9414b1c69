package pgwire

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"github.com/phantomdb/phantomdb/query"
)

const (
	// idleBufferBytes is the size of the read buffer of an idle connection, and bufferBytes that of the pooled
	// buffers that active connections use.
	idleBufferBytes = 512
	bufferBytes     = 32 << 10
	// minCountedMessage is the length from which a message counts against the node's memory.
	minCountedMessage = 1 << 20
)

// buffers has the buffers of active connections.
var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// A sizeError reports a message with an invalid length, or one for which there is no memory.
type sizeError struct {
	kind      byte
	size, max int
	refusal   error // why there is no memory; may be nil
}

func (e *sizeError) Error() string {
	return fmt.Sprintf("invalid message length: message %q has %d bytes, expected up to %d", e.kind, e.size, e.max)
}

// A messageReader reads the client's messages. It has a small buffer while it waits for the next one, because there may
// be thousands of idle connections.
type messageReader struct {
	conn     io.Reader
	maxBytes int // maximum length of a message, in bytes
	// session reserves the memory for a long message. It is nil before the login.
	session *query.Session

	idleBuffer [idleBufferBytes]byte
	pooled     *[bufferBytes]byte // from buffers, or nil
	buf        []byte             // idleBuffer, pooled, or allocated for a longer message
	begin      int                // buf[begin:end] is unread
	end        int
	// skipBytes is the number of bytes to skip of a message that is too long.
	skipBytes int
}

// newReader returns a reader whose messages are limited to maxStartupBytes at first.
func newReader(from io.Reader) *messageReader {
	r := &messageReader{conn: from, maxBytes: maxStartupBytes}
	r.buf = r.idleBuffer[:]
	return r
}

// message returns the next message. The body is valid until the next call.
func (r *messageReader) message() (kind byte, body []byte, err error) {
	if err := r.skipMessage(); err != nil {
		return 0, nil, err
	}
	if err := r.fill(5); err != nil {
		return 0, nil, err
	}
	kind = r.buf[r.begin]
	body, err = r.readFrame(1, kind)
	return kind, body, err
}

// readFrame reads the body of a message whose length field begins after skip bytes. The length includes the field itself.
func (r *messageReader) readFrame(skip int, kind byte) ([]byte, error) {
	if err := r.fill(skip + 4); err != nil {
		return nil, err
	}
	size := int(int32(binary.BigEndian.Uint32(r.buf[r.begin+skip:]))) - 4
	if size < 0 || size > r.maxBytes {
		return nil, &sizeError{kind, size, r.maxBytes, nil}
	}
	if size >= minCountedMessage && r.session != nil {
		if err := r.session.HoldMessage(size); err != nil {
			return nil, &sizeError{kind, size, r.maxBytes, err}
		}
	}
	if err := r.fill(skip + 4 + size); err != nil {
		return nil, err
	}
	body := r.buf[r.begin+skip+4:][:size:size]
	r.begin += skip + 4 + size
	return body, nil
}

// skipNext makes the next call of message skip a message that is too long.
func (r *messageReader) skipNext(e *sizeError) { r.skipBytes = 5 + e.size }

// skipMessage discards the rest of a message that is too long.
func (r *messageReader) skipMessage() error {
	for b := (*[bufferBytes]byte)(nil); r.skipBytes > 0; {
		if n := min(r.end-r.begin, r.skipBytes); n > 0 {
			r.begin, r.skipBytes = r.begin+n, r.skipBytes-n
			continue
		}
		if b == nil {
			b = buffers.Get().(*[bufferBytes]byte) //nolint:forcetypeassert // the pool has no others
			defer buffers.Put(b)
		}
		got, err := r.conn.Read(b[:min(bufferBytes, r.skipBytes)])
		if r.skipBytes -= got; err != nil {
			return err
		}
	}
	return nil
}

// peekKind returns the type of the next buffered message other than Close, Describe and Flush. It is 0 if none has
// arrived.
func (r *messageReader) peekKind() byte {
	for have := r.buf[r.begin:r.end]; len(have) > 0; {
		if kind := have[0]; kind != 'C' && kind != 'D' && kind != 'H' {
			return kind
		}
		_, _, have, _ = cutMessage(have)
	}
	return 0
}

// fill reads until the buffer has n unread bytes.
func (r *messageReader) fill(n int) error {
	for r.end-r.begin < n {
		r.reserve(n)
		got, err := r.conn.Read(r.buf[r.end:])
		r.end += got
		switch {
		case r.end-r.begin >= n:
		case err == io.EOF && r.end > r.begin:
			return io.ErrUnexpectedEOF
		case err != nil:
			return err
		}
	}
	return nil
}

// readOnce reads once, and reports whether that has added bytes to the buffer.
func (r *messageReader) readOnce() bool {
	if have := r.end - r.begin; have < len(r.buf) {
		r.reserve(have + 1)
	} else {
		r.reserve(2 * have)
	}
	got, _ := r.conn.Read(r.buf[r.end:])
	r.end += got
	return got > 0
}

// reserve makes space to read more, for a total of n unread bytes. The buffer grows with the data received and not with
// the length that the client claims.
func (r *messageReader) reserve(n int) {
	have, to := r.buf[r.begin:r.end], r.buf
	switch {
	case len(have) == 0 && len(r.buf) > idleBufferBytes: // the client may be idle for long
		to = r.idleBuffer[:]
	case len(have) > 0 && r.begin+n <= len(r.buf):
		return
	case n > len(r.buf) && len(r.buf) < bufferBytes:
		r.pooled = buffers.Get().(*[bufferBytes]byte) //nolint:forcetypeassert // the pool has no others
		to = r.pooled[:]
	case len(have) == len(r.buf):
		to = make([]byte, min(n, 4*len(r.buf)))
	}
	r.begin, r.end = 0, copy(to, have)
	if r.buf = to; len(to) != bufferBytes {
		r.releaseBuffer()
	}
}

// releaseBuffer returns the pooled buffer, if the reader has one, to the pool.
func (r *messageReader) releaseBuffer() {
	if r.pooled != nil {
		buffers.Put(r.pooled)
		r.pooled = nil
	}
}
