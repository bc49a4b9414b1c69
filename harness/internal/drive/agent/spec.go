package agent

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"unicode"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// Local is the name of this machine.
const Local = "local"

// podPrefix begins the name of a host that kubectl reaches.
const podPrefix = "pod/"

// A Spec says where to start an agent.
type Spec struct {
	// Name is Local, pod/NAME, or a destination of ssh such as me@db1.
	Name string
	// IP is the address at which other hosts reach it. Default: the one at which ssh has reached it, or else its first one.
	IP string
	// Parent is the directory in which the agent creates its own. Default: the host's PHANTOM_DIR, or else its temporary directory.
	Parent string
	// Env is added to the variables of a local agent.
	Env []string
}

// IsLocal reports whether the host is this machine.
func (s Spec) IsLocal() bool { return s.Name == Local }

// Specs is the value of a flag such as --hosts: NAME[=IP][:/DIRECTORY], separated by commas.
type Specs []Spec

// Set adds hosts.
func (all *Specs) Set(text string) error {
	for one := range strings.SplitSeq(text, ",") {
		s := Spec{Name: strings.TrimSpace(one)}
		if name, dir, ok := strings.Cut(s.Name, ":/"); ok && !strings.HasPrefix(dir, "/") { // ssh://db1 is a name
			s.Name, s.Parent = name, "/"+dir
		}
		var hasIP bool
		s.Name, s.IP, hasIP = strings.Cut(s.Name, "=")
		switch name := strings.TrimPrefix(s.Name, podPrefix); {
		case name == "":
			return errors.New("expected hosts such as db1,me@db2:/data, pod/agent-0 or local")
		case name[0] == '-' || strings.ContainsFunc(name, unicode.IsSpace) || strings.ContainsFunc(one, unicode.IsControl):
			return fmt.Errorf("%q: expected the name of a host, which has no spaces and does not begin with a hyphen", one)
		case strings.Trim(name, "0123456789") == "":
			return fmt.Errorf("%s: expected the names of hosts instead of their number, such as local,local", name)
		case strings.Count(name, ":") == 1 && !strings.Contains(name, "://"): // an IPv6 address has more
			return fmt.Errorf("%q: expected an absolute directory after the colon, or a port as in ssh://db1:2222", one)
		case hasIP && net.ParseIP(s.IP) == nil:
			return fmt.Errorf("%q: expected an IP address after =", one)
		}
		*all = append(*all, s)
	}
	return nil
}

// HasRemote reports whether a host is another machine.
func (all *Specs) HasRemote() bool {
	return slices.ContainsFunc(*all, func(s Spec) bool { return !s.IsLocal() })
}

func (all *Specs) names() string {
	var names []string
	for _, s := range *all {
		names = append(names, s.Name)
	}
	return textfmt.ListFirst(names, 6)
}

func (all *Specs) String() string {
	var names []string
	for _, s := range *all {
		names = append(names, strings.TrimSuffix(strings.TrimSuffix(s.Name+"="+s.IP, "=")+":"+s.Parent, ":"))
	}
	return strings.Join(names, ",")
}
