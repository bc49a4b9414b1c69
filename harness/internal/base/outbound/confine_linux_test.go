//go:build amd64 || arm64

package outbound

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/phantomdb/phantomdb/harness"
)

// clientVariable makes the test binary a client. It has a network and an address.
const clientVariable = "CONFINE_TEST_CLIENT"

func TestMain(m *testing.M) {
	if network, address, ok := strings.Cut(os.Getenv(clientVariable), " "); ok {
		fmt.Print(dial(network, address))
		return
	}
	harness.Main(m)
}

func dial(network, address string) error {
	switch network {
	case "own", "taken": // it serves the socket itself if it can
		if own, err := net.Listen("unix", address); err == nil {
			defer own.Close()
		}
		network = "unix"
	case "mapped":
		to := netip.MustParseAddrPort(address)
		fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM, 0)
		return errors.Join(err, unix.Connect(fd, &unix.SockaddrInet6{Addr: to.Addr().As16(), Port: int(to.Port())}))
	}
	conn, err := net.Dial(network, address)
	if err != nil {
		return err
	}
	return conn.Close()
}

func listen(t *testing.T, network, address string) string {
	l, err := net.Listen(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// runClient returns what a grandchild says about its connection.
func runClient(t *testing.T, client string) string {
	self, err := os.Executable()
	assert.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `"$0"; exit`, self)
	cmd.Env = append(os.Environ(), clientVariable+"="+client)
	out, err := cmd.CombinedOutput()
	assert.NoError(t, err)
	return string(out)
}

func TestProgramsReachOnlyWhatTheRulesName(t *testing.T) {
	if err := CheckConfine(); err != nil {
		t.Skip(err) // as under an emulator
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	t.Chdir(dir)
	proxy, named, source := listen(t, "tcp", "127.0.0.1:0"), listen(t, "tcp", "127.0.0.2:0"), listen(t, "tcp", "127.0.0.1:0")
	rules := Rules{Address: netip.MustParseAddrPort(proxy), Ports: []uint16{netip.MustParseAddrPort(named).Port()}, Sockets: []string{listen(t, "unix", "named")}}
	otherHost := listen(t, "tcp", fmt.Sprint("127.0.0.2:", rules.Address.Port()))
	socket, abstract := filepath.Join(dir, listen(t, "unix", "source")), listen(t, "unix", "@"+dir)
	require.NoError(t, os.Symlink("source", "link"))

	refusals := map[string]string{
		"tcp " + proxy: "", "tcp " + named: "", "udp " + source: "", "unix named": "", "own new": "", "own @" + dir + "/new": "",
		"tcp " + source: source, "tcp " + otherHost: otherHost,
		"unix source": socket, "unix link": socket, "taken source": socket, "unix " + abstract: abstract,
	}
	if l, err := net.Listen("tcp", "[::1]:0"); err == nil {
		defer l.Close()
		refusals["tcp "+l.Addr().String()], refusals["mapped "+source], refusals["mapped "+proxy] = l.Addr().String(), source, ""
	}
	for client, want := range refusals {
		require.Equal(t, "<nil>", runClient(t, client), "without confinement: %s", client)
		var said string
		refused, err := Confine(rules, func() { said = runClient(t, client) })
		require.NoError(t, err)
		assert.Equal(t, "["+want+"]", fmt.Sprint(refused), client)
		if want == "" {
			assert.Equal(t, "<nil>", said, client)
		} else {
			assert.Contains(t, said, "permission denied", client)
		}
	}
}

func TestKernelEnforcesThePorts(t *testing.T) {
	if !hasPortRules() {
		t.Skip("Landlock has no network rules here")
	}
	allowed, source := listen(t, "tcp", "127.0.0.1:0"), listen(t, "tcp", "127.0.0.1:0")
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		assert.NoError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
		assert.NoError(t, restrictPorts([]uint16{netip.MustParseAddrPort(allowed).Port()}))
		assert.Equal(t, "<nil>", runClient(t, "tcp "+allowed))
		assert.Contains(t, runClient(t, "tcp "+source), "permission denied")
	}()
	<-done
}
