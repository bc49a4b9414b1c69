package versus

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
)

// Servers starts servers on this machine, for comparisons.
type Servers struct {
	PhantomDB faults.Start
	// PostgreSQL starts a server that syncs each commit, with an empty database and a cache of some size.
	PostgreSQL func(ctx context.Context, cacheBytes int64) (address string, stop func(), err error)
}

var (
	startedForm = regexp.MustCompile(`^phantomdb(?::([0-9]+))?$`)
	namedForm   = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9.-]*)=(.+)$`)
)

// addressWords are the keywords of connection strings. An address that begins with one has no server name.
var addressWords = map[string]bool{"host": true, "hostaddr": true, "port": true, "user": true, "dbname": true, "password": true, "service": true, "sslmode": true}

// open finds or starts the server that an argument names. The argument is postgres, phantomdb,
// phantomdb:3, a system with an adapter, an address, or NAME=ADDRESS.
func (v *Comparison) open(ctx context.Context, c *cli.Console, s Servers, arg string) (*side, error) {
	x := &side{config: v.Config, name: arg, stop: func() {}}
	if m := startedForm.FindStringSubmatch(arg); m != nil {
		nodes := 1
		if m[1] != "" {
			nodes, _ = strconv.Atoi(m[1])
		}
		if nodes < 1 || nodes > agent.MaxNodesPerHost {
			return nil, fmt.Errorf("%s: expected 1 to %d nodes", arg, agent.MaxNodesPerHost)
		}
		memory := 4 * v.CacheMiB << 20 // a node gives a quarter to the cache of its store
		cluster, err := s.PhantomDB(ctx, c, faults.Options{Layout: agent.Layout{Nodes: nodes, Latency: v.Latency}, Flags: []string{"--memory", fmt.Sprint(memory)}})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", arg, err)
		}
		x.stop, x.startedCopies = cluster.Close, min(nodes, 3)
		return x, x.config.Nodes.Add(cluster.Addresses()...)
	}
	var address string
	var err error
	x.name, address = v.splitServer(arg)
	switch {
	case v.Adapters.SystemOf(address) != "":
		x.config.IsAdapter = true
		x.config.Nodes, x.stop, err = v.Adapters.Start(ctx, address, v.CacheMiB<<20)
		return x, err
	case arg == "postgres":
		if address, x.stop, err = s.PostgreSQL(ctx, v.CacheMiB<<20); err != nil {
			return nil, err
		}
	}
	for _, one := range strings.Split(address, ",") {
		if err := x.config.Nodes.Add(one); err != nil {
			x.stop()
			return nil, fmt.Errorf("%s: %w", x.name, err)
		}
	}
	return x, nil
}

// CutName divides NAME=ADDRESS. The name is empty if the argument has none.
func CutName(arg string) (name, address string) {
	if m := namedForm.FindStringSubmatch(arg); m != nil && !addressWords[m[1]] {
		return m[1], m[2]
	}
	return "", arg
}

// splitServer returns the address in an argument, and a name for the server that has no password in it.
func (v *Comparison) splitServer(arg string) (name, address string) {
	if name, address = CutName(arg); name != "" {
		return name, address
	}
	if arg == "postgres" || startedForm.MatchString(arg) {
		return arg, arg
	}
	if system := v.Adapters.SystemOf(arg); system != "" {
		return system, arg
	}
	if node, err := sqladdress.Parse(arg); err == nil {
		return sqladdress.NodeName(node.Host, node.Port), arg
	}
	return publish.WithoutCredentials(arg), arg
}

// minCacheMiB is the cache of a PhantomDB node with the least memory, and maxCacheMiB guards against a typo.
const minCacheMiB, maxCacheMiB = 64, 1 << 20

// Validate returns the errors of the flags and servers that only a comparison has.
func (v *Comparison) Validate() error {
	var errs []error
	var names []string
	for _, arg := range v.Servers {
		name, address := v.splitServer(arg)
		if system := v.Adapters.SystemOf(address); system != "" {
			errs = append(errs, v.Config.CheckAdapter(system))
		}
		names = append(names, name)
	}
	for _, a := range v.Assumptions {
		if !slices.Contains(names, a.server) {
			errs = append(errs, fmt.Errorf("--assume: there is no server %s: expected one of %s", a.server, strings.Join(names, ", ")))
		}
	}
	if len(v.Servers) < 2 {
		errs = append(errs, fmt.Errorf("%s: expected two servers or more, such as postgres phantomdb", textfmt.Plural(len(v.Servers), "server")))
	}
	if n := v.CacheMiB; n < minCacheMiB || n > maxCacheMiB {
		errs = append(errs, fmt.Errorf("--cache is %d, expected %d to %d MiB", n, minCacheMiB, maxCacheMiB))
	}
	if v.Latency != 0 && !slices.ContainsFunc(v.Servers, func(arg string) bool { return startedForm.MatchString(arg) && strings.Contains(arg, ":") }) {
		errs = append(errs, errors.New("--latency applies between nodes that the command starts: expected a server such as phantomdb:3"))
	}
	if v.Rounds < 1 {
		errs = append(errs, fmt.Errorf("--rounds is %d, expected 1 or more", v.Rounds))
	}
	if !slices.Contains([]string{"read committed", "repeatable read", "serializable"}, v.Isolation) {
		errs = append(errs, fmt.Errorf("--isolation is %q, expected read committed, repeatable read or serializable", v.Isolation))
	}
	return errors.Join(errs...)
}
