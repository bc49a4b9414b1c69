package serve

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// renewalTime is how long before its end a certificate is reported. For a short-lived one it is a quarter of its life.
const renewalTime = 30 * 24 * time.Hour

// An expiry is the validity of the certificate in a file of --certs.
type expiry struct {
	file     string
	from, to time.Time
}

// readExpiries returns the validity of the node's certificates. Of several authorities only the one that has signed node.crt counts. It
// skips invalid files, which are reported when they are loaded.
func readExpiries(dir string) (list []expiry) {
	if dir == "" {
		return nil
	}
	node := readCertificates(filepath.Join(dir, "node.crt"))
	for file, chain := range map[string][]*x509.Certificate{"node.crt": node, "sql.crt": readCertificates(filepath.Join(dir, "sql.crt"))} {
		if len(chain) > 0 {
			list = append(list, expiry{file, chain[0].NotBefore, chain[0].NotAfter})
		}
	}
	authority := expiry{file: "ca.crt"}
	for _, c := range readCertificates(filepath.Join(dir, authority.file)) {
		if len(node) > 0 && node[len(node)-1].CheckSignatureFrom(c) == nil && c.NotAfter.After(authority.to) {
			authority.from, authority.to = c.NotBefore, c.NotAfter
		}
	}
	if !authority.to.IsZero() {
		list = append(list, authority)
	}
	slices.SortFunc(list, func(a, b expiry) int { return strings.Compare(a.file, b.file) })
	return list
}

// readCertificates returns the certificates in a PEM file.
func readCertificates(path string) (list []*x509.Certificate) {
	text, _ := os.ReadFile(path)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			list = append(list, c)
		}
	}
	return list
}

// problem returns a phrase for cluster.Health if the certificate should be renewed, and otherwise "".
func (e expiry) problem(now time.Time) string {
	switch end := e.to.UTC().Format("2006-01-02 15:04 UTC"); {
	case now.After(e.to):
		return fmt.Sprintf("its certificate %s expired on %s", e.file, end)
	case e.to.Sub(now) < min(renewalTime, e.to.Sub(e.from)/4):
		return fmt.Sprintf("its certificate %s expires on %s", e.file, end)
	}
	return ""
}

// checkRenewal returns an error if a reload would replace a valid certificate by an expired one. One that has expired already does not
// keep the users from being reloaded.
func checkRenewal(before, after []expiry, now time.Time) error {
	for _, e := range after {
		if now.After(e.to) && !slices.Contains(before, e) {
			return fmt.Errorf("--certs: %s expired on %s: expected a valid certificate", e.file, e.to.UTC().Format(time.DateTime))
		}
	}
	return nil
}

// useExpiries records the certificates that the node has loaded, and warns of those that should be renewed.
func (n *server) useExpiries(list []expiry) {
	n.expiries.Store(&list)
	for _, e := range list {
		if e.problem(time.Now()) != "" {
			n.logger.Warn("certificate expires soon or has expired: replace it and send SIGHUP", "file", e.file, "until", e.to)
		}
	}
}

// certificates returns the validity of the certificates in use.
func (n *server) certificates() []expiry {
	if list := n.expiries.Load(); list != nil {
		return *list
	}
	return nil
}
