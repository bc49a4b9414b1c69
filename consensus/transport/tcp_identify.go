package transport

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/phantomdb/phantomdb/consensus/internal/sockets"
)

// Identify asks the node that listens at an address for its cluster and node id, for a node that knows
// only the address. The response is not verified, except that with TLS a trusted authority has
// signed the certificate; later connections verify the identity. The error wraps ErrUnreachable.
func Identify(ctx context.Context, addr string, config *tls.Config) (cluster uint64, node NodeID, err error) {
	cluster, node, err = requestIdentity(ctx, addr, config)
	if err != nil {
		return 0, 0, fmt.Errorf("%w: %s: %w", ErrUnreachable, addr, err)
	}
	return cluster, node, nil
}

// requestIdentity implements Identify: it performs a handshake with the node at addr and closes the
// connection.
func requestIdentity(ctx context.Context, addr string, config *tls.Config) (uint64, NodeID, error) {
	c, err := sockets.Dial(ctx, addr)
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	raw := c // c becomes the TLS connection while the function below may run
	defer context.AfterFunc(ctx, func() { raw.SetDeadline(time.Unix(1, 0)) })()
	if config != nil {
		config = config.Clone()
		config.MinVersion = tls.VersionTLS13
		if config.ServerName == "" {
			if config.ServerName, _, err = net.SplitHostPort(addr); err != nil {
				return 0, 0, err
			}
		}
		secure := tls.Client(c, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			return 0, 0, err
		}
		c = secure
	}
	if _, err := c.Write(hello{version: protocolVersion, purpose: purposeIdentify}.append(nil)); err != nil {
		return 0, 0, err
	}
	w, err := readWelcome(c)
	if err == nil && w.node == 0 {
		err = fmt.Errorf("%w: welcome from node 0", errFormat)
	}
	return w.cluster, w.node, err
}
