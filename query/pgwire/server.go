package pgwire

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/base/scram"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Options configures a Server. A zero field selects its default.
type Options struct {
	// TLS enables TLS, and requires it except on loopback. Default: no TLS.
	TLS *tls.Config
	// Password returns the secret of a user, and false for an unknown user. It must be safe for concurrent use.
	// A user also needs a role, except the first superuser, phantom. The node must have a certificate, or run alone: see
	// phantomdb.Options.Alone. Default: clients need no password, and all listeners must be on loopback.
	Password func(user string) (Secret, bool)
	// Decoy determines the salts that the server sends for unknown users, so that clients cannot find out which users
	// exist. It should be the same on all servers with the same users: see the function Decoy. Default: a random one.
	Decoy Secret
	// MaxConnections bounds the authenticated clients. Up to three superusers get in beyond it if others have taken all. Default: 10,000.
	MaxConnections int
	// IdleTimeout ends connections that are idle outside of a transaction block, or whose client does not read its
	// results. Default: none.
	IdleTimeout time.Duration
	// StartTimeout bounds the time for authentication. Default: 10 s.
	StartTimeout time.Duration
	// MaxMessageBytes bounds a message: a statement, the values of all parameters, or a row of COPY. A longer one causes
	// an error, and the connection remains usable. Default: 256 MiB.
	MaxMessageBytes int
	// Logger receives warnings about insecure listeners, and errors that end connections. Default: slog.Default().
	Logger *slog.Logger
	_      struct{}
}

