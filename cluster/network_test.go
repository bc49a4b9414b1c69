package cluster_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// All transports of a TCP, one after the other, use the latest certificate.
func TestTransportsHaveLatestCertificate(t *testing.T) {
	w := new(cluster.TCP)
	open := func() (transport.Transport, string) {
		end, address, err := w.Open(1, 2, func(consensus.NodeID) (string, error) { return "", errors.New("none is known") })
		require.NoError(t, err)
		return end, address
	}
	end, address := open()
	_, node, err := transport.Identify(within(t, 20*time.Second), address, nil)
	require.NoError(t, err)
	require.Equal(t, consensus.NodeID(2), node)
	require.Equal(t, 1, w.OpenTransports())
	require.NoError(t, end.Close())
	require.Zero(t, w.OpenTransports())

	require.NoError(t, w.SetTLS(&tls.Config{
		RootCAs:              x509.NewCertPool(),
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return new(tls.Certificate), nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(tls.Certificate), nil },
	}))
	end, address = open()
	_, _, err = transport.Identify(within(t, 20*time.Second), address, nil)
	require.Error(t, err, "without a certificate")
	require.NoError(t, end.Close())
}
