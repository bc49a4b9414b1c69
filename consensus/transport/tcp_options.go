package transport

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// TCPOptions configures a TCP. A zero field selects its default.
type TCPOptions struct {
	// Node is the id of this node. Required, not zero.
	Node NodeID
	// Listen is the address for incoming connections. Default: a free port on the loopback
	// interface, see TCP.Addr.
	Listen string
	// Peers holds the addresses of other nodes. For nodes missing there, Resolve is called at each
	// attempt to connect; it must not block for long. A node without an address is unreachable.
	Peers   map[NodeID]string
	Resolve func(NodeID) (string, error)
	// Cluster identifies the cluster. Nodes reject connections from other clusters.
	Cluster uint64
	// TLS, if set, secures all connections with TLS 1.3 or later. It needs RootCAs, and either
	// Certificates or both functions that return certificates. ClientCAs default to RootCAs, a
	// client certificate is always required, and ServerName defaults to the dialled host.
	// Verification cannot be disabled: a node can only act as the node that its certificate names.
	TLS *tls.Config
	// Identify returns the node that a verified certificate belongs to, for authorities that name
	// nodes in another way. It must be fast and safe for concurrent use. Default: NodeOfCertificate
	// with Cluster.
	Identify func(*x509.Certificate) (NodeID, error)
	// Alone refuses the connections of all other nodes, and opens none. The node still answers the function Identify.
	Alone bool

	// MaxFrameBytes bounds a message, request or response. It must be equal on all nodes. Range [64
	// KiB, 1 GiB]. Default: 64 MiB.
	MaxFrameBytes int
	// OutboxBytes bounds the queue of one connection. Beyond it messages are dropped. Default: 64
	// MiB.
	OutboxBytes int64
	// MaxConns bounds the incoming connections, including streams. Default: 4,096.
	MaxConns int
	// MaxCalls and MaxCallBytes bound the running calls of one incoming connection. Beyond them
	// calls return ErrBusy, and so does a call to a node that has MaxCalls unanswered calls of this
	// one. Default: 4,096, 256 MiB.
	MaxCalls     int
	MaxCallBytes int64
	// DialTimeout bounds connecting and the handshake on both sides. Default: 3 s.
	DialTimeout time.Duration
	// DialBackoff is the pause after a failed attempt to connect. It doubles with each failure up
	// to MaxDialBackoff. For messages half of it is random. For calls it is the time in which they
	// fail without a new attempt. It ends early if the other node connects to this one. Default: 20
	// ms, 1 s.
	DialBackoff, MaxDialBackoff time.Duration
	// WriteTimeout, and up to an eighth more, bounds the time in which a peer must accept the next MiB of a write and, on
	// Linux and macOS, acknowledge written data. After that the connection is closed. It does not
	// apply to streams. Default: 10 s.
	WriteTimeout time.Duration
	// Logger receives messages for the operator. Default: none.
	Logger *slog.Logger
	_      struct{}
}

// withDefaults returns o with its defaults set, and an error for the first invalid option.
func (o TCPOptions) withDefaults() (TCPOptions, error) {
	if o.Listen == "" {
		o.Listen = "127.0.0.1:0"
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.MaxFrameBytes = cmp.Or(o.MaxFrameBytes, 64<<20)
	o.OutboxBytes = cmp.Or(o.OutboxBytes, 64<<20)
	o.MaxConns = cmp.Or(o.MaxConns, 4096)
	o.MaxCalls = cmp.Or(o.MaxCalls, 4096)
	o.MaxCallBytes = cmp.Or(o.MaxCallBytes, 256<<20)
	o.DialTimeout = cmp.Or(o.DialTimeout, 3*time.Second)
	o.DialBackoff = cmp.Or(o.DialBackoff, 20*time.Millisecond)
	o.MaxDialBackoff = cmp.Or(o.MaxDialBackoff, time.Second)
	o.WriteTimeout = cmp.Or(o.WriteTimeout, 10*time.Second)
	return o, o.validate()
}

func (o TCPOptions) validate() error {
	switch {
	case o.Node == 0:
		return errors.New("transport: TCPOptions.Node is not set")
	case o.MaxFrameBytes < 64<<10 || o.MaxFrameBytes > 1<<30:
		return fmt.Errorf("transport: TCPOptions.MaxFrameBytes is %d, expected %d to %d", o.MaxFrameBytes, 64<<10, 1<<30)
	case o.OutboxBytes < 0 || o.MaxConns < 0 || o.MaxCalls < 0 || o.MaxCallBytes < 0:
		return fmt.Errorf("transport: TCPOptions: OutboxBytes %d, MaxConns %d, MaxCalls %d and MaxCallBytes %d must be positive",
			o.OutboxBytes, o.MaxConns, o.MaxCalls, o.MaxCallBytes)
	case o.DialTimeout < 0 || o.WriteTimeout < 0 || o.DialBackoff < 0 || o.MaxDialBackoff < o.DialBackoff:
		return fmt.Errorf("transport: TCPOptions: DialTimeout %v, WriteTimeout %v, DialBackoff %v must be positive, MaxDialBackoff %v must not be below DialBackoff",
			o.DialTimeout, o.WriteTimeout, o.DialBackoff, o.MaxDialBackoff)
	case o.TLS == nil && o.Identify != nil:
		return errors.New("transport: TCPOptions.Identify is set, but TCPOptions.TLS is not")
	case o.TLS == nil:
		return nil
	case o.TLS.RootCAs == nil || len(o.TLS.Certificates) == 0 && (o.TLS.GetCertificate == nil || o.TLS.GetClientCertificate == nil):
		return errors.New("transport: TCPOptions.TLS has no Certificates or no RootCAs, expected both")
	case o.TLS.InsecureSkipVerify:
		return errors.New("transport: TCPOptions.TLS.InsecureSkipVerify is set, expected certificates to be verified")
	case o.TLS.MaxVersion != 0 && o.TLS.MaxVersion < tls.VersionTLS13:
		return fmt.Errorf("transport: TCPOptions.TLS.MaxVersion is %s, expected 0 or at least TLS 1.3", tls.VersionName(o.TLS.MaxVersion))
	}
	return nil
}
