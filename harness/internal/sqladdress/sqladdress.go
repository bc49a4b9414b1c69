package sqladdress

import (
	"fmt"
	"net"
	"net/url"
	"os/user"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Parse parses an address: host and port, a URL, or keywords such as host=db1 port=5432.
func Parse(address string) (*pgconn.Config, error) {
	if !strings.Contains(address, "=") {
		address = URL(address)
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

// keyword matches a keyword with its value, which may be quoted, and escaped a character after a backslash.
var keyword, escaped = regexp.MustCompile(`(\w+)\s*=\s*('(?:[^'\\]|\\.)*'|\S*)`), regexp.MustCompile(`\\(.)`)

// URL returns an address that Parse accepts as a URL without spaces.
func URL(address string) string {
	switch {
	case strings.Contains(address, "://"):
		return strings.ReplaceAll(address, " ", "%20")
	case strings.Contains(address, "="):
		values := url.Values{}
		for _, m := range keyword.FindAllStringSubmatch(address, -1) {
			if strings.HasPrefix(m[2], "'") {
				m[2] = strings.TrimSuffix(m[2][1:], "'")
			}
			values.Set(m[1], escaped.ReplaceAllString(m[2], "$1"))
		}
		return "postgres:///?" + strings.ReplaceAll(values.Encode(), "+", "%20")
	case !strings.Contains(address, "/"):
		address += "/"
	}
	return "postgres://" + address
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
