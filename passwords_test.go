package phantomdb_test

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

func noUser(string) (pgwire.Secret, bool) { return pgwire.Secret{}, false }

// A cancelOn is a log that ends a context at the first line with a text.
type cancelOn struct {
	text   string
	cancel context.CancelFunc
}

func (c cancelOn) Write(line []byte) (int, error) {
	if strings.Contains(string(line), c.text) {
		c.cancel()
	}
	return len(line), nil
}

func TestNodeThatRunsAloneAdmitsNoOther(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o755)) //nolint:gosec // as after mkdir
	alone := start(t, phantomdb.Options{Dir: dir, Alone: true})
	_, err := pgwire.New(alone.Engine(), pgwire.Options{Password: noUser})
	require.NoError(t, err)
	if info, err := os.Stat(dir); runtime.GOOS != "windows" {
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o750), info.Mode().Perm())
	}

	ctx, cancel := context.WithCancel(within(t, time.Minute))
	defer cancel()
	log := slog.New(slog.NewTextHandler(cancelOn{"admits no other node", cancel}, nil))
	_, err = phantomdb.Start(ctx, phantomdb.Options{Dir: t.TempDir(), Join: []string{alone.Cluster().Address()}, MemoryBytes: 256 << 20, Logger: log})
	require.ErrorIs(t, err, context.Canceled)
	state, err := alone.Cluster().Latest(within(t, time.Minute))
	require.NoError(t, err)
	require.Len(t, state.Nodes(), 1)
}

func TestPasswordsNeedGuardedPeers(t *testing.T) {
	t.Parallel()
	first := start(t, phantomdb.Options{Dir: t.TempDir()})
	_, err := pgwire.New(first.Engine(), pgwire.Options{Password: noUser})
	require.ErrorContains(t, err, "any process can join")
	server, err := pgwire.New(first.Engine(), pgwire.Options{})
	require.NoError(t, err)
	require.ErrorContains(t, server.SetAccess(nil, noUser, pgwire.Secret{}), "any process can join")

	dir := t.TempDir()
	require.NoError(t, start(t, phantomdb.Options{Dir: dir, Join: []string{first.Cluster().Address()}}).Close())
	_, err = phantomdb.Start(within(t, time.Minute), phantomdb.Options{Dir: dir, Alone: true, MemoryBytes: 256 << 20})
	require.ErrorContains(t, err, "is one of 2 nodes, which need certificates")
}
