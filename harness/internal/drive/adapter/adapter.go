package adapter

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
)

// An adapter is a program that translates PostgreSQL's simple query protocol for a server of another system. It gets the server as its
// last argument, prints the address at which it listens, and exits when its standard input ends.
type adapter struct {
	process *exec.Cmd
	stdin   io.Closer
	stderr  cli.Buffer
}

// standardAdapter is the program of harness/cmd/phantom-adapter, and standardSystems are those that it knows.
const standardAdapter = "phantom-adapter"

var standardSystems = []string{"etcd", "mariadb", "redis"}

var systemForm = regexp.MustCompile(`^[a-z][a-z0-9]*$`)

// A Set has the commands of the user's adapters, by system.
type Set map[string][]string

// Add parses system=command.
func (s Set) Add(text string) (err error) {
	system, command, _ := strings.Cut(text, "=")
	if !systemForm.MatchString(system) || slices.Contains([]string{"postgres", "postgresql", "phantomdb"}, system) {
		return errors.New("expected a system that does not speak PostgreSQL's protocol and a command, such as 'tikv=./tikv-adapter'")
	}
	s[system], err = textfmt.SplitWords(command)
	return err
}

// SystemOf returns the system of a server that needs an adapter: SYSTEM, or SYSTEM://ADDRESS. It returns "" for other servers.
func (s Set) SystemOf(server string) string {
	system, _, _ := strings.Cut(server, "://")
	if s[system] == nil && !slices.Contains(standardSystems, system) {
		return ""
	}
	return system
}

// Start starts the adapter of a server, and returns it as a node. stop ends it.
func (s Set) Start(ctx context.Context, server string, cacheBytes int64) (nodes dbserver.Nodes, stop func(), err error) {
	system := s.SystemOf(server)
	command := s[system]
	if command == nil {
		program, err := findStandardAdapter()
		if err != nil {
			return nil, nil, err
		}
		command = []string{program}
	}
	a, address, err := startAdapter(ctx, append(slices.Clone(command), server), cacheBytes)
	if err == nil {
		if err = nodes.Add(address); err != nil {
			a.stop()
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the adapter of %s: %w", system, err)
	}
	return nodes, a.stop, nil
}

// findStandardAdapter returns the path of phantom-adapter. It looks beside this program, and then on the path.
func findStandardAdapter() (string, error) {
	self, _ := os.Executable()
	for _, candidate := range []string{filepath.Join(filepath.Dir(self), standardAdapter), standardAdapter} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not on the path: in a clone of PhantomDB, run go install -C harness/cmd/%[1]s", standardAdapter)
}

// startAdapter starts an adapter, and waits until it prints its address. The adapter gets cacheBytes, the cache size
// of its server, as PHANTOM_CACHE_BYTES.
func startAdapter(ctx context.Context, command []string, cacheBytes int64) (a *adapter, address string, err error) {
	a = &adapter{process: exec.Command(command[0], command[1:]...)}
	a.process.Stderr = &a.stderr
	a.process.Env = append(os.Environ(), fmt.Sprint("PHANTOM_CACHE_BYTES=", cacheBytes))
	a.process.WaitDelay = time.Second // its server may keep the output open
	if a.stdin, err = a.process.StdinPipe(); err != nil {
		return nil, "", err
	}
	stdout, err := a.process.StdoutPipe()
	if err != nil {
		return nil, "", err
	}
	if err := a.process.Start(); err != nil {
		return nil, "", err
	}
	printed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(stdout).ReadString('\n')
		printed <- strings.TrimSpace(line)
	}()
	select {
	case address = <-printed:
	case <-ctx.Done():
		a.stop()
		return nil, "", context.Cause(ctx)
	}
	if address == "" {
		a.stop()
		return nil, "", errors.New(cmp.Or(strings.TrimSpace(a.stderr.String()), "it exited without an address"))
	}
	return a, address, nil
}

// adapterExitTimeout is how long an adapter has to remove its server.
const adapterExitTimeout = 30 * time.Second

// stop closes the adapter's standard input and waits for it to exit. It kills the adapter after adapterExitTimeout.
func (a *adapter) stop() {
	_ = a.stdin.Close()
	kill := time.AfterFunc(adapterExitTimeout, func() { _ = a.process.Process.Kill() })
	defer kill.Stop()
	_ = a.process.Wait()
}
