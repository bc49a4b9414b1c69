package testbed

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
)

// A Cluster is a cluster of processes. Node i runs on host i, and further nodes begin with the first host again.
type Cluster struct {
	Hosts     agent.Hosts
	Dir       string   // parent of the nodes' data directories; default: the directory of their agent
	Program   string   // binary of new nodes; empty: this program
	SizeFlags []string // flags of all nodes
	Flags     []string // further flags of all nodes
	Env       []string // added to the variables of the agents, except those that begin with PHANTOM
	// IsRelayed makes the agents carry the traffic between nodes, so that links can be cut or have a Latency.
	IsRelayed bool
	Latency   time.Duration // of a round trip
	// TestFaults starts nodes with --test-faults: they accept Inject.
	TestFaults bool
	Nodes      []*Node // node i at i-1

	password  string   // of the first superuser; empty: clients need none
	keepPorts bool     // a restarted node listens on its previous SQL address
	network   *network // nil: all nodes are on this machine, and listen on free loopback ports
}

// A Node is one node, running or not.
type Node struct {
	Advertised string // address for other nodes
	// Program is the node's binary. Empty: this program.
	Program string
	Process *agent.Process // nil while it is down
	Log     cli.Buffer     // of all its processes

	lines    chan string // of its standard output, closed when the process ends
	forwards []func()    // each ends a route from this machine

	mu sync.Mutex
	// Guarded by mu: the addresses by which this machine reaches the process, empty while it is down.
	sql, http string
	ownSQL    string // the address on which its last process listened for clients
}

// Host returns the host of node i.
func (f *Cluster) Host(i int) *agent.Host { return f.Hosts[(i-1)%len(f.Hosts)] }

// dataDir returns the data directory of node i on its host.
func (f *Cluster) dataDir(i int) string {
	return filepath.Join(cmp.Or(f.Dir, f.Host(i).Dir), fmt.Sprint("node", i))
}

// Add starts another node, which joins the cluster, and waits until it serves clients.
func (f *Cluster) Add() error {
	f.Nodes = append(f.Nodes, &Node{Program: f.Program})
	return f.Start(len(f.Nodes))
}

// Close kills the running nodes and ends the agents, which remove their directories.
func (f *Cluster) Close() {
	var killing sync.WaitGroup
	for i, m := range f.Nodes {
		if m.Process != nil {
			killing.Go(func() { f.Kill(i + 1) })
		}
	}
	killing.Wait()
	f.Hosts.Close()
}

// Start launches node i, which is not running, and waits until it serves clients. It tries up to five times.
func (f *Cluster) Start(i int) error {
	for range 5 { // another program may have taken its port
		if err := f.Launch(i); err != nil {
			return err
		}
		if f.AwaitServing(i) {
			return nil
		}
	}
	return fmt.Errorf("node %d does not start:\n%s", i, f.Nodes[i-1].Log.String())
}

// Launch starts the process of a node, without waiting for it: see AwaitServing.
func (f *Cluster) Launch(i int) (err error) {
	m := f.Nodes[i-1]
	args, err := f.placeNode(i)
	if err != nil {
		return err
	}
	args = slices.Concat([]string{"serve", "--data", f.dataDir(i), "--advertise", m.Advertised, "--join", f.Nodes[0].Advertised,
		"--http", "127.0.0.1:0", "--new", "--found-after", "1ms", "--drain", "10s"}, args, f.SizeFlags, f.Flags)
	if f.TestFaults {
		args = append(args, "--"+serve.TestFaultsFlag)
	}
	if m.Process, err = f.Host(i).Run(agent.Invocation{Program: m.Program, Args: args, Env: f.Env}, &m.Log); err != nil {
		return err
	}
	m.lines = make(chan string)
	go func(from io.Reader, to chan<- string) {
		defer close(to)
		lines := bufio.NewScanner(from)
		for lines.Buffer(nil, 16<<20); lines.Scan(); { // an answer can have a histogram
			to <- lines.Text()
		}
	}(m.Process.Stdout, m.lines)
	return nil
}

// placeNode chooses the addresses of node i, and points its relay at it. It returns their flags.
func (f *Cluster) placeNode(i int) (flags []string, err error) {
	ctx, m, h := context.Background(), f.Nodes[i-1], f.Host(i)
	listen, relay, sql := m.Advertised, "127.0.0.1:0", "127.0.0.1:0"
	if f.network != nil {
		listen, relay, sql = f.port(i, peerPort), f.port(i, peerPort), f.port(i, sqlPort)
	}
	if f.password != "" {
		flags, err = f.writeCredentials(i)
	}
	if err == nil && (f.IsRelayed || listen == "") {
		listen, err = h.FreeAddress(ctx)
	}
	if err != nil {
		return nil, err
	}
	if f.keepPorts {
		sql = cmp.Or(m.ownSQL, sql)
	}
	if m.Advertised = listen; f.IsRelayed {
		m.Advertised, err = h.Relay(ctx, agent.Relay{Listen: relay, Node: uint64(i), Target: listen, Delay: f.Latency / 2, Peers: f.peers()})
	}
	return append(flags, "--listen", listen, "--sql", sql), err
}

