package admin

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// authorityPrefix is the beginning of an authority's common name. The cluster ID follows.
const authorityPrefix = "PhantomDB "

// An authority is the certificate authority of one cluster.
type authority struct {
	cluster uint64
	cert    *x509.Certificate
	key     any
	pem     []byte // of the certificate
}

// A subject is the node or client that a certificate identifies.
type subject struct {
	name  string
	hosts []string
	uris  []*url.URL
}

func nodeSubject(a *authority, node uint64, hosts []string) subject {
	return subject{fmt.Sprintf("node %d", node), hosts, []*url.URL{transport.NodeURI(a.cluster, transport.NodeID(node))}}
}

func newClusterID() uint64 {
	var number [8]byte
	_, _ = rand.Read(number[:]) // which never fails
	return binary.BigEndian.Uint64(number[:]) | 1
}

// newAuthority returns a certificate authority for a cluster in PEM format.
func newAuthority(clusterID uint64) (cert, key []byte, err error) {
	template := newCertificate(authorityPrefix+"0x"+strconv.FormatUint(clusterID, 16), 3650*24*time.Hour)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
	return issueCertificate(template, nil, nil)
}

// A NodeIssuer returns the files of serve --certs for a node, by their names.
type NodeIssuer func(node uint64, hosts ...string) (map[string][]byte, error)

// NewNodeIssuer returns the issuer of a temporary cluster. The key of its authority is never written.
func NewNodeIssuer() (NodeIssuer, error) {
	cert, key, err := newAuthority(newClusterID())
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	a, err := authorityOf("the authority", pair)
	return func(node uint64, hosts ...string) (map[string][]byte, error) {
		cert, key, err := a.sign(nodeSubject(a, node, hosts), 365*24*time.Hour)
		return map[string][]byte{"ca.crt": a.pem, "node.crt": cert, "node.key": key}, err
	}, err
}

// clusterOfAuthority returns the cluster of the ca.crt in a directory, of that file itself, or of a node's data directory. It needs no
// key, which may be lost.
func clusterOfAuthority(path string) (uint64, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		if id, _, _, err := cluster.Owner(vfs.Default, path); id != 0 || err != nil {
			return id, err
		}
		path = filepath.Join(path, "ca.crt")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	block, _ := pem.Decode(bytes.TrimPrefix(text, []byte("\ufeff")))
	if block == nil {
		return 0, fmt.Errorf("%s: expected a certificate in PEM form", path)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	a, err := authorityOf(path, tls.Certificate{Leaf: cert})
	if err != nil {
		return 0, err
	}
	return a.cluster, nil
}

// makeAuthority writes a certificate authority for the cluster of an earlier one, or for a new cluster if that path is empty.
func makeAuthority(dir, earlier string) (err error) {
	id := newClusterID()
	if earlier != "" {
		if id, err = clusterOfAuthority(earlier); err != nil {
			return fmt.Errorf("--replaces: %w", err)
		}
	}
	cert, key, err := newAuthority(id)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	if err := writeNew(dir, "ca.key", key, 0o600); err != nil {
		return err
	}
	return writeNew(dir, "ca.crt", cert, 0o644)
}

// readAuthority loads ca.crt and ca.key from dir.
func readAuthority(dir string) (*authority, error) {
	file := filepath.Join(dir, "ca.crt")
	pair, err := tls.LoadX509KeyPair(file, filepath.Join(dir, "ca.key"))
	if err != nil {
		return nil, fmt.Errorf("the authority of --certs %s: %w; create one with phantom cert authority", dir, err)
	}
	return authorityOf(file, pair)
}

// authorityOf takes the cluster ID from the common name of a file's certificate.
func authorityOf(file string, pair tls.Certificate) (*authority, error) {
	digits, isOurs := strings.CutPrefix(pair.Leaf.Subject.CommonName, authorityPrefix)
	id, err := strconv.ParseUint(digits, 0, 64)
	if !isOurs || err != nil || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("%s belongs to %q, expected one created by phantom cert authority", file, pair.Leaf.Subject.CommonName)
	}
	return &authority{id, pair.Leaf, pair.PrivateKey, encodePEM("CERTIFICATE", pair.Leaf.Raw)}, nil
}

// sign issues a certificate for s that is valid for length. It returns the certificate and its new key in PEM format.
func (a *authority) sign(s subject, length time.Duration) (cert, key []byte, err error) {
	template := newCertificate(s.name, length)
	template.KeyUsage, template.URIs = x509.KeyUsageDigitalSignature, s.uris
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if len(s.hosts) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range s.hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return issueCertificate(template, a.cert, a.key)
}

// newCertificate returns an unsigned certificate.
func newCertificate(name string, length time.Duration) *x509.Certificate {
	var serial [16]byte
	_, _ = rand.Read(serial[:]) // which never fails
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:]), Subject: pkix.Name{CommonName: name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(length), // allows for clock skew
	}
}

// issueCertificate generates a key and a certificate for it, signed by the certificate by and its private key with, or
// self-signed if by is nil. It returns both in PEM format.
func issueCertificate(template, by *x509.Certificate, with any) (cert, key []byte, err error) {
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if by == nil {
		by, with = template, own
	}
	der, err1 := x509.CreateCertificate(rand.Reader, template, by, own.Public(), with)
	secret, err2 := x509.MarshalPKCS8PrivateKey(own)
	return encodePEM("CERTIFICATE", der), encodePEM("PRIVATE KEY", secret), errors.Join(err1, err2)
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
