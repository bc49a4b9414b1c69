package transport

import (
	"context"
	"fmt"
	"sync"
)

// A pipe is a stream in memory, with a pipeBuffer for each direction.
type pipe struct {
	a, b             NodeID // opener is at node a, accepter at node b
	opener, accepter *pipeEnd
	broken           chan struct{} // closed by breakWith
	unregister       func()        // unregisters the stream from its network; may be nil

	mu        sync.Mutex
	err       error // why the stream is broken
	onBroken  func()
	stopWatch func() bool // stops watching the opener's context
	openEnds  int         // number of ends not closed
}

// newPipe returns a pipe with a buffer for each direction. Node a has the opener's end, and node b the accepter's.
func newPipe(a, b NodeID) *pipe {
	p := &pipe{a: a, b: b, broken: make(chan struct{}), openEnds: 2}
	out, back := newPipeBuffer(a, b), newPipeBuffer(b, a)
	p.opener = &pipeEnd{pipe: p, in: back, out: out}
	p.accepter = &pipeEnd{pipe: p, in: out, out: back}
	return p
}

// crosses reports whether the stream connects the two nodes of d, in either direction.
func (p *pipe) crosses(d direction) bool {
	return p.a == d.from && p.b == d.to || p.a == d.to && p.b == d.from
}

// onBreak calls f when the stream breaks, or at once if it has. f replaces an earlier callback. It may run with p.mu
// held, so it must not use the pipe.
func (p *pipe) onBreak(f func()) {
	p.mu.Lock()
	broken := p.err != nil
	p.onBroken = f
	p.mu.Unlock()
	if broken {
		f()
	}
}

// bindContext breaks the stream when the opener's context ends.
func (p *pipe) bindContext(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() {
		p.breakWith(fmt.Errorf("%w: %w", ErrBroken, ctx.Err()))
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.openEnds == 0 || p.err != nil {
		stop()
		return
	}
	p.stopWatch = stop
}

// breakWith makes all reads and writes fail with err, and calls the callback of onBreak. It does nothing if the stream is
// broken already. It acquires no lock of the network.
func (p *pipe) breakWith(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return
	}
	p.err = err
	close(p.broken)
	if p.onBroken != nil {
		p.onBroken()
	}
	if p.stopWatch != nil {
		p.stopWatch()
	}
}

// failure returns the error that broke the stream, or nil.
func (p *pipe) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// endClosed records that one end is closed. After the second one it unregisters the stream.
func (p *pipe) endClosed() {
	p.mu.Lock()
	p.openEnds--
	last := p.openEnds == 0
	if last && p.stopWatch != nil {
		p.stopWatch()
	}
	p.mu.Unlock()
	if last && p.unregister != nil {
		p.unregister()
	}
}

// A pipeEnd is one end of a pipe.
type pipeEnd struct {
	pipe    *pipe
	in, out *pipeBuffer
	once    sync.Once
}

// Read implements Duplex.
func (e *pipeEnd) Read(b []byte) (int, error) { return e.in.read(e.pipe, b) }

// Write implements Duplex.
func (e *pipeEnd) Write(b []byte) (int, error) { return e.out.write(e.pipe, b) }

// CloseWrite implements Duplex.
func (e *pipeEnd) CloseWrite() error {
	e.out.closeWriter()
	return nil
}

// Close implements Duplex.
func (e *pipeEnd) Close() error {
	e.once.Do(func() {
		e.out.closeWriter()
		e.in.closeReader()
		e.pipe.endClosed()
	})
	return nil
}

// Abort implements Duplex.
func (e *pipeEnd) Abort() error {
	e.pipe.breakWith(fmt.Errorf("%w: aborted", ErrBroken))
	return e.Close()
}
