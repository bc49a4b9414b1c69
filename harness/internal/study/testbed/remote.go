package testbed

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A network is what nodes need when other machines can reach them: ports that a firewall can allow, and certificates. The key of
// the authority stays in this process.
type network struct {
	firstPort int
	issue     admin.NodeIssuer
}

// The ports of a node, from its first one.
const (
	peerPort = iota
	sqlPort
)

// minFreeBytes lets a node start, and run for some seconds.
const minFreeBytes = 512 << 20

// port returns an address of node i. Nodes with the same IP address have consecutive ports.
func (f *Cluster) port(i, which int) string {
	ip, port := f.Host(i).Address, f.network.firstPort+which
	for earlier := 1; earlier < i; earlier++ {
		if f.Host(earlier).Address == ip {
			port += agent.PortsPerNode
		}
	}
	return net.JoinHostPort(ip, strconv.Itoa(port))
}

// peers returns the nodes by their IP addresses. A node that is added later shares the links of the first one on its host.
func (f *Cluster) peers() map[string]uint64 {
	if f.network == nil {
		return nil
	}
	all := map[string]uint64{}
	for i, h := range slices.Backward(f.Hosts) {
		all[h.Address] = uint64(i + 1)
	}
	return all
}

// openNetwork prepares the cluster for some nodes on several machines, and checks that they can run there.
func (f *Cluster) openNetwork(ctx context.Context, nodes, firstPort int, clients agent.Hosts) (err error) {
	f.network = &network{firstPort: firstPort}
	f.password = rand.Text()
	if f.network.issue, err = admin.NewNodeIssuer(); err != nil {
		return err
	}
	if f.TestFaults && len(f.peers()) < nodes {
		return fmt.Errorf("%d nodes have %s: expected one for each node, by which partitions tell them apart", nodes, textfmt.Plural(len(f.peers()), "IP address"))
	}
	return errors.Join(checkClocks(f.Hosts), f.checkPorts(ctx, nodes, clients))
}

// checkDisks returns an error for each host without room for a node.
func checkDisks(hosts agent.Hosts) error {
	var errs []error
	for _, h := range hosts {
		if h.FreeBytes < minFreeBytes {
			errs = append(errs, fmt.Errorf("%s: its disk has %sB free, expected %d MiB: name another directory, such as %[1]s:/data", h.Name, textfmt.SI(float64(h.FreeBytes)), minFreeBytes>>20))
		}
	}
	return errors.Join(errs...)
}

// checkClocks returns an error if two clocks certainly differ by more than nodes allow.
func checkClocks(hosts agent.Hosts) error {
	for _, ahead := range hosts {
		for _, behind := range hosts {
			if offset := ahead.ClockOffset - behind.ClockOffset; offset-(ahead.RoundTrip+behind.RoundTrip)/2 > hlc.DefaultBound {
				return fmt.Errorf("the clock of %s is %v ahead of that of %s, expected at most %v: synchronize them, with chrony for example",
					ahead.Name, offset.Round(time.Millisecond), behind.Name, hlc.DefaultBound)
			}
		}
	}
	return nil
}

// checkPorts checks that the ports of all nodes are free, and that the other nodes and the clients reach them.
func (f *Cluster) checkPorts(ctx context.Context, nodes int, clients agent.Hosts) error {
	var errs []error
	for i := 1; i <= nodes; i++ {
		release, err := f.Host(i).HoldPorts(ctx, []string{f.port(i, peerPort), f.port(i, sqlPort)})
		if err != nil {
			errs = append(errs, fmt.Errorf("%w: choose other ports with --port", err))
			continue
		}
		defer release()
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	if err := f.checkRoutes(ctx, f.Hosts, nodes, peerPort); err != nil {
		return err
	}
	return f.checkRoutes(ctx, clients, nodes, sqlPort)
}

// clientHosts returns the hosts on which the clients run. This machine dials without an agent.
func clientHosts(o faults.Options) agent.Hosts {
	if len(o.Generators) > 0 {
		return o.Generators
	}
	return agent.Hosts{{Spec: agent.Spec{Name: agent.Local}}}
}

// checkRoutes returns an error for each host that does not reach one port of all nodes.
func (f *Cluster) checkRoutes(ctx context.Context, hosts agent.Hosts, nodes, which int) error {
	errs := make([]error, len(hosts))
	var dialing sync.WaitGroup
	for j, from := range hosts {
		dialing.Go(func() {
			for i := 1; i <= nodes && errs[j] == nil; i++ {
				switch conn, err := from.Dial(ctx, "tcp", f.port(i, which)); {
				case err == nil:
					_ = conn.Close()
				case which == sqlPort: // a tunnel would measure ssh
					errs[j] = fmt.Errorf("%w: the clients cannot reach %s: open that port, or run them in its network with --generators", err, f.Host(i).Name)
				default:
					errs[j] = fmt.Errorf("%w: open that port of %s, or name an address that other hosts reach, such as %[2]s=10.0.0.1", err, f.Host(i).Name)
				}
			}
		})
	}
	dialing.Wait()
	return errors.Join(errs...)
}
