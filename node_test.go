package phantomdb_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
)

func within(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// start starts a node, which is closed with the test at the latest.
func start(t testing.TB, o phantomdb.Options) *phantomdb.Node {
	t.Helper()
	o.Buckets, o.ClockBound, o.MemoryBytes = 2, 30*time.Millisecond, 256<<20
	n, err := phantomdb.Start(within(t, time.Minute), o)
	require.NoError(t, err)
	t.Cleanup(func() { _ = n.Close() })
	return n
}

// queryValue returns the single value of a query's result.
func queryValue(t testing.TB, db *sql.DB, query string) (v string) {
	t.Helper()
	require.NoError(t, db.QueryRowContext(within(t, time.Minute), query).Scan(&v))
	return v
}

func run(t testing.TB, db *sql.DB, statement string) {
	t.Helper()
	_, err := db.ExecContext(within(t, time.Minute), statement)
	require.NoError(t, err)
}

// Three nodes with real disks and sockets form one database, and restart.
func TestNodes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	folder := func(name string) string { return filepath.Join(dir, name) }
	first := start(t, phantomdb.Options{Dir: folder("1")})
	join := []string{first.Cluster().Address()}
	second := start(t, phantomdb.Options{Dir: folder("2"), Join: join})
	third := start(t, phantomdb.Options{Dir: folder("3"), Join: join})
	require.Equal(t, first.Cluster().Cluster(), third.Cluster().Cluster())

	db, db3 := first.Engine().DB(), third.Engine().DB()
	t.Cleanup(func() { _, _ = db.Close(), db3.Close() })
	run(t, db, "create table t (k int primary key, v text)")
	run(t, db, "insert into t values (1, 'a'), (2, 'b'), (3, 'c')")
	// Only strict transactions see at once what was committed at another node.
	require.Eventually(t, func() bool { return queryValue(t, db3, "select count(*) from t") == "3" }, time.Minute, time.Millisecond)

	// The remaining nodes know their new leaders at once, without an election timeout.
	gone := first.Cluster().ID()
	require.NoError(t, first.Drain(within(t, time.Minute)))
	for _, n := range []*phantomdb.Node{second, third} {
		host := n.Cluster().Host()
		for _, g := range host.Groups() {
			require.NotEqual(t, gone, host.Leader(g).Node, "group %d at node %d", g, n.Cluster().ID())
		}
	}
	run(t, db3, "insert into t values (4, 'd')")
	first = start(t, phantomdb.Options{Dir: folder("1")})
	require.Equal(t, gone, first.Cluster().ID())
	back := first.Engine().DB()
	t.Cleanup(func() { _ = back.Close() })
	require.Eventually(t, func() bool { return queryValue(t, back, "select count(*) from t") == "4" }, time.Minute, time.Millisecond)

	// Where all leave at once they do not wait for each other.
	var work sync.WaitGroup
	ctx, errs := within(t, time.Minute), make([]error, 3)
	for i, n := range []*phantomdb.Node{first, second, third} {
		work.Go(func() { errs[i] = n.Drain(ctx) })
	}
	work.Wait()
	require.Equal(t, make([]error, 3), errs)
	require.NoError(t, ctx.Err())
}

// A node stores its data through the file system in its options.
func TestFileSystemOfANode(t *testing.T) {
	t.Parallel()
	d := newDisk()
	db := start(t, phantomdb.Options{Dir: t.TempDir(), FS: d}).Engine().DB()
	t.Cleanup(func() { _ = db.Close() })
	run(t, db, "create table t (k int primary key)")
	before := d.syncs.Load()
	run(t, db, "insert into t values (1)")
	require.Greater(t, d.syncs.Load(), before)
}

// Temporary files of statements go to that file system too.
func TestTemporaryFilesOfANode(t *testing.T) {
	t.Parallel()
	o := phantomdb.Options{Dir: filepath.Join(t.TempDir(), "absent"), FS: vfs.NewMem()}
	db := start(t, o).Engine().DB()
	t.Cleanup(func() { _ = db.Close() })
	run(t, db, "select count(*) from (select repeat('x', 10000) || i from generate_series(1, 2500) i order by 1 offset 1) s")
}

// A powerLossFS loses power when the first directory is created inside dir. Of the changes that were not synced, only that one
// survives.
type powerLossFS struct {
	*vfs.MemFS
	dir       string
	surviving *vfs.MemFS
}

var errPowerLoss = errors.New("loss of power")

