package agent

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

type dialRequest struct{ Network, Address string }

var (
	dialFrom  = streamOperation[dialRequest]("dial")
	holdPorts = streamOperation[[]string]("hold")
	findPort  = operation[none, string]("port")
)

// dialTimeout bounds an agent's attempt to connect. A firewall often drops it without an answer.
const dialTimeout = 5 * time.Second

// Dial connects to an address from the host, which also resolves its name. The controller may have no route to it, as for a pod.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if h.IsLocal() {
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", h.Name, err)
		}
		return conn, nil
	}
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, cancel)
	s, err := dialFrom.open(lasting, h, dialRequest{network, address})
	if stop(); err != nil {
		cancel()
		return nil, err
	}
	near, far := net.Pipe() // for its deadlines
	h.tunnels.Go(func() {
		defer cancel()
		h.join(far, s)
	})
	return near, nil
}

func serveDial(ctx context.Context, r dialRequest) (func(io.ReadWriter), error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, r.Network, r.Address)
	return func(controller io.ReadWriter) {
		defer conn.Close()
		go func() { // the end of the handler ends the read
			_, _ = io.Copy(conn, controller)
			_ = conn.Close()
		}()
		_, _ = io.Copy(controller, conn)
	}, err
}

// join copies both ways until one side or the agent ends, and closes both.
func (h *Host) join(a, b io.ReadWriteCloser) {
	done := make(chan struct{}, 2)
	var copying sync.WaitGroup
	forward := func(to io.Writer, from io.Reader) {
		_, _ = io.Copy(to, from)
		done <- struct{}{}
	}
	copying.Go(func() { forward(a, b) })
	copying.Go(func() { forward(b, a) })
	select {
	case <-done:
	case <-h.ended: // a copy may wait for a user who reads no more
	}
	_, _ = a.Close(), b.Close()
	copying.Wait()
}

// Forward returns an address of this machine that leads to a TCP address as the host sees it, until stop is called.
func (h *Host) Forward(address string) (local string, stop func(), err error) {
	if h.IsLocal() {
		return address, func() {}, nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	h.tunnels.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			h.tunnels.Go(func() {
				if s, err := dialFrom.open(context.Background(), h, dialRequest{"tcp", address}); err == nil {
					h.join(conn, s)
				}
				_ = conn.Close()
			})
		}
	})
	return l.Addr().String(), func() { _ = l.Close() }, nil
}

// HoldPorts listens on some addresses of the host until release returns. That shows that they are free, and lets others test their route.
func (h *Host) HoldPorts(ctx context.Context, addresses []string) (release func(), err error) {
	s, err := holdPorts.open(ctx, h, addresses)
	return func() {
		_ = s.in.Close()
		_, _ = io.Copy(io.Discard, s) // until the listeners are closed
		_ = s.Close()
	}, err
}

func serveHoldPorts(_ context.Context, addresses []string) (func(io.ReadWriter), error) {
	var held []net.Listener
	release := func() {
		for _, l := range held {
			_ = l.Close()
		}
	}
	for _, address := range addresses {
		l, err := net.Listen("tcp", address)
		if err != nil {
			release()
			return nil, err
		}
		held = append(held, l)
	}
	return func(controller io.ReadWriter) {
		defer release()
		_, _ = io.Copy(io.Discard, controller)
	}, nil
}

// FreeAddress returns a loopback address of the host on which nothing listens now.
func (h *Host) FreeAddress(ctx context.Context) (string, error) { return findPort.call(ctx, h, none{}) }

func serveFindPort(context.Context, none) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}
