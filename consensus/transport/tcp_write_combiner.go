package transport

import (
	"fmt"
	"net"
	"sync"
)

// A writeCombiner lets many goroutines write frames to one connection. If no write is running, a
// caller may write its frame itself, which saves a wake-up. Frames added meanwhile are written
// together by the combiner's goroutine, so that no caller works for others for long.
type writeCombiner struct {
	to    timedWriter
	limit int64 // limit of the buffered data, in bytes
	out   *counters
	wake  chan struct{}
	done  <-chan struct{}

	mu      sync.Mutex
	buf     []byte
	spare   []byte
	writing bool // a write is running or was requested
	err     error
}

func newWriteCombiner(c net.Conn, t *TCP, done <-chan struct{}) *writeCombiner {
	return &writeCombiner{
		to: timedWriter{conn: c, timeout: t.opts.WriteTimeout}, limit: t.opts.OutboxBytes, out: &t.out[Calls],
		wake: make(chan struct{}, 1), done: done,
	}
}

// writeFrame adds a frame with the body head | tail. If mayBlock is set and no write is running, it
// writes the frame itself. An error means that the frame was not accepted.
func (w *writeCombiner) writeFrame(f frame, head, tail []byte, mayBlock bool) error {
	w.mu.Lock()
	if w.err != nil {
		w.mu.Unlock()
		return w.err
	}
	bytes := headerBytes + len(head) + len(tail)
	if len(w.buf) > 0 && int64(len(w.buf)+bytes) > w.limit {
		defer w.mu.Unlock()
		return fmt.Errorf("%w: %d bytes are waiting to be written, the maximum is %d", ErrBusy, len(w.buf), w.limit)
	}
	at := len(w.buf)
	kind := f.kind
	if len(tail) > 0 {
		kind |= frameRetained
	}
	w.buf = beginFrame(w.buf, f.class, kind, f.stamp)
	w.buf = append(append(w.buf, head...), tail...)
	endFrame(w.buf, at)
	if f.kind == frameCancel {
		w.out.count(0, bytes)
	} else {
		w.out.count(1, bytes)
	}
	if w.writing {
		w.mu.Unlock()
		return nil
	}
	w.writing = true
	w.mu.Unlock()
	if !mayBlock || w.write() {
		signal(w.wake)
	}
	return nil
}

// write writes the buffer and reports whether more was added meanwhile. An error closes the
// connection.
func (w *writeCombiner) write() bool {
	w.mu.Lock()
	buf := w.buf
	w.buf, w.spare = w.spare[:0], nil
	w.mu.Unlock()
	err := w.to.write(buf)
	w.mu.Lock()
	defer w.mu.Unlock()
	if cap(buf) <= writeTarget {
		w.spare = buf[:0]
		if len(w.buf) == 0 { // a connection with one frame at a time keeps to the buffer that the CPU has cached
			w.buf, w.spare = w.spare, w.buf
		}
	}
	if err != nil && w.err == nil {
		w.err = fmt.Errorf("%w: %w", ErrBroken, err)
		w.buf = nil
		w.to.conn.Close() // ends the reader, which fails all pending calls
	}
	w.writing = w.err == nil && len(w.buf) > 0
	return w.writing
}

// run writes the buffer whenever it is woken, until done is closed.
func (w *writeCombiner) run() {
	for {
		select {
		case <-w.wake:
			for w.write() {
			}
		case <-w.done:
			return
		}
	}
}

// stop drops the buffered frames and rejects all further ones with err.
func (w *writeCombiner) stop(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = err
	}
	w.buf = nil
}
