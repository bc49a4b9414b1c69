package transport

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// identityScheme is the scheme of URIs that name a node in a certificate.
const identityScheme = "phantomdb"

// NodeURI returns the URI that identifies a node of a cluster as a subject alternative name in a
// certificate: phantomdb://0x4d/node/7 is node 7 of cluster 77. It includes the cluster, because
// one authority may sign for several: node 7 of a test cluster must not be able to act as node 7 of
// the production cluster.
func NodeURI(cluster uint64, node NodeID) *url.URL {
	return &url.URL{
		Scheme: identityScheme,
		Host:   "0x" + strconv.FormatUint(cluster, 16),
		Path:   "/node/" + strconv.FormatUint(uint64(node), 10),
	}
}

// NodeOfCertificate returns the node of a cluster that a certificate names. The certificate must
// have exactly one URI with the scheme phantomdb, in the exact form of NodeURI; other URIs are
// ignored. It does not verify the certificate.
func NodeOfCertificate(cluster uint64, cert *x509.Certificate) (NodeID, error) {
	var name *url.URL
	for _, u := range cert.URIs {
		switch {
		case u.Scheme != identityScheme:
		case name != nil:
			// The holder must not be able to choose which one a check uses.
			return 0, fmt.Errorf("transport: certificate of %q names both %s and %s, expected one node", cert.Subject, name, u)
		default:
			name = u
		}
	}
	if name == nil {
		return 0, fmt.Errorf("transport: certificate of %q names no node, expected a URI such as %s", cert.Subject, NodeURI(cluster, 7))
	}
	id, err := strconv.ParseUint(strings.TrimPrefix(name.Path, "/node/"), 10, 64)
	// Compare the whole URI, so that a node has only one name.
	if err != nil || id == 0 || name.String() != NodeURI(cluster, NodeID(id)).String() {
		return 0, fmt.Errorf("transport: certificate of %q names %s, expected a node of cluster %#x as in %s", cert.Subject, name, cluster, NodeURI(cluster, 7))
	}
	return NodeID(id), nil
}

// ParseIdentity returns the cluster and node that a certificate names, for a caller that knows neither. It
// accepts the same certificates as NodeOfCertificate.
func ParseIdentity(cert *x509.Certificate) (cluster uint64, node NodeID, err error) {
	for _, u := range cert.URIs {
		if u.Scheme == identityScheme {
			cluster, _ = strconv.ParseUint(u.Host, 0, 64) // 0 if invalid, which no URI contains
			break
		}
	}
	node, err = NodeOfCertificate(cluster, cert)
	return cluster, node, err
}
