package pgwire

import (
	"encoding/binary"
	"io"

	"github.com/jackc/pgx/v5/pgproto3"
)

// A messageWriter buffers messages to the client. It holds a buffer only between the first message and flush.
type messageWriter struct {
	conn   io.Writer
	pooled *[bufferBytes]byte // the pooled buffer behind buf, nil if there is nothing to write
	buf    []byte
	err    error // the first error of the connection; nothing is written after it
}

// startMessage returns the buffer. The caller appends a message to it and passes it to finishMessage.
func (w *messageWriter) startMessage() []byte {
	if w.pooled == nil {
		w.pooled = buffers.Get().(*[bufferBytes]byte) //nolint:forcetypeassert // the pool has no others
		w.buf = w.pooled[:0]
	}
	return w.buf
}

// finishMessage takes the buffer back, and flushes it if it is nearly full, so that a long result is never entirely in memory.
func (w *messageWriter) finishMessage(b []byte) {
	if w.buf = b; len(b) > bufferBytes-bufferBytes/8 {
		_ = w.flush() // keeps the error
	}
}

// send encodes a message into the buffer, which is written when it is nearly full or at flush. flush returns any
// error.
func (w *messageWriter) send(m pgproto3.BackendMessage) {
	b, err := m.Encode(w.startMessage())
	if err != nil {
		w.err = err
		return
	}
	w.finishMessage(b)
}

// flush writes the buffered messages and returns the buffer to the pool. It returns the first error of any write or encoding.
func (w *messageWriter) flush() error {
	if w.pooled == nil {
		return w.err
	}
	if w.err == nil && len(w.buf) > 0 {
		_, w.err = w.conn.Write(w.buf)
	}
	buffers.Put(w.pooled)
	w.pooled, w.buf = nil, nil
	return w.err
}

// setLength sets the length field at index at to the number of bytes from there to the end of b, minus less.
func setLength(b []byte, at, less int) []byte {
	binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-less))
	return b
}
