//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
)

// A localCluster is a database of processes on this machine.
type localCluster struct {
	dir     string    // each node keeps its data in a folder below
	program string    // of nodes that are added. Empty: this one
	sizes   []string  // flags of all nodes
	flags   []string  // more of them
	env     []string  // beside the variables of this process that do not begin with PHANTOM
	links   *links    // by which nodes talk, or nil if they do without this process
	members []*member // node i at i-1
	// keepPorts has a node that starts again serve clients where it did before.
	keepPorts bool
	// apart keeps an interrupt at the terminal from the nodes: it is for this process, which ends them.
	apart bool
	// faulty has nodes fail when inject says so, and end with this process whatever happens to it.
	faulty bool
}

// A member is one node, whether it runs or not.
type member struct {
	gate net.Listener // of this process, in front of the node; nil without links
	home string       // where other nodes find it
	// program is what runs the node. Empty: this program.
	program string
	mu      sync.Mutex
	// Guarded by mu: where the process listens, and where clients find it, empty while it is down.
	listen, sql, http string
	clients           string // the last sql

	process *exec.Cmd
	stdin   io.WriteCloser
	lines   chan string // of its standard output, closed when the process ends
	log     cli.Buffer  // of all its processes
}

// add starts one node more, which joins the others.
func (f *localCluster) add() error {
	m := &member{program: f.program}
	f.members = append(f.members, m)
	if f.links != nil {
		var err error
		if m.gate, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return err
		}
		m.home = m.gate.Addr().String()
		f.links.work.Go(func() { f.links.serve(m) })
	}
	return f.start(len(f.members))
}

// close kills the nodes that run.
func (f *localCluster) close() {
	for i, m := range f.members {
		if m.process != nil {
			f.kill(i + 1)
		}
		if m.gate != nil {
			_ = m.gate.Close()
		}
	}
	if f.links != nil {
		f.links.close()
	}
}

// start starts a node, again if it ran before.
func (f *localCluster) start(i int) error {
	for range 5 { // another program may have taken its port
		if err := f.begin(i); err != nil {
			return err
		}
		if f.await(i) {
			return nil
		}
	}
	return fmt.Errorf("node %d does not start:\n%s", i, f.members[i-1].log.String())
}

// begin starts a process, which await waits for.
func (f *localCluster) begin(i int) error {
	m := f.members[i-1]
	listen := m.home
	if m.gate != nil || listen == "" {
		free, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		listen = free.Addr().String()
		if err := free.Close(); err != nil {
			return err
		}
	}
	if m.gate == nil {
		m.home = listen
	}
	cmd, err := f.serveCommandOf(i, listen)
	if err != nil {
		return err
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	m.mu.Lock()
	m.listen = listen // others may need this node's vote before it is ready
	m.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return err
	}
	m.process, m.stdin, m.lines = cmd, in, make(chan string)
	go func(to chan<- string) {
		defer close(to)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			to <- lines.Text()
		}
	}(m.lines)
	return nil
}