// withDefaults returns the options with defaults in place of zero fields, and an error if a limit is out of range.
func (o Options) withDefaults() (Options, error) {
	if o.MaxConnections == 0 {
		o.MaxConnections = 10_000
	}
	if o.StartTimeout == 0 {
		o.StartTimeout = 10 * time.Second
	}
	if o.MaxMessageBytes == 0 {
		o.MaxMessageBytes = 256 << 20
	}
	if o.Decoy.of.Stored == nil {
		o.Decoy.of = scram.Secret{Iterations: scram.Iterations, Stored: make([]byte, sha256.Size)}
		_, _ = rand.Read(o.Decoy.of.Stored) // never fails
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.MaxConnections < 0 || o.IdleTimeout < 0 || o.StartTimeout < 0 || o.MaxMessageBytes < maxStartupBytes || o.MaxMessageBytes > 1<<30 {
		return o, fmt.Errorf("pgwire: options: MaxConnections %d, IdleTimeout %v, StartTimeout %v, MaxMessageBytes %d, expected positive ones and a message of %d bytes to 1 GiB",
			o.MaxConnections, o.IdleTimeout, o.StartTimeout, o.MaxMessageBytes, maxStartupBytes)
	}
	return o, nil
}

// ErrTrust reports that other machines could connect to a listener without a password.
var ErrTrust = errors.New("expected Options.Password for a listener that is not on loopback")

// A Server serves PostgreSQL clients.
type Server struct {
	e      *query.Engine
	o      Options
	auth   atomic.Pointer[authOptions]
	stats  counters
	ctx    context.Context //nolint:containedctx // ends with the server; parent of the contexts of statements
	cancel context.CancelFunc
	// draining is set by Shutdown: connections end when they are in no transaction block.
	draining  atomic.Bool
	lingering atomic.Int32 // rejected connections that are still open
	running   sync.WaitGroup

	mu         sync.Mutex
	listeners  map[net.Listener]bool // guarded by mu
	conns      map[uint32]*conn      // guarded by mu; by ID
	clients    int                   // guarded by mu; number of authenticated clients
	superusers int                   // guarded by mu; those of them that have logged in as superusers
}

// New returns a server for an engine. Call Serve to accept connections.
func New(e *query.Engine, o Options) (*Server, error) {
	if e == nil {
		return nil, errors.New("pgwire: expected an engine")
	}
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := checkPeers(e, o.Password); err != nil {
		return nil, err
	}
	s := &Server{e: e, o: o, listeners: map[net.Listener]bool{}, conns: map[uint32]*conn{}}
	s.auth.Store(newAuthOptions(o))
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// Serve accepts connections from a listener until Shutdown, and then returns nil. It closes the listener. It may be called
// for several listeners concurrently. It returns ErrTrust if clients need no password and the listener is not local.
func (s *Server) Serve(l net.Listener) error {
	if !s.addListener(l) {
		return l.Close()
	}
	defer func() {
		s.mu.Lock()
		delete(s.listeners, l)
		s.mu.Unlock()
		_ = l.Close()
	}()
	a := s.auth.Load()
	if err := checkListener(l.Addr(), a.password); err != nil {
		return err
	}
	switch {
	case a.password == nil:
		s.o.Logger.Warn("pgwire: clients can connect as any user without a password", "address", l.Addr().String())
	case a.tls == nil && !isLocalAddress(l.Addr()):
		s.o.Logger.Warn("pgwire: TLS is off; statements, results and passwords are sent unencrypted",
			"address", l.Addr().String())
	}
	for pause := time.Duration(0); ; {
		c, err := l.Accept()
		switch {
		case err == nil:
			pause = 0
			s.accept(c)
		case s.draining.Load():
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("pgwire: %w", err)
		default: // mostly temporary, such as too many open files
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.o.Logger.Error("pgwire: cannot accept a connection, retrying", "err", err, "retry-after", pause)
			select {
			case <-time.After(pause):
			case <-s.ctx.Done():
			}
		}
	}
}

// checkListener returns ErrTrust for an address that other machines can reach if clients need no password.
func checkListener(a net.Addr, password func(user string) (Secret, bool)) error {
	if password == nil && !isLocalAddress(a) {
		return fmt.Errorf("pgwire: listen on %v: %w", a, ErrTrust)
	}
	return nil
}

// checkPeers returns an error if a process could avoid the passwords by joining the cluster.
func checkPeers(e *query.Engine, password func(user string) (Secret, bool)) error {
	if password != nil && e.AdmitsAnyPeer() {
		return errors.New("pgwire: clients need a password, but any process can join as a node and read all rows: start the node with Options.Certificate, or with Options.Alone")
	}
	return nil
}

// addListener registers a listener. It returns false after Shutdown.
func (s *Server) addListener(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Load() {
		return false
	}
	s.listeners[l] = true
	return true
}

// isLocalAddress reports whether an address can only be reached from this machine.
func isLocalAddress(a net.Addr) bool {
	switch a := a.(type) {
	case *net.TCPAddr:
		return a.IP.IsLoopback()
	case *net.UnixAddr:
		return true
	}
	return false
}

// maxUnauthenticated is how many connections there may be beyond MaxConnections: clients that have not
// authenticated yet, cancel requests, and clients that are about to be refused.
const maxUnauthenticated = 100

// accept registers a new connection and starts its goroutine. It rejects the connection during Shutdown, or if there
// are too many.
func (s *Server) accept(n net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Load() || len(s.conns) >= s.o.MaxConnections+maxUnauthenticated {
		s.stats.refused.Add(1)
		s.rejectConnection(n)
		return
	}
	id := s.e.NextBackend()
	for s.conns[id] != nil {
		id = s.e.NextBackend()
	}
	c := newConn(s, id, withSocket(n))
	s.conns[id] = c
	s.running.Add(1)
	go func() {
		defer s.running.Done()
		defer s.removeConn(c)
		serve(c)
	}()
}

// rejectConnection sends an error to a new client and closes the connection. Clients also accept the error as the
// response to an SSLRequest.
func (s *Server) rejectConnection(n net.Conn) {
	why := errTooManyClients()
	if s.draining.Load() {
		why = errStopping()
	}
	if b, err := errorResponse("FATAL", why).Encode(nil); err == nil && n.SetWriteDeadline(time.Now().Add(time.Millisecond)) == nil {
		_, _ = n.Write(b) // fits into the empty send buffer
	}
	if t, ok := n.(*net.TCPConn); ok && s.lingering.Load() < maxLingering && t.CloseWrite() == nil {
		s.lingering.Add(1)
		time.AfterFunc(rejectLinger, func() { // closing at once could reset the connection before the client has read the error
			_ = n.Close()
			s.lingering.Add(-1)
		})
		return
	}
	_ = n.Close()
}

// rejectLinger is how long a rejected client has to read the error. maxLingering bounds the file descriptors that this takes.
const rejectLinger, maxLingering = 100 * time.Millisecond, 100

func errTooManyClients() *sqlstate.Error {
	return sqlstate.New(sqlstate.TooManyConnections, "sorry, too many clients already")
}

func errStopping() *sqlstate.Error {
	return sqlstate.New(sqlstate.CannotConnectNow, "the database system is shutting down")
}

// removeConn removes a connection that has ended.
func (s *Server) removeConn(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.id)
	if c.admitted {
		s.clients--
	}
	if c.isSuperuser {
		s.superusers--
	}
}

// reservedConnections is the number of superusers that can always connect, like superuser_reserved_connections of PostgreSQL. They are
// not taken from MaxConnections, to which an application may have fitted its pool.
const reservedConnections = 3

// admit counts an authenticated client towards MaxConnections. If there are too many, it counts a refusal and returns
// false.
func (s *Server) admit(c *conn, isSuperuser bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients >= s.o.MaxConnections && (!isSuperuser || s.superusers >= min(reservedConnections, s.o.MaxConnections)) {
		s.stats.refused.Add(1)
		return false
	}
	if s.clients++; isSuperuser {
		s.superusers++
	}
	c.admitted, c.isSuperuser = true, isSuperuser
	s.stats.accepted.Add(1)
	return true
}

// handleCancelRequest cancels the statement of a connection if the key is right.
func (s *Server) handleCancelRequest(id uint32, key []byte) {
	s.mu.Lock()
	c := s.conns[id]
	s.mu.Unlock()
	if c != nil {
		c.cancelWithKey(key)
	}
}

// Shutdown stops the server. It accepts no more connections, closes those in no transaction block, and waits until the
// others have finished theirs. If ctx ends before, it closes all connections, which rolls their transactions back, and
// returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.draining.Store(true)
	for l := range s.listeners {
		_ = l.Close()
	}
	for _, c := range s.conns {
		c.interruptRead()
	}
	s.mu.Unlock()
	done := make(chan struct{})
	go func() {
		s.running.Wait()
		close(done)
	}()
	defer s.cancel()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	s.cancel()
	s.mu.Lock()
	for _, c := range s.conns {
		_ = c.net.Close()
	}
	s.mu.Unlock()
	<-done
	return ctx.Err()
}
