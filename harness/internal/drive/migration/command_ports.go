package migration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
)

const (
	// socketPrefix and a port are the name of a PostgreSQL's Unix socket.
	socketPrefix = ".s.PGSQL."
	defaultPort  = "5432"
)

var (
	// portsInAddress matches those of host:1,host:2 and of port=1,2.
	portsInAddress = regexp.MustCompile(`(?i)(?::|\bport\s*=\s*['"]?)(\d+(?:,\d+)*)(?:$|[\s,/?&;'"])`)
	credentials    = regexp.MustCompile(`://[^\s/]*@`)
	portName       = regexp.MustCompile(`(?i)(PORTS?|HOST(NAME)?S?|SERVER|ADDR(ESS)?|ENDPOINT)(_?\d+)?$`)
)

// databasePorts are the ports on which the user's database may answer. Each has the variable that names it, or "" for a withheld server.
type databasePorts map[uint16]string

// databasePorts also counts each PostgreSQL of the environment and the files .env*: it may be a pooler in front of a withheld server.
func (c *Command) databasePorts() databasePorts {
	ports := databasePorts{}
	for _, variable := range slices.Concat(dotenvVariables(), os.Environ()) {
		name, value, _ := strings.Cut(variable, "=")
		for _, text := range portsOfVariable(name, value) {
			if port, err := strconv.ParseUint(text, 10, 16); err == nil && port > 0 {
				ports[uint16(port)] = name
			}
		}
	}
	for _, server := range c.Withheld {
		ports[server.Port] = ""
		for _, other := range server.Fallbacks {
			ports[other.Port] = ""
		}
	}
	return ports
}

// portsOfVariable returns the ports of the PostgreSQL addresses in a variable, or those of one such as DB_PORT.
func portsOfVariable(name, value string) (ports []string) {
	portsIn := func(address string) (all []string) {
		for _, m := range portsInAddress.FindAllStringSubmatch(credentials.ReplaceAllString(address, "://"), -1) {
			all = append(all, strings.Split(m[1], ",")...)
		}
		return all
	}
	addresses := postgresURL.FindAllString(value, -1)
	if postgresKeywords.MatchString(value) || (ofDatabase.MatchString(name) && strings.Contains(strings.ToLower(value), "database=")) {
		addresses = append(addresses, value)
	}
	for _, address := range addresses {
		named := portsIn(address)
		if len(named) == 0 {
			named = []string{defaultPort}
		}
		ports = append(ports, named...)
	}
	if portName.MatchString(name) && ofDatabase.MatchString(name) && !ofOthers.MatchString(name) {
		ports = append(ports, portsIn(":"+value)...)
	}
	return ports
}

// match reports whether a destination has one of the ports. Its host says nothing, since a server has aliases. origin is empty, or names
// the variable for the end of a sentence.
func (ports databasePorts) match(to outbound.Destination) (origin string, ok bool) {
	for port, name := range ports {
		if to.TCP.Port() == port || filepath.Base(to.Socket) == fmt.Sprint(socketPrefix, port) {
			if name != "" {
				origin = " (" + name + " has that port)"
			}
			return origin, true
		}
	}
	return "", false
}
