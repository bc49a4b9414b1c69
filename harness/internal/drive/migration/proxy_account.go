package migration

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// All accounts of a Unix machine can read the arguments of a process. So the proxy's password is no secret once it is in the command, or
// once the command passes a variable on as an argument.

// hasPasswordInLine reports whether the shell gets the proxy's password as an argument.
func (c *Command) hasPasswordInLine() bool {
	const password = "\x00" // no command has it
	return strings.Contains(proxyAddress{password: password}.expand(c.Line), password)
}

// checkArguments refuses a password in the command where the proxy cannot tell the account of a client.
func (c *Command) checkArguments() error {
	if c.hasPasswordInLine() && runtime.GOOS != "linux" && runtime.GOOS != "windows" {
		return errors.New("--migrate has {url} or {password}, which other accounts could read in the list of processes: pass them by --migrate-env")
	}
	return nil
}

// admitsOnlyOwnAccount reports whether the proxy checks the account of each client. An unconfined tool may run in a container, under any account.
func (c *Command) admitsOnlyOwnAccount() bool {
	return runtime.GOOS == "linux" && (!c.IsUnconfined || c.hasPasswordInLine())
}

// isOfOwnAccount reports whether the other end of a connection belongs to the account of this process, or to root. It needs Linux.
func isOfOwnAccount(socket net.Conn) bool {
	const established = "01"
	client, server := socket.RemoteAddr().(*net.TCPAddr), socket.LocalAddr().(*net.TCPAddr)
	if !client.IP.Equal(server.IP) { // only the ports are compared below
		return false
	}
	clientPort, serverPort, isFound := fmt.Sprintf(":%04X", client.Port), fmt.Sprintf(":%04X", server.Port), false
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} { // Java reaches IPv4 addresses by IPv6 sockets
		table, _ := os.ReadFile(file) // a kernel without IPv6 lacks the second
		for line := range strings.Lines(string(table)) {
			f := strings.Fields(line)
			if len(f) < 8 || f[3] != established || !strings.HasSuffix(f[1], clientPort) || !strings.HasSuffix(f[2], serverPort) {
				continue
			}
			if uid := f[7]; uid != "0" && uid != strconv.Itoa(os.Geteuid()) {
				return false
			}
			isFound = true
		}
	}
	return isFound
}