// serveCommandOf returns the command that runs node i, listening for other nodes at listen.
func (f *localCluster) serveCommandOf(i int, listen string) (*exec.Cmd, error) {
	m := f.members[i-1]
	program := m.program
	if program == "" {
		var err error
		if program, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	sql := "127.0.0.1:0"
	if f.keepPorts && m.clients != "" {
		sql = m.clients
	}
	cmd := exec.Command(program, "serve", "--data", filepath.Join(f.dir, fmt.Sprint("node", i)), "--listen", listen, "--advertise", m.home,
		"--join", f.members[0].home, "--sql", sql, "--http", "127.0.0.1:0", "--new", "--found-after", "1ms", "--drain", "10s")
	cmd.Args = append(append(cmd.Args, f.sizes...), f.flags...)
	if f.faulty {
		cmd.Args = append(cmd.Args, "--"+testFaultsFlag)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: f.apart}
	for _, kv := range os.Environ() {
		if !strings.HasPrefix(kv, "PHANTOM") { // which are for this process
			cmd.Env = append(cmd.Env, kv)
		}
	}
	cmd.Env = append(cmd.Env, f.env...)
	cmd.Stderr = &m.log
	return cmd, nil
}

// await waits until a process serves, and reports false if it does not come to that.
func (f *localCluster) await(i int) bool {
	m, told := f.members[i-1], map[string]string{}
	for line := range m.lines {
		name, value, ok := strings.Cut(line, " ")
		if !ok {
			value = "yes"
		}
		if told[name] = value; name == "ready" {
			break
		}
	}
	if told["ready"] != "yes" {
		f.kill(i)
		if m.gate == nil {
			m.home = ""
		}
		return false
	}
	m.mu.Lock()
	m.sql, m.http, m.clients = told["sql"], told["http"], told["sql"]
	m.mu.Unlock()
	return true
}

// reap waits for a process that was told to end.
func (m *member) reap() error {
	m.mu.Lock()
	m.sql, m.http = "", ""
	m.mu.Unlock()
	for range m.lines { // until the process ends
	}
	err := m.process.Wait()
	m.process = nil
	_ = m.stdin.Close()
	return err
}

// kill ends a node as a power failure would, but for what the system still writes.
func (f *localCluster) kill(i int) {
	m := f.members[i-1]
	_ = m.process.Process.Kill()
	_ = m.reap() // that it was killed
}

// leave asks a node to stop, which it does in good order.
func (f *localCluster) leave(i int) error {
	m := f.members[i-1]
	return errors.Join(m.process.Process.Signal(syscall.SIGTERM), m.reap())
}

// inject has a faulty node fail, in a way that package nodefault describes. It returns how often the node has met its former faults.
func (f *localCluster) inject(i int, fault string) (affected int, err error) {
	m := f.members[i-1]
	if _, err := fmt.Fprintln(m.stdin, fault); err != nil {
		return 0, fmt.Errorf("node %d: %w", i, err)
	}
	answer, ok := <-m.lines
	if !ok {
		return 0, fmt.Errorf("node %d has ended", i)
	}
	if _, err := fmt.Sscanf(answer, "affected %d", &affected); err != nil {
		return 0, fmt.Errorf("node %d: %s: %s", i, fault, answer)
	}
	return affected, nil
}

// hasEnded reports whether a process that was not told to has ended.
func (m *member) hasEnded() bool {
	select {
	case _, ok := <-m.lines:
		return !ok
	default:
		return false
	}
}

// pause suspends or resumes a node.
func (f *localCluster) pause(i int, still bool) error {
	s := syscall.SIGCONT
	if still {
		s = syscall.SIGSTOP
	}
	return f.members[i-1].process.Process.Signal(s)
}

// settled waits until all shards have their copies, and these lack nothing: another node may stop then.
func (f *localCluster) settled(ctx context.Context) error {
	for {
		s, err := f.status(ctx)
		missing := err != nil || s.Cluster == nil || s.Verdict.State != "kept" || len(s.Cluster.Moves) > 0
		if !missing {
			for _, shard := range s.Cluster.Shards {
				missing = missing || len(shard.Members) < min(3, len(f.members)) || shard.Lag > 0
			}
		}
		if !missing {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the nodes do not settle: %s %s: %w", s.Verdict.Sentence, s.Verdict.Detail, errors.Join(err, ctx.Err()))
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// web returns where the first node that serves answers HTTP.
func (f *localCluster) web() (address string, err error) {
	for _, m := range f.members {
		m.mu.Lock()
		address = m.http
		m.mu.Unlock()
		if address != "" {
			return address, nil
		}
	}
	return "", errors.New("no node serves")
}

// status asks a node what its page shows.
func (f *localCluster) status(ctx context.Context) (s status, err error) {
	at, err := f.web()
	if err != nil {
		return s, err
	}
	code, text, err := readPage(ctx, at, "/status.json")
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("%s: %s", at, text)
	}
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(text, &s)
}

// readPage reads a page of a node.
func readPage(ctx context.Context, address, path string) (code int, text []byte, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return 0, nil, err
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = a.Body.Close() }() // it was read
	text, err = io.ReadAll(a.Body)
	return a.StatusCode, text, err
}

// healthy waits until each node that runs has caught up, and all shards have their copies. Clients may be at work meanwhile.
func (f *localCluster) healthy(ctx context.Context) error {
	for {
		s, err := f.status(ctx)
		if err == nil && s.Verdict.State != "kept" {
			err = errors.New(s.Verdict.Sentence + " " + s.Verdict.Detail)
		}
		for _, m := range f.members {
			m.mu.Lock()
			at := m.http
			m.mu.Unlock()
			if err != nil || at == "" {
				continue
			}
			var code int
			var text []byte
			if code, text, err = readPage(ctx, at, "/readyz"); err == nil && code != http.StatusOK {
				err = errors.New(string(text))
			}
		}
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the nodes do not recover: %w", err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// address is where clients find a node, if that is up.
func (f *localCluster) address(i int) (string, error) {
	m := f.members[i-1]
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sql == "" {
		return "", fmt.Errorf("node %d is down", i)
	}
	return clientAddress(m.sql), nil
}

func clientAddress(sql string) string { return "postgres://test@" + sql + "/?sslmode=disable" }

// isolate cuts a node off from the others, or takes that back.
func (f *localCluster) isolate(i int, cut bool) {
	for j := range f.members {
		if other := j + 1; other != i {
			f.part(i, other, cut)
		}
	}
}

// part has two nodes not hear each other, while others hear both, or takes that back.
func (f *localCluster) part(i, j int, cut bool) {
	f.links.set(uint64(i), uint64(j), cut)
	f.links.set(uint64(j), uint64(i), cut)
}
