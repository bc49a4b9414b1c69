package admin

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// CertCommand returns the command phantom cert.
func CertCommand() *cli.Command {
	return &cli.Command{
		Name: "cert", Usage: "authority | node NUMBER HOST... | client USER [flags]", Run: runCert,
		Summary: "create certificates for nodes and clients",
		Help: `Cert creates a certificate authority for a cluster, and certificates that it signs.
Nodes with certificates only accept nodes of the same cluster, and encrypt their
connections.

Examples:

  {program} cert authority                        # certs/ca.crt, and certs/ca.key: keep it secret
  {program} cert node 1 db1.example.com 10.0.0.1  # certs/node1: copy this directory to the node
  {program} serve --certs certs/node1 --new --data ...
  {program} cert client app                       # certs/app, for sslcert, sslkey and sslrootcert
  {program} cert authority --certs new --replaces certs   # another authority for the same cluster
  {program} cert authority --replaces /var/lib/phantomdb   # the first one of an existing cluster

The certificate determines the node's number. Number 1 creates the cluster, and the others
join it in any order. The number of a removed node is never used again. To replace a node
whose directory was lost, start it with an empty directory and the same certificate. The
certificate is also used for SQL, unless the directory has sql.crt and sql.key. Clients with a
certificate still need their password.

Exit status: 0 if the files were written; 2 if not. Existing files are never overwritten.
`,
	}
}

// A certSpec has the flags and arguments of phantom cert.
type certSpec struct {
	dir      string
	days     int
	replaces string
	args     []string
}

// runCert runs phantom cert: it writes the requested certificate files, prints their directory, and returns the exit status.
func runCert(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	var s certSpec
	fs := flag.NewFlagSet("cert", flag.ContinueOnError)
	fs.StringVar(&s.dir, "certs", "certs", "`directory` of the certificate authority")
	fs.IntVar(&s.days, "days", 825, "validity of certificates in `days`; the authority's is valid for ten years")
	fs.StringVar(&s.replaces, "replaces", "", "`directory` with the ca.crt of a cluster, or with the data of one of its nodes, to create an authority for that cluster")
	var err error
	if s.args, err = self.Parse(c, fs, args); err != nil {
		return cli.StatusOf(err)
	}
	where, err := s.writeFiles()
	if err != nil {
		cli.Complain(c, "cert", err)
		return cli.StatusBadInput
	}
	fmt.Fprintln(c.Out, where)
	return cli.StatusOK
}

// writeFiles creates the authority, node certificate or client certificate that the arguments ask for. It returns the
// directory of the new files.
func (s *certSpec) writeFiles() (string, error) {
	if s.days < 1 || s.days > 3650 {
		return "", fmt.Errorf("--days is %d, expected 1 to 3650", s.days)
	}
	kind, rest := "", s.args
	if len(rest) > 0 {
		kind, rest = rest[0], rest[1:]
	}
	switch {
	case kind == "authority" && len(rest) == 0:
		return s.dir, makeAuthority(s.dir, s.replaces)
	case s.replaces != "":
		return "", errors.New("--replaces is only for phantom cert authority")
	case kind == "node" && len(rest) > 1:
		node, err := strconv.ParseUint(rest[0], 10, 63)
		if err != nil || node == 0 {
			return "", fmt.Errorf("node %q: expected a number from 1", rest[0])
		}
		return s.issue("node"+rest[0], "node", func(a *authority) subject { return nodeSubject(a, node, rest[1:]) })
	case kind == "client" && len(rest) == 1:
		if filepath.Base(rest[0]) != rest[0] || rest[0] == "." || rest[0] == ".." {
			return "", fmt.Errorf("client %q: expected a user name that is a valid directory name", rest[0])
		}
		return s.issue(rest[0], "client", func(*authority) subject { return subject{name: rest[0]} })
	}
	return "", errors.New("expected authority, node with a number and the names of its host, or client with a user; phantom cert -h explains")
}

// issue signs a certificate for the subject that of returns. It creates directory in s.dir, with ca.crt, <file>.crt and
// <file>.key, and returns its path.
func (s *certSpec) issue(folder, file string, of func(*authority) subject) (string, error) {
	a, err := readAuthority(s.dir)
	if err != nil {
		return "", err
	}
	cert, key, err := a.sign(of(a), time.Duration(s.days)*24*time.Hour)
	if err != nil {
		return "", err
	}
	dir := filepath.Join(s.dir, folder)
	if err := os.Mkdir(dir, 0o750); err != nil {
		return "", err
	}
	return dir, errors.Join(writeNew(dir, "ca.crt", a.pem, 0o644), writeNew(dir, file+".crt", cert, 0o644), writeNew(dir, file+".key", key, 0o600))
}

// writeNew writes a file. It fails if the file exists.
func writeNew(dir, name string, text []byte, mode os.FileMode) error {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}
