package adapter

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
)

// A Relay passes the bytes of connections through a Unix socket. An adapter costs each statement such a hop, which can take longer than
// the statement itself. So in a comparison with adapters, the other servers are behind a relay.
type Relay struct {
	dir      string
	mu       sync.Mutex // pairs a connection to the listener with its Accept
	listener net.Listener
}

// NewRelay listens on a Unix socket in a new temporary directory.
func NewRelay() (*Relay, error) {
	dir, err := os.MkdirTemp("", "phantom-relay")
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("unix", filepath.Join(dir, "socket"))
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	return &Relay{dir: dir, listener: l}, nil
}

// Close closes the listener and removes its socket. Open connections stay: each ends with its client or its server.
func (r *Relay) Close() {
	_ = r.listener.Close()
	_ = os.RemoveAll(r.dir)
}

// Wrap returns a function that dials through the relay.
func (r *Relay) Wrap(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		server, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		client, inner, err := r.socketPair()
		if err != nil {
			return nil, errors.Join(err, server.Close())
		}
		go forward(server, inner)
		go forward(inner, server)
		return client, nil
	}
}

// socketPair returns both ends of a new connection through the relay's socket.
func (r *Relay) socketPair() (a, b net.Conn, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, err = net.Dial("unix", r.listener.Addr().String()); err != nil {
		return nil, nil, err
	}
	if b, err = r.listener.Accept(); err != nil {
		return nil, nil, errors.Join(err, a.Close())
	}
	return a, b, nil
}

// forward copies bytes from one connection to the other until either ends, and then closes to.
func forward(to, from net.Conn) {
	_, _ = io.Copy(struct{ io.Writer }{to}, struct{ io.Reader }{from}) // by read and write, as an adapter does, not by splice
	_ = to.Close()
}
