package testbed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"

	"github.com/phantomdb/phantomdb/harness/internal/sqlload/versus"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// Servers are the servers that phantom versus starts for a comparison.
var Servers = versus.Servers{PhantomDB: Start, PostgreSQL: startLocalPostgres}

// flushingSyncMethods has a wal_sync_method for each system on which PostgreSQL's default does not flush the drive's cache.
var flushingSyncMethods = map[string]string{"darwin": "fsync_writethrough", "windows": "fsync"}

func startLocalPostgres(ctx context.Context, cacheBytes int64) (address string, stop func(), err error) {
	s, err := StartPostgres(ctx, fmt.Sprintf("shared_buffers=%dkB", cacheBytes>>10))
	if err != nil {
		return "", nil, err
	}
	return s.Address(), func() { _ = s.Close() }, nil
}

// StartPostgres starts a PostgreSQL that syncs each commit, unless settings say otherwise. Its data is under PHANTOM_DIR, on the disk of
// the other servers. If the server's account cannot enter that directory, it prints a warning and uses the temporary directory.
func StartPostgres(ctx context.Context, settings ...string) (*postgres.Server, error) {
	settings = append([]string{"fsync=on"}, settings...)
	if method, ok := flushingSyncMethods[runtime.GOOS]; ok {
		settings = append(settings, "wal_sync_method="+method)
	}
	s, err := postgres.StartIn(ctx, os.Getenv("PHANTOM_DIR"), settings...)
	if errors.Is(err, postgres.ErrUnreachable) {
		fmt.Fprintf(os.Stderr, "%v: its data goes to %s, which may be on another disk; choose a PHANTOM_DIR that all users may enter\n", err, os.TempDir())
		return postgres.Start(ctx, settings...)
	}
	return s, err
}
