package transport

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

// A pipeBuffer is one direction of a stream in memory. It holds the chunks in transit and those
// that arrived, for one reader and one writer.
type pipeBuffer struct {
	from, to NodeID
	// Nil for a stream of a node to itself.
	link    *simLink
	out, in *counters

	readable chan struct{} // signaled after a write and after closeWriter
	writable chan struct{} // signaled after a read and after closeReader

	mu           sync.Mutex
	chunks       []pipeChunk
	unread       int // Invariant: unread <= streamWindow.
	writerClosed bool
	readerClosed bool
}

type pipeChunk struct {
	at   time.Duration
	size int // original size, while data is the unread part
	data []byte
}

func newPipeBuffer(from, to NodeID) *pipeBuffer {
	return &pipeBuffer{from: from, to: to, readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
}

// useLink sends the data over a simulated link. It must be called before the buffer is used.
func (buf *pipeBuffer) useLink(link *simLink, out, in *counters) {
	buf.link, buf.out, buf.in = link, out, in
}

// signal sends on c unless that would block.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// write sends data in chunks, at the simulated bandwidth. It blocks while the receive window is full.
func (buf *pipeBuffer) write(p *pipe, b []byte) (int, error) {
	written := 0
	for written < len(b) {
		chunk := b[written:min(len(b), written+chunkBytes)]
		if err := buf.awaitSpace(p, len(chunk)); err != nil {
			return written, err
		}
		at, err := buf.reserveLink(p, len(chunk))
		if err != nil {
			return written, err
		}
		buf.mu.Lock()
		buf.chunks = append(buf.chunks, pipeChunk{at, len(chunk), bytes.Clone(chunk)})
		buf.unread += len(chunk)
		buf.mu.Unlock()
		signal(buf.readable)
		written += len(chunk)
	}
	return written, nil
}

// awaitSpace blocks until the receive window has space for n bytes. It fails if one side has closed the
// stream, or if the connection breaks.
func (buf *pipeBuffer) awaitSpace(p *pipe, n int) error {
	for {
		if err := p.failure(); err != nil {
			return err
		}
		buf.mu.Lock()
		finished, left, hasSpace := buf.writerClosed, buf.readerClosed, buf.unread+n <= streamWindow
		buf.mu.Unlock()
		switch {
		case finished:
			return fmt.Errorf("transport: stream of node %d: %w", buf.from, io.ErrClosedPipe)
		case left:
			return fmt.Errorf("%w: node %d closed the stream", ErrBroken, buf.to)
		case hasSpace:
			return nil
		}
		select {
		case <-buf.writable:
		case <-p.broken:
		}
	}
}

// reserveLink reserves bandwidth for a chunk and returns its arrival time. It waits while the link is reserved too
// far ahead, so that messages are not delayed.
func (buf *pipeBuffer) reserveLink(p *pipe, n int) (time.Duration, error) {
	if buf.link == nil {
		return 0, nil
	}
	link := buf.link
	buf.out.count(1, n+chunkHeader)
	for {
		link.mu.Lock()
		ahead := link.busyUntil - link.net.elapsed() - bulkBacklog
		if ahead <= 0 {
			at := link.schedule(link.state.Load(), Bulk, n+chunkHeader, true)
			link.mu.Unlock()
			return at, nil
		}
		link.mu.Unlock()
		t := time.NewTimer(ahead)
		select {
		case <-t.C:
		case <-p.broken:
			t.Stop()
			return 0, p.failure()
		}
	}
}

// read copies data to b whose simulated latency has passed. It blocks until there is some.
func (buf *pipeBuffer) read(p *pipe, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for {
		if err := p.failure(); err != nil {
			return 0, err
		}
		n, wait, err := buf.takeArrived(b)
		if n > 0 || err != nil {
			return n, err
		}
		if wait == 0 {
			select {
			case <-buf.readable:
			case <-p.broken:
			}
			continue
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-buf.readable:
		case <-p.broken:
		}
		t.Stop()
	}
}

// takeArrived copies data that has arrived to b. If there is none, it returns the time until the
// next chunk arrives, or zero if none is in transit. It returns io.EOF after the last data of a closed writer, and
// io.ErrClosedPipe after closeReader.
func (buf *pipeBuffer) takeArrived(b []byte) (int, time.Duration, error) {
	buf.mu.Lock()
	defer buf.mu.Unlock()
	if buf.readerClosed {
		return 0, 0, fmt.Errorf("transport: stream of node %d: %w", buf.to, io.ErrClosedPipe)
	}
	if len(buf.chunks) == 0 {
		if buf.writerClosed {
			return 0, 0, io.EOF
		}
		return 0, 0, nil
	}
	head := &buf.chunks[0]
	if buf.link != nil {
		if wait := head.at - buf.link.net.elapsed(); wait > 0 {
			return 0, wait, nil
		}
	}
	n := copy(b, head.data)
	head.data = head.data[n:]
	buf.unread -= n
	if len(head.data) == 0 {
		if buf.link != nil {
			buf.in.count(1, head.size+chunkHeader)
		}
		buf.chunks[0] = pipeChunk{}
		buf.chunks = buf.chunks[1:]
	}
	signal(buf.writable)
	return n, 0, nil
}

// closeWriter makes the reader get io.EOF after the written data. It wakes both sides, because
// Close may run during a Read or Write.
func (buf *pipeBuffer) closeWriter() {
	buf.mu.Lock()
	buf.writerClosed = true
	buf.mu.Unlock()
	signal(buf.readable)
	signal(buf.writable)
}

// closeReader drops the unread data, makes later reads and writes fail, and wakes both sides.
func (buf *pipeBuffer) closeReader() {
	buf.mu.Lock()
	buf.readerClosed = true
	buf.chunks, buf.unread = nil, 0
	buf.mu.Unlock()
	signal(buf.readable)
	signal(buf.writable)
}
