package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
)

// Named is ParseIdentity.
//
// Deprecated: Use ParseIdentity.
func Named(cert *x509.Certificate) (cluster uint64, node NodeID, err error) {
	return ParseIdentity(cert)
}

// Who is Identify.
//
// Deprecated: Use Identify.
func Who(ctx context.Context, addr string, config *tls.Config) (cluster uint64, node NodeID, err error) {
	return Identify(ctx, addr, config)
}
