//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/backup"
)

// addresses are those at which clients find the nodes of a cluster.
func (f *testCluster) addresses() string {
	var list []string
	for _, m := range f.Nodes {
		list = append(list, m.SQLHostPort())
	}
	return "postgres://test@" + strings.Join(list, ",") + "/?sslmode=disable"
}

// A node dies in the middle of a backup, and another one in the middle of its restore, while clients transfer
// money: the sum is right, and the commands continue.
func TestBackupAndRestoreOutliveNodes(t *testing.T) {
	slowtest.Mark(t)
	if testing.Short() {
		t.Skip("this test starts processes and kills them")
	}
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	f, dir := launch(t, 3), t.TempDir()
	c := newFaultClients(f)
	f.query(1, "create table filler (id int primary key, text text) shard by range")
	for i := range 6 {
		f.query(1, fmt.Sprintf("insert into filler select g + %d, repeat(md5(g::text), 32) from generate_series(1, 1000) g", i*1000))
	}
	require.NoError(t, f.AwaitReplicated(t.Context())) // so that one node can go
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	for i := range 3 {
		work.Go(func() { c.work(ctx, i, rand.New(rand.NewPCG(seed, uint64(i)))) })
	}
	n, err := admin.OpenBackupNode(f.addresses())
	require.NoError(t, err)
	defer n.Close(t.Context())
	var once, again sync.Once
	_, err = backup.Create(t.Context(), n, dir, backup.CreateOptions{Progress: func(backup.Progress) { once.Do(func() { f.Kill(2) }) }})
	stop()
	work.Wait()
	require.NoError(t, err)
	f.Kill(1)
	f.Kill(3)

	to := launch(t, 3)
	require.NoError(t, to.AwaitReplicated(t.Context()))
	into, err := admin.OpenBackupNode(to.addresses())
	require.NoError(t, err)
	defer into.Close(t.Context())
	from, err := backup.Open(dir)
	require.NoError(t, err)
	_, err = backup.Restore(t.Context(), into, from, backup.RestoreOptions{Verify: true, Progress: func(backup.Progress) { again.Do(func() { to.Kill(3) }) }})
	require.NoError(t, err)
	require.Equal(t, fmt.Sprint(accounts*deposit), string(to.query(1, "select sum(balance) from accounts")[0][0]))
	require.Equal(t, "6000", string(to.query(2, "select count(*) from filler")[0][0]))
}

// Folders that were copied while all nodes were stopped start at other addresses.
func TestMovedFolders(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("this test starts processes")
	}
	f := launchIn(t, t.TempDir(), false, 3)
	f.query(1, "create table t (id int primary key); insert into t values (1), (2)")
	for i := range 3 {
		f.Kill(i + 1)
	}
	to := launchIn(t, t.TempDir(), false, 0)
	require.NoError(t, os.CopyFS(to.Dir, os.DirFS(f.Dir)))
	for i := range 3 { // none is ready alone
		to.Nodes = append(to.Nodes, new(testbed.Node))
		to.begin(i + 1)
	}
	for i := range 3 {
		require.True(t, to.AwaitServing(i+1))
	}
	require.Equal(t, "2", string(to.query(3, "select count(*) from t")[0][0]))
}

// A node that has lost its folder comes back with an empty one in seconds, with the id that it had, and the old folder is refused by
// name when it comes back. One whose files are damaged does so after phantom repair.
func TestLostFolder(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("this test starts processes")
	}
	f := launchIn(t, t.TempDir(), false, 3)
	f.query(1, "create table t (id int primary key); insert into t values (1), (2)")
	whole := func(but int) { // with any other node stopped the third has what is needed
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, f.AwaitReplicated(ctx))
		f.Kill(but)
		require.Equal(t, "2", string(f.query(3, "select count(*) from t")[0][0]))
		f.Start(but)
	}
	home, old := filepath.Join(f.Dir, "node3"), filepath.Join(f.Dir, "old")
	f.Kill(3)
	require.NoError(t, os.Rename(home, old))
	f.Start(3)
	whole(1)

	f.Kill(3)
	_, errs, status := phantom(t, clitest.NoGo, "repair", "--data", home)
	require.Zero(t, status, errs)
	f.Start(3)
	whole(2)

	f.Kill(3)
	require.NoError(t, os.Rename(home, filepath.Join(f.Dir, "new")))
	require.NoError(t, os.Rename(old, home))
	f.begin(3)
	require.Error(t, f.Nodes[2].Reap())
	require.Contains(t, f.Nodes[2].Log.String(), "is a stale copy")
}

// A node that has lost its folder is known by its certificate, at another address too, and comes back as the node that it was.
func TestLostFolderWithCertificate(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("this test starts processes")
	}
	certs := filepath.Join(t.TempDir(), "certs")
	for _, args := range []string{"authority", "node 1 127.0.0.1", "node 2 127.0.0.1", "node 3 127.0.0.1"} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"cert", "--certs", certs}, strings.Fields(args)...)...)
		require.Zero(t, status, errs)
	}
	f := launchIn(t, t.TempDir(), false, 0)
	for i := range 3 {
		f.Flags = []string{"--certs", filepath.Join(certs, fmt.Sprint("node", i+1))} // also of the third when it starts again
		f.Add()
	}
	f.query(1, "create table t (id int primary key); insert into t values (1), (2)")
	require.NoError(t, f.AwaitReplicated(t.Context()))
	f.Kill(3)
	require.NoError(t, os.RemoveAll(filepath.Join(f.Dir, "node3")))
	f.Nodes[2].Advertised = ""
	f.Start(3)
	time.Sleep(serve.StatusTimeout) // for which nodes give the same answer about the cluster
	require.Contains(t, f.Nodes[2].Log.String(), "rejoining with an empty data directory")
	require.NoError(t, f.AwaitReplicated(t.Context()))
	f.Kill(2)
	require.Equal(t, "2", string(f.query(3, "select count(*) from t")[0][0]))
}