func (fs *powerLossFS) MkdirAll(dir string, perm os.FileMode) error {
	if dir == fs.dir {
		return fs.MemFS.MkdirAll(dir, perm)
	}
	fs.surviving = fs.CrashClone(vfs.CrashCloneCfg{})
	return errors.Join(errPowerLoss, fs.surviving.MkdirAll(dir, perm))
}

// After a loss of power during its first start, a node does not mistake its folder for that of another program.
func TestPowerLossDuringFirstStart(t *testing.T) {
	t.Parallel()
	dir, err := filepath.Abs("/data")
	require.NoError(t, err)
	fs := &powerLossFS{MemFS: vfs.NewCrashableMem(), dir: dir}
	_, err = phantomdb.Start(within(t, time.Minute), phantomdb.Options{Dir: fs.dir, FS: fs})
	require.ErrorIs(t, err, errPowerLoss)
	start(t, phantomdb.Options{Dir: fs.dir, FS: fs.surviving})
}

// unused returns an address without a listener. Its port is below the range of ephemeral ports, so no
// other program gets it by chance, and below those that the tests of phantom choose.
func unused(t testing.TB) string {
	t.Helper()
	for {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10_000+rand.IntN(10_000)))
		if err == nil {
			require.NoError(t, l.Close())
			return l.Addr().String()
		}
	}
}

// A joinLog is the log of a node that cannot join its cluster.
type joinLog struct {
	bytes.Buffer
	cancel context.CancelFunc
}

// untilJoinFails returns a log, and a context that ends when the log says that the node has tried all join addresses.
func untilJoinFails(t *testing.T) (context.Context, *joinLog) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx, &joinLog{cancel: cancel}
}

func (l *joinLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("cannot join the cluster yet")) {
		l.cancel()
	}
	return l.Buffer.Write(line)
}

func (l *joinLog) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// TestFirstNodeOfJoinListCreatesCluster starts nodes with the same list: only the first one in it creates a
// cluster.
func TestFirstNodeOfJoinListCreatesCluster(t *testing.T) {
	t.Parallel()
	self := unused(t)
	first := start(t, phantomdb.Options{Dir: filepath.Join(t.TempDir(), "1"), Listen: self, Join: []string{self, "127.0.0.1:1"}, New: true, FoundAfter: time.Millisecond})
	second := start(t, phantomdb.Options{Dir: filepath.Join(t.TempDir(), "2"), Join: []string{self, "127.0.0.1:1"}})
	require.Equal(t, first.Cluster().Cluster(), second.Cluster().Cluster())
	require.NoError(t, first.Close())
	// A node that has lost its data joins the existing cluster, and does not create another one.
	listed := []string{self, second.Cluster().Address()}
	ctx, log := untilJoinFails(t)
	_, err := phantomdb.Start(ctx, phantomdb.Options{
		Dir: filepath.Join(t.TempDir(), "3"), Listen: self, Join: listed, New: true, FoundAfter: time.Minute, Logger: log.logger(),
	})
	require.ErrorContains(t, err, "cannot join the cluster at any join address")
}

// TestEmptyFolderMakesNoSecondCluster starts a node that cannot reach any other. That alone does not
// make it the first one.
func TestEmptyFolderMakesNoSecondCluster(t *testing.T) {
	t.Parallel()
	self := unused(t)
	ctx, log := untilJoinFails(t)
	o := phantomdb.Options{
		Dir: filepath.Join(t.TempDir(), "1"), Listen: self, Join: []string{self, "127.0.0.1:1"}, FoundAfter: time.Millisecond,
		Logger: log.logger(),
	}
	_, err := phantomdb.Start(ctx, o)
	require.ErrorContains(t, err, "cannot join the cluster at any join address")
	require.Contains(t, log.String(), "joining a cluster")
	require.Contains(t, log.String(), "cannot join the cluster yet")
	o.Join = o.Join[:1]
	_, err = phantomdb.Start(t.Context(), o)
	require.ErrorContains(t, err, "set New (--new)")
	// An interrupted query returns no result.
	o.New, o.FoundAfter, o.Join = true, time.Minute, []string{self, "127.0.0.1:1"}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	_, err = phantomdb.Start(stopped, o)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, "looking for an existing cluster")
}

// A node accepts statements right after its start, before it knows its cluster.
func TestFirstStatementComesAtOnce(t *testing.T) {
	t.Parallel()
	for range 3 {
		db := start(t, phantomdb.Options{Dir: t.TempDir()}).Engine().DB()
		run(t, db, "create table t (k int primary key)")
		require.NoError(t, db.Close())
	}
}
