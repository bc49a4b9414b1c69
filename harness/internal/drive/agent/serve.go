package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/disk"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
)

// A server is the state of an agent.
type server struct {
	dir      string
	links    *linkRelay
	sessions sync.WaitGroup

	mu        sync.Mutex
	processes map[int]*child        // by process ID, until the controller has waited for them; guarded by mu
	used      map[int]time.Duration // CPU time by process ID, also of those that have ended; guarded by mu
	isEnding  bool                  // guarded by mu
}

// Serve answers the calls of a controller until in ends, the controller falls silent, or ctx ends. Then it kills its processes, and removes
// its directory.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	ignoreBrokenPipes() // a write to a controller that is gone must not end the process before it has cleaned up
	s, err := newServer()
	if err != nil {
		return err
	}
	return s.serve(ctx, in, out)
}

func newServer() (*server, error) {
	dir, err := makeDir()
	if err != nil {
		return nil, err
	}
	return &server{dir: dir, links: newLinkRelay(), processes: map[int]*child{}, used: map[int]time.Duration{}}, nil
}

func (s *server) serve(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, endCalls := context.WithCancel(ctx)
	conn := newStdioConn(in, out)
	calls := &http.Server{Handler: s.routes(), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), MaxHeaderBytes: 16 << 20} //nolint:gosec // its only client is the controller
	calls.BaseContext = func(net.Listener) context.Context { return ctx }
	calls.Protocols, calls.HTTP2 = protocol()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = calls.Serve(&stdioListener{stdioConn: conn}) // it only says that the connection has ended
	endCalls()
	s.killAll()
	s.sessions.Wait()
	s.links.close()
	return os.RemoveAll(s.dir)
}

// makeDir creates the agent's directory. By default it avoids a temporary directory in memory, where a sync costs nothing.
func makeDir() (string, error) {
	const pattern = "phantom-agent"
	parent := os.Getenv("PHANTOM_DIR")
	if parent == "" && disk.FileSystem(os.TempDir()) == "tmpfs" {
		if dir, err := os.MkdirTemp("/var/tmp", pattern); err == nil {
			return dir, nil
		}
	}
	dir, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return "", err
	}
	return filepath.Abs(dir)
}

func (s *server) routes() *http.ServeMux {
	mux := http.NewServeMux()
	openSession.serve(mux, s.serveSession)
	readFacts.serve(mux, s.facts)
	readClock.serve(mux, func(context.Context, none) (time.Time, error) { return time.Now(), nil })
	readUsage.serve(mux, s.usage)
	writeFiles.serve(mux, s.writeFiles)
	startProcess.serve(mux, s.start)
	signalProcess.serve(mux, s.signal)
	awaitProcess.serve(mux, s.wait)
	readCPUTime.serve(mux, func(_ context.Context, pid int) (time.Duration, error) { return machineload.ProcessTime(pid), nil })
	pinProcess.serve(mux, s.pin)
	attachStdio.serve(mux, s.attachStdio)
	attachStderr.serve(mux, s.attachStderr)
	dialFrom.serve(mux, serveDial)
	holdPorts.serve(mux, serveHoldPorts)
	findPort.serve(mux, serveFindPort)
	relayTo.serve(mux, s.links.relay)
	cutLink.serve(mux, s.links.setCut)
	takeBlocked.serve(mux, s.links.takeBlocked)
	return mux
}

var writeFiles = operation[map[string][]byte, none]("write")

// WriteFiles writes small files that only the user can read. Their names are relative to the agent's directory, with slashes.
func (h *Host) WriteFiles(ctx context.Context, files map[string][]byte) error {
	_, err := writeFiles.call(ctx, h, files)
	return err
}

func (s *server) writeFiles(_ context.Context, files map[string][]byte) (_ none, err error) {
	for name, data := range files {
		if !filepath.IsLocal(name) {
			return none{}, fmt.Errorf("%s is outside of the agent's directory", name)
		}
		path := filepath.Join(s.dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600))
	}
	return none{}, err
}
