//go:build unix

package main

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
)

// hangup sends SIGHUP to the process, and so to the nodes in it, and waits until a node logs the result of the reload.
func hangup(t *testing.T, log *clitest.Buffer, says string) {
	t.Helper()
	before := strings.Count(log.String(), says)
	require.NoError(t, syscall.Kill(syscall.Getpid(), syscall.SIGHUP))
	require.Eventually(t, func() bool { return strings.Count(log.String(), says) > before }, 20*time.Second, 10*time.Millisecond, "the log never says %q", says)
}

// userLine returns the line of a users' file for a user with a password.
func userLine(t *testing.T, name, password string) string {
	t.Helper()
	var line clitest.Buffer
	c := &cli.Console{In: strings.NewReader(password + "\n"), Out: &line, Err: &line}
	require.Zero(t, dispatch(t.Context(), c, []string{"user", name}), line.String())
	return line.String()
}

// serial returns the serial number of the certificate that a connection has seen.
func serial(t *testing.T, s tls.ConnectionState) string {
	t.Helper()
	require.NotEmpty(t, s.PeerCertificates)
	return s.PeerCertificates[0].SerialNumber.String()
}

// A changed password, a renewed certificate and changed settings take effect without a restart. An invalid file changes nothing.
func TestHangupReadsFilesAgain(t *testing.T) {
	dir := t.TempDir()
	certs, users, config := filepath.Join(dir, "certs"), filepath.Join(dir, "users"), filepath.Join(dir, "phantom.conf")
	issue := func(args ...string) {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"cert", "--certs", certs}, args...)...)
		require.Zero(t, status, errs)
	}
	write := func(file, text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	issue("authority")
	issue("node", "1", "127.0.0.1")
	node := filepath.Join(certs, "node1")
	write(users, userLine(t, "phantom", "old"))
	write(config, "log-level = warn\n")
	at, log, _ := servingWithLog(t, "--certs", node, "--new", "--users", users, "--config", config)

	connect := func(password string) (state tls.ConnectionState, err error) {
		c, err := pgx.Connect(t.Context(), fmt.Sprintf("postgres://phantom:%s@%s/?sslmode=verify-full&sslrootcert=%s", password, at["sql"], filepath.Join(node, "ca.crt")))
		if err != nil {
			return state, err
		}
		return c.PgConn().Conn().(*tls.Conn).ConnectionState(), c.Close(t.Context())
	}
	between := func() string {
		pair, err := tls.LoadX509KeyPair(filepath.Join(node, "node.crt"), filepath.Join(node, "node.key"))
		require.NoError(t, err)
		c, err := tls.Dial("tcp", at["listen"], &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}) //nolint:gosec // only the number matters
		require.NoError(t, err)
		defer c.Close()
		return serial(t, c.ConnectionState())
	}
	old, err := connect("old")
	require.NoError(t, err)
	require.Equal(t, serial(t, old), between())

	const again = "reloaded"
	write(users, userLine(t, "phantom", "new"))
	require.NoError(t, os.RemoveAll(node))
	issue("node", "1", "127.0.0.1")
	write(config, "log-level = info\nlease = 5s\nconnections = 20\nmessage-size = 2MiB\n")
	hangup(t, log, again)
	_, err = connect("old")
	require.ErrorContains(t, err, "28P01")
	renewed, err := connect("new")
	require.NoError(t, err)
	require.NotEqual(t, serial(t, old), serial(t, renewed))
	require.Equal(t, serial(t, renewed), between())
	require.Contains(t, log.String(), `settings="connections, lease, message-size"`)

	write(users, "app nonsense\n")
	hangup(t, log, "reload failed")
	_, err = connect("new")
	require.NoError(t, err, "the node keeps its configuration")

	// A certificate of another node would have others refuse this one.
	write(users, userLine(t, "phantom", "newest"))
	issue("node", "2", "127.0.0.1")
	require.NoError(t, os.RemoveAll(node))
	require.NoError(t, os.Rename(filepath.Join(certs, "node2"), node))
	hangup(t, log, "reload failed")
	_, err = connect("new")
	require.NoError(t, err, "nothing of it counts")
}