// A backup and a restore that were interrupted are completed by the same command, given again.
func TestInterruptedCommandsResume(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	from, to, dir := launchIn(t, t.TempDir(), false, 1), launchIn(t, t.TempDir(), false, 1), t.TempDir()
	from.query(1, "create table t (id int primary key, text text); insert into t select g, repeat(md5(g::text), 32) from generate_series(1, 3000) g")
	const sum = "select count(*), min(id), max(id), sum(length(text)), min(text), max(text) from t"
	// interrupt has a command end when it has done its first range.
	interrupt := func(f *testCluster, run func(ctx context.Context, n *admin.BackupNode, progress func(backup.Progress)) error) {
		t.Helper()
		n, err := admin.OpenBackupNode(f.addresses())
		require.NoError(t, err)
		defer n.Close(t.Context())
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		require.ErrorIs(t, run(ctx, n, func(p backup.Progress) {
			if !p.Verifying {
				cancel()
			}
		}), context.Canceled)
	}
	interrupt(from, func(ctx context.Context, n *admin.BackupNode, progress func(backup.Progress)) error {
		_, err := backup.Create(ctx, n, dir, backup.CreateOptions{Workers: 1, Progress: progress})
		return err
	})
	_, errs, status := phantom(t, clitest.NoGo, "restore", dir, to.addresses())
	require.Equal(t, cli.StatusMiss, status)
	require.Contains(t, errs, "no complete backup found")
	_, errs, status = phantom(t, clitest.NoGo, "backup", from.addresses(), dir)
	require.Zero(t, status, errs)

	interrupt(to, func(ctx context.Context, n *admin.BackupNode, progress func(backup.Progress)) error {
		f, err := backup.Open(dir)
		require.NoError(t, err)
		_, err = backup.Restore(ctx, n, f, backup.RestoreOptions{Workers: 1, Progress: progress})
		return err
	})
	_, errs, status = phantom(t, clitest.NoGo, "restore", dir, to.addresses(), "--verify")
	require.Zero(t, status, errs)
	require.Equal(t, from.query(1, sum), to.query(1, sum))
}

// A backup of a node that does not answer says why it waits, and an interrupted one what to do.
func TestBackupReportsWhyItWaits(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	var errs clitest.Buffer
	ended := make(chan int, 1)
	args := []string{"backup", l.Addr().String(), t.TempDir()}
	go func() { ended <- dispatch(ctx, &cli.Console{Out: &errs, Err: &errs}, args) }()
	require.Eventually(t, func() bool { return strings.Contains(errs.String(), "retrying") }, time.Minute, 10*time.Millisecond)
	cancel()
	require.NotZero(t, <-ended)
	require.Regexp(t, `retrying for up to .*127\.0\.0\.1`, errs.String())
	require.Contains(t, errs.String(), "interrupted: run the same command to resume")
}

// The commands back up, list, verify, restore one table, and say what is wrong.
func TestBackupCommands(t *testing.T) {
	t.Parallel()
	f, dir := launchIn(t, t.TempDir(), false, 1), t.TempDir()
	f.query(1, "create table t (id int primary key); insert into t values (1), (2)")
	at := f.addresses()
	for range 3 {
		out, errs, status := phantom(t, clitest.NoGo, "backup", at, dir, "--keep", "2")
		require.Zero(t, status, errs)
		require.Contains(t, out, " stored")
	}
	out, errs, status := phantom(t, clitest.NoGo, "backup", "--list", dir)
	require.Zero(t, status, errs)
	require.Equal(t, 3, strings.Count(out, "\n"), out)
	out, errs, status = phantom(t, clitest.NoGo, "backup", "--verify", dir)
	require.Zero(t, status, errs)
	require.Contains(t, out, "is intact")
	_, errs, status = phantom(t, clitest.NoGo, "restore", dir, at)
	require.Equal(t, cli.StatusMiss, status)
	require.Contains(t, errs, "empty cluster")
	_, errs, status = phantom(t, clitest.NoGo, "restore", dir, at, "--table", "missing")
	require.Equal(t, cli.StatusMiss, status)
	require.Contains(t, errs, `no table "missing" in database "phantom"`)
	named := strings.Replace(at, "/?", "/phantom?", 1)
	_, errs, status = phantom(t, clitest.NoGo, "restore", dir, named, "--table", "t", "--as", "u", "--verify")
	require.Zero(t, status, errs)
	require.Equal(t, "2", string(f.query(1, "select count(*) from u")[0][0]))
	_, _, status = phantom(t, clitest.NoGo, "restore", dir)
	require.Equal(t, cli.StatusBadInput, status)
}

// Nodes restart at each other's addresses, as after a reboot with DHCP.
func TestSwappedAddresses(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	f := launchIn(t, t.TempDir(), false, 3)
	f.query(1, "create table t (id int primary key); insert into t values (1), (2)")
	for i := range 3 {
		f.Kill(i + 1)
	}
	for _, move := range [][2]int{{1, 0}, {2, 1}, {3, 2}, {0, 3}} {
		require.NoError(t, os.Rename(filepath.Join(f.Dir, fmt.Sprint("node", move[0])), filepath.Join(f.Dir, fmt.Sprint("node", move[1]))))
	}
	for i := range 3 { // none is ready alone
		f.begin(i + 1)
	}
	for i := range 3 {
		require.True(t, f.AwaitServing(i+1))
		require.Equal(t, "2", string(f.query(i+1, "select count(*) from t")[0][0]))
	}
}