// AwaitServing waits until the process of node i serves clients, and records its addresses. If the start fails, it
// reaps the process and returns false.
func (f *Cluster) AwaitServing(i int) bool {
	m, addresses := f.Nodes[i-1], map[string]string{}
	for line := range m.lines {
		name, value, ok := strings.Cut(line, " ")
		if !ok {
			value = "yes"
		}
		if addresses[name] = value; name == "ready" {
			break
		}
	}
	if addresses["ready"] == "yes" && m.route(f.Host(i), addresses["sql"], addresses["http"]) == nil {
		return true
	}
	f.Kill(i)
	if !f.IsRelayed {
		m.Advertised = ""
	}
	return false
}

// route makes two addresses of the node's host reachable from this machine, until Reap.
func (m *Node) route(h *agent.Host, sql, http string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ownSQL = sql
	for here, there := range map[*string]string{&m.sql: sql, &m.http: http} {
		address, stop, err := h.Forward(there)
		if err != nil {
			fmt.Fprintln(&m.Log, err)
			return err
		}
		*here, m.forwards = address, append(m.forwards, stop)
	}
	return nil
}

// Reap marks a node as down, waits for its process to exit after a signal, and returns the exit error.
func (m *Node) Reap() error {
	m.mu.Lock()
	for _, stop := range m.forwards {
		stop()
	}
	m.sql, m.http, m.forwards = "", "", nil
	m.mu.Unlock()
	for range m.lines { // until the process ends
	}
	err := m.Process.Wait()
	m.Process = nil
	return err
}

// Kill sends SIGKILL to a node, and waits for its exit. Unlike a power failure, that keeps the writes in the page cache.
func (f *Cluster) Kill(i int) {
	m := f.Nodes[i-1]
	_ = m.Process.Signal(agent.Kill)
	_ = m.Reap() // the error only reports the signal
}

// ShutDown stops a node gracefully by SIGTERM, and waits for its exit.
func (f *Cluster) ShutDown(i int) error {
	m := f.Nodes[i-1]
	return errors.Join(m.Process.Signal(agent.Terminate), m.Reap())
}

// Ask writes a line to the standard input of node i, and returns the next line of its output.
func (f *Cluster) Ask(i int, line string) (string, error) {
	m := f.Nodes[i-1]
	if _, err := fmt.Fprintln(m.Process.Stdin, line); err != nil {
		return "", fmt.Errorf("node %d: %w", i, err)
	}
	answer, ok := <-m.lines
	if !ok {
		return "", fmt.Errorf("node %d has ended", i)
	}
	return answer, nil
}

// LastLogLines returns the end of the node's log.
func (m *Node) LastLogLines() string { return textfmt.LastLines(m.Log.String(), 10) }

// Inject injects a fault of package nodefault into a node with TestFaults. It returns how often the previous faults
// were triggered.
func (f *Cluster) Inject(i int, fault string) (affected int, err error) {
	answer, err := f.Ask(i, fault)
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Sscanf(answer, "affected %d", &affected); err != nil {
		return 0, fmt.Errorf("node %d: %s: %s", i, fault, answer)
	}
	return affected, nil
}

// hasEnded reports whether the node's process has exited by itself: its standard output is closed. It discards a pending line of that
// output.
func (m *Node) hasEnded() bool {
	select {
	case _, ok := <-m.lines:
		return !ok && m.Process != nil
	default:
		return false
	}
}

// SetPaused suspends a node with SIGSTOP, or resumes it.
func (f *Cluster) SetPaused(i int, paused bool) error {
	s := agent.Continue
	if paused {
		s = agent.Stop
	}
	return f.Nodes[i-1].Process.Signal(s)
}

// ErrNodeDown is wrapped by the error of SQLAddress for a node that does not serve.
var ErrNodeDown = errors.New("down")

// SQLAddress returns the connection URL of a node, or an error if it is down.
func (f *Cluster) SQLAddress(i int) (string, error) {
	sql := f.Nodes[i-1].SQLHostPort()
	if sql == "" {
		return "", fmt.Errorf("node %d is %w", i, ErrNodeDown)
	}
	return f.clientAddress(sql), nil
}

// SetCut cuts or heals the link from one node to another. Both relays carry it: each has the connections that its own node has accepted.
func (f *Cluster) SetCut(from, to int, cut bool) error {
	return f.setLinkFault(from, to, agent.LinkFault{IsCut: cut})
}

func (f *Cluster) setLinkFault(from, to int, fault agent.LinkFault) error {
	ctx, l := context.Background(), agent.Link{From: uint64(from), To: uint64(to)}
	return errors.Join(f.Host(from).SetFault(ctx, l, fault), f.Host(to).SetFault(ctx, l, fault))
}

// MetricsAddresses returns a function that returns the HTTP address of each current node, "" while it is down.
func (f *Cluster) MetricsAddresses() func() []string {
	members := slices.Clone(f.Nodes)
	return func() (all []string) {
		for _, m := range members {
			all = append(all, m.HTTPAddress())
		}
		return all
	}
}

// HTTPAddress returns the node's HTTP address, "" while it is down.
func (m *Node) HTTPAddress() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.http
}

// SQLHostPort returns the node's SQL address, "" while it is down.
func (m *Node) SQLHostPort() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sql
}
