package sqladdress

import (
	"fmt"
	"net"
	"os/user"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Parse parses an address: host and port, a URL, or keywords such as host=db1 port=5432.
func Parse(address string) (*pgconn.Config, error) {
	if !strings.Contains(address, "://") && !strings.Contains(address, "=") {
		if !strings.Contains(address, "/") {
			address += "/"
		}
		address = "postgres://" + address
	}
	config, err := pgconn.ParseConfig(address)
	if err != nil {
		return nil, err
	}
	if config.User == "" {
		if u, err := user.Current(); err == nil {
			config.User = u.Username
		}
	}
	return config, nil
}

// ParseNode parses an address that must name a single node. program is the default application_name.
func ParseNode(address, program string) (*pgconn.Config, error) {
	node, err := Parse(address)
	if err != nil {
		return nil, err
	}
	for _, f := range node.Fallbacks { // pgconn adds a fallback without TLS for the same node
		if f.Host != node.Host || f.Port != node.Port {
			return nil, fmt.Errorf("%s and %s in one address: expected an argument for each node", NodeName(node.Host, node.Port), NodeName(f.Host, f.Port))
		}
	}
	if node.RuntimeParams["application_name"] == "" {
		node.RuntimeParams["application_name"] = program
	}
	return node, nil
}

// NodeName returns a node's name for messages: host:port, or the directory of its Unix socket. Unlike the address, it
// contains no password.
func NodeName(host string, port uint16) string {
	if strings.HasPrefix(host, "/") {
		return host // a Unix socket
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
