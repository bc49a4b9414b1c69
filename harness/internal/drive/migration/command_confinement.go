package migration

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// containerEngine matches the socket of a daemon that starts containers. They are no children of the command, so nothing confines them.
var containerEngine = regexp.MustCompile(`(^|/)(docker|podman|containerd|crio)[\w.-]*\.sock$`)

const containerAdvice = "a container is not confined, and may have the address of your database. Add --migrate-unconfined only if it has no credentials for that"

// checkConfinement refuses a command that could reach a withheld server, unless the user accepts that.
func (c *Command) checkConfinement() error {
	if c.IsUnconfined {
		if len(c.Allowed) > 0 {
			return errors.New("--migrate-allow and --migrate-unconfined: expected one of them")
		}
		return nil
	}
	if _, err := c.rules(); err != nil {
		return err
	}
	if err := outbound.CheckConfine(); err != nil {
		return fmt.Errorf("--migrate: %w. The command could change your database through an address in its files: "+
			"add --migrate-unconfined if these have no credentials for that", err)
	}
	return nil
}

// rules returns what the command may reach besides the proxy.
func (c *Command) rules() (rules outbound.Rules, err error) {
	ports := c.databasePorts()
	for _, text := range c.Allowed {
		var to outbound.Destination
		switch port, err := strconv.ParseUint(text, 10, 16); {
		case err == nil && port > 0:
			rules.Ports, to.TCP = append(rules.Ports, uint16(port)), netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(port))
		case strings.Contains(text, "/") && !strings.Contains(text, "://"):
			rules.Sockets, to.Socket = append(rules.Sockets, text), text
			if target, err := filepath.EvalSymlinks(text); err == nil {
				to.Socket = target
			}
		default:
			return rules, errors.New("--migrate-allow: expected a TCP port such as 6379, or the path of a Unix socket")
		}
		if origin, ok := ports.match(to); ok {
			return rules, fmt.Errorf("--migrate-allow %s: the command could reach your database there%s", text, origin)
		}
		if containerEngine.MatchString(text) || containerEngine.MatchString(to.Socket) {
			return rules, fmt.Errorf("--migrate-allow %s: %s", text, containerAdvice)
		}
	}
	return rules, nil
}

// confined calls start, whose programs reach only the proxy and what the user allows.
func (c *Command) confined(proxy proxyAddress, start func()) (refused []outbound.Destination, err error) {
	if c.IsUnconfined {
		start()
		return nil, nil
	}
	rules, err := c.rules()
	if err != nil {
		return nil, err
	}
	rules.Address = netip.MustParseAddrPort(proxyHost + ":" + proxy.port)
	return outbound.Confine(rules, start)
}

// refusalOfWithheld returns an error if the command has tried to reach a withheld server. Other refusals are no failure by themselves,
// since tools look for updates and send telemetry.
func (c *Command) refusalOfWithheld(refused []outbound.Destination) error {
	ports := c.databasePorts()
	for _, to := range refused {
		if origin, ok := ports.match(to); ok {
			return fmt.Errorf("the command was refused a connection to %s, which may be your database%s: make it take every address from --migrate-env or {url}", to, origin)
		}
	}
	return nil
}

// refusalsHint returns a sentence for the error of a command that may have failed for a refused connection.
func refusalsHint(refused []outbound.Destination) string {
	if len(refused) == 0 {
		return ""
	}
	const start = ". It was refused a connection to "
	var names []string
	for _, to := range refused {
		if containerEngine.MatchString(to.Socket) {
			return start + to.Socket + ": " + containerAdvice
		}
		names = append(names, to.String())
	}
	const shown = 3
	return start + textfmt.ListFirst(names, shown) + ": if that is your database or its pooler, correct the tool's address. " +
		"Use --migrate-allow only for the port or the socket of another service"
}
