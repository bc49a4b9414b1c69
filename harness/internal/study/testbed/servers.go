package testbed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/study/versus"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// Servers are the servers that phantom versus starts for a comparison.
var Servers = versus.Servers{PhantomDB: Start, PostgreSQL: startLocalPostgres}

// flushingSyncMethods has a wal_sync_method for each system on which PostgreSQL's default does not flush the drive's cache.
var flushingSyncMethods = map[string]string{"darwin": "fsync_writethrough", "windows": "fsync"}

func startLocalPostgres(ctx context.Context, cacheBytes int64) (address string, stop func(), err error) {
	bin, err := postgres.Find()
	if err != nil {
		return "", nil, err
	}
	s, err := StartPostgres(ctx, bin, fmt.Sprintf("shared_buffers=%dkB", cacheBytes>>10))
	if err != nil {
		return "", nil, err
	}
	return s.Address(), func() { _ = s.Close() }, nil
}

// A Postgres is a server in the directory of an agent, which removes the data even if this process is killed.
type Postgres struct {
	*postgres.Server

	host *agent.Host
}

// Dir returns a directory that is removed with the server. Other users may enter it.
func (p *Postgres) Dir() string { return p.host.Dir }

// FreeBytes returns the room on the server's disk before it started, or 0 if that is unknown.
func (p *Postgres) FreeBytes() int64 { return p.host.FreeBytes }

// Close stops the server and removes its data.
func (p *Postgres) Close() error {
	defer p.host.Close()
	return p.Server.Close()
}

// StartPostgres starts the PostgreSQL in the directory bin. It syncs each commit, unless settings say otherwise. Its data is under
// PHANTOM_DIR, on the disk of the other servers. If the server's account cannot enter that directory, it prints a warning and uses the
// temporary directory.
func StartPostgres(ctx context.Context, bin string, settings ...string) (*Postgres, error) {
	settings = append([]string{"fsync=on"}, settings...)
	if method, ok := flushingSyncMethods[runtime.GOOS]; ok {
		settings = append(settings, "wal_sync_method="+method)
	}
	start := func(dir string) (*postgres.Server, error) { return postgres.StartFrom(ctx, bin, dir, settings...) }
	s, err := startPostgresIn(ctx, "", start)
	if errors.Is(err, postgres.ErrUnreachable) {
		fmt.Fprintf(os.Stderr, "%v: its data goes to %s, which may be on another disk; choose a PHANTOM_DIR that all users may enter\n", err, os.TempDir())
		return startPostgresIn(ctx, os.TempDir(), start)
	}
	return s, err
}

// Clone starts another server beside p, with a copy of its files. p restarts meanwhile.
func (p *Postgres) Clone(ctx context.Context) (*Postgres, error) {
	return startPostgresIn(ctx, filepath.Dir(p.host.Dir), func(dir string) (*postgres.Server, error) { return p.Server.Clone(ctx, dir) })
}

func startPostgresIn(ctx context.Context, parent string, start func(dir string) (*postgres.Server, error)) (_ *Postgres, err error) {
	p := new(Postgres)
	if p.host, err = agent.Start(ctx, agent.Spec{Name: agent.Local, Parent: parent}); err != nil {
		return nil, err
	}
	if err = os.Chmod(p.host.Dir, 0o711); err == nil { //nolint:gosec // root runs the server under another account
		p.Server, err = start(p.host.Dir)
	}
	if err != nil {
		p.host.Close()
		return nil, err
	}
	return p, nil
}
