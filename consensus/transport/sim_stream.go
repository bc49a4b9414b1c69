package transport

import (
	"context"
	"fmt"
	"io"
	"time"
)

const (
	// streamWindow bounds the unread data in one direction of a stream.
	streamWindow = 1 << 20
	// chunkBytes bounds a chunk, and chunkHeader is its overhead.
	chunkBytes  = 32 << 10
	chunkHeader = 9
	// bulkBacklog is how far ahead a stream may reserve a link's bandwidth, which delays other
	// messages.
	bulkBacklog = 5 * time.Millisecond
)

// Stream opens a stream in memory to a service of a node, and starts its handler on a new goroutine. The end of ctx breaks
// the stream. It implements Transport.
func (s *Sim) Stream(ctx context.Context, to NodeID, svc string) (io.ReadWriteCloser, error) {
	if !s.tryEnter() {
		return nil, fmt.Errorf("%w: node %d", ErrClosed, s.id)
	}
	defer s.exit()
	dest, r := s, route{}
	if to != s.id {
		r = s.route(to)
		if dest = r.out.dest.Load(); dest == nil {
			return nil, fmt.Errorf("%w: node %d is down", ErrUnreachable, to)
		}
	}
	h, err := s.openStream(ctx, dest, r, svc)
	if err != nil {
		if s.closed.Load() {
			err = ErrClosed
		}
		return nil, streamError(to, svc, err)
	}
	p := newPipe(s.id, to)
	if to != s.id {
		p.opener.out.useLink(r.out, &s.out[Bulk], &dest.in[Bulk])
		p.accepter.out.useLink(r.back, &dest.out[Bulk], &s.in[Bulk])
	}
	// So that Close of dest waits for the goroutine started below.
	if !dest.tryEnter() {
		return nil, streamError(to, svc, fmt.Errorf("%w: node closed", ErrUnreachable))
	}
	defer dest.exit()
	if err := s.net.registerPipe(p, s, dest); err != nil {
		return nil, streamError(to, svc, err)
	}
	dest.wg.Go(func() {
		handlerCtx, cancel := context.WithCancel(dest.ctx)
		defer cancel()
		p.onBreak(cancel)
		defer p.accepter.Close()
		h(handlerCtx, s.id, p.accepter)
	})
	p.bindContext(ctx)
	return p.opener, nil
}

// openStream simulates the round trip that opens a stream, and returns the handler of the service
// at dest.
func (s *Sim) openStream(ctx context.Context, dest *Sim, r route, svc string) (StreamHandler, error) {
	opening, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	remote := dest != s
	if remote {
		stamp := s.stamp()
		if err := r.out.streamHandshake(opening, s, dest, requestBytes(svc, nil)); err != nil {
			return nil, err
		}
		dest.observeStamp(stamp)
	}
	h := dest.streamHandler(svc)
	if remote {
		stamp := dest.stamp()
		if err := r.back.streamHandshake(opening, dest, s, responseBytes(nil, nil)); err != nil {
			return nil, err
		}
		s.observeStamp(stamp)
	}
	if h == nil {
		return nil, ErrNoService
	}
	return h, nil
}

// streamError wraps err with the service and node of a stream that could not be opened.
func streamError(to NodeID, svc string, err error) error {
	return fmt.Errorf("transport: stream %q to node %d: %w", svc, to, err)
}

// streamHandshake transmits one message of a stream's opening.
func (l *simLink) streamHandshake(ctx context.Context, from, to *Sim, bytes int) error {
	from.out[Bulk].count(1, bytes)
	epoch, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(from.ctx, cancel)()
	if err := l.transmit(ctx, epoch, to, Bulk, bytes); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return err
	}
	to.in[Bulk].count(1, bytes)
	return nil
}

// registerPipe registers an open stream between a and b, so that cut links and closed nodes break
// it. It fails if a link is cut or a node is closed already.
func (n *Network) registerPipe(p *pipe, a, b *Sim) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range [...]*Sim{a, b} {
		if s.closed.Load() {
			return fmt.Errorf("%w: node %d closed", ErrUnreachable, s.id)
		}
	}
	for _, d := range [...]direction{{a.id, b.id}, {b.id, a.id}} {
		if n.cuts[d] {
			return fmt.Errorf("%w: link from node %d to %d was cut", ErrUnreachable, d.from, d.to)
		}
	}
	n.pipes[p] = struct{}{}
	p.unregister = func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.pipes, p)
	}
	return nil
}
