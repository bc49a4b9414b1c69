package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
)

// tlsConfigs holds the TLS configurations of the client's and server's side.
type tlsConfigs struct{ client, server *tls.Config }

// initTLS derives both TLS configurations from the options, and sets the default of Identify. Without TLS it does nothing.
func (t *TCP) initTLS() error {
	if t.opts.TLS == nil {
		return nil
	}
	if t.opts.Identify == nil {
		t.opts.Identify = func(c *x509.Certificate) (NodeID, error) { return NodeOfCertificate(t.opts.Cluster, c) }
	}
	return t.SetTLS(t.opts.TLS)
}

// SetTLS replaces TCPOptions.TLS for new connections, for instance after a certificate was renewed.
// An invalid configuration changes nothing. TLS itself cannot be enabled or disabled this way.
func (t *TCP) SetTLS(config *tls.Config) error {
	o := t.opts
	if o.TLS = config; (config == nil) != (t.opts.TLS == nil) {
		return errors.New("transport: SetTLS cannot turn TLS on or off, restart the node for that")
	}
	if config == nil {
		return nil
	}
	if err := o.validate(); err != nil {
		return err
	}
	if err := t.checkOwnCertificates(config.Certificates); err != nil {
		return err
	}
	s := &tlsConfigs{client: config.Clone()}
	// Both sides are this package, so older versions are not needed.
	s.client.MinVersion = tls.VersionTLS13
	s.server = s.client.Clone()
	s.server.ClientAuth = tls.RequireAndVerifyClientCert
	if s.server.ClientCAs == nil {
		s.server.ClientCAs = s.server.RootCAs
	}
	t.tlsConfigs.Store(s)
	return nil
}

// checkOwnCertificates returns an error for a certificate that does not name this node. It does not verify the chain.
// Certificates returned by functions are not known yet.
func (t *TCP) checkOwnCertificates(list []tls.Certificate) error {
	for i, c := range list {
		leaf := c.Leaf
		if leaf == nil {
			if len(c.Certificate) == 0 {
				return fmt.Errorf("transport: node %d: TLS.Certificates[%d] is empty", t.id, i)
			}
			var err error
			if leaf, err = x509.ParseCertificate(c.Certificate[0]); err != nil {
				return fmt.Errorf("transport: node %d: TLS.Certificates[%d]: %w", t.id, i, err)
			}
		}
		node, err := t.opts.Identify(leaf)
		if err != nil {
			return fmt.Errorf("transport: node %d: TLS.Certificates[%d]: %w", t.id, i, err)
		}
		if node != t.id {
			return fmt.Errorf("transport: node %d: TLS.Certificates[%d] belongs to node %d", t.id, i, node)
		}
	}
	return nil
}

// checkPeerCertificate returns an error unless the peer's certificate belongs to node. It requires
// a verified certificate, because a hook in the configuration may have disabled verification.
func (t *TCP) checkPeerCertificate(s tls.ConnectionState, node NodeID) error {
	if len(s.VerifiedChains) == 0 {
		return errors.New("the peer has no verified certificate")
	}
	named, err := t.opts.Identify(s.VerifiedChains[0][0])
	if err != nil {
		return err
	}
	if named != node {
		return fmt.Errorf("certificate belongs to node %d, expected node %d", named, node)
	}
	return nil
}
