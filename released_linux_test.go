package phantomdb_test

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/testdata/released/script"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// unpack writes the files of an archive into a directory, and syncs them.
func unpack(t *testing.T, name string, fs vfs.FS, dir string) {
	t.Helper()
	f, err := os.Open(name)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	for files := tar.NewReader(z); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		at := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			require.NoError(t, fs.MkdirAll(at, 0o750))
			require.NoError(t, folder.Sync(fs, filepath.Dir(at)))
			continue
		}
		b, err := io.ReadAll(files)
		require.NoError(t, err)
		require.NoError(t, folder.ReplaceFile(fs, filepath.Dir(at), filepath.Base(at), b))
	}
}

// A release is a line of .ci/compat/releases.txt.
type release struct {
	version string
	format  uint64
	network string // of the addresses that its nodes have stored, as .ci/compat/olddata chooses it
}

func readReleases(t *testing.T) (all []release) {
	t.Helper()
	text, err := os.ReadFile(".ci/compat/releases.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if line[0] == '#' || line[0] == '\n' {
			continue
		}
		r, commit := release{network: fmt.Sprint("127.", 74+len(all))}, ""
		_, err := fmt.Sscan(line, &r.version, &commit, &r.format)
		require.NoError(t, err, line)
		all = append(all, r)
	}
	require.NotEmpty(t, all)
	return all
}

func (r release) file(name string) string { return filepath.Join("testdata/released", r.version, name) }

// A storedCluster is a copy of the data directories that a release wrote.
type storedCluster struct {
	fs        vfs.FS
	dir       string
	addresses []string
	logger    *slog.Logger
	format    uint64 // once the nodes have started
	hasMoved  bool   // the nodes have stored other addresses
}

// unpackCluster returns the cluster of total nodes. It moves to other addresses unless subnet is total.
func (r release) unpackCluster(t *testing.T, fs vfs.FS, dir string, total, subnet int) storedCluster {
	t.Helper()
	unpack(t, r.file(fmt.Sprintf("nodes%d.tar.gz", total)), fs, dir)
	c := storedCluster{fs: fs, dir: dir, format: r.format, hasMoved: subnet != total}
	if r.format < meta.MinFormat {
		c.format = meta.Format
	}
	for i := range total {
		c.addresses = append(c.addresses, fmt.Sprintf("%s.%d.%d:7400", r.network, subnet, i+1))
	}
	return c
}

// start starts the nodes with some numbers, or all without any.
func (c storedCluster) start(t *testing.T, numbers ...int) []*phantomdb.Node {
	t.Helper()
	if numbers == nil {
		numbers = []int{1, 2, 3}[:len(c.addresses)]
	}
	nodes, errs := make([]*phantomdb.Node, len(numbers)), make([]error, len(numbers))
	var starting sync.WaitGroup
	for i, number := range numbers { // concurrently: one alone has no majority
		starting.Go(func() {
			o := phantomdb.Options{
				FS: c.fs, Dir: filepath.Join(c.dir, fmt.Sprint("node", number)), Listen: c.addresses[number-1],
				Buckets: 2, MemoryBytes: 256 << 20, ClockBound: 30 * time.Millisecond, Logger: c.logger,
			}
			if c.hasMoved {
				o.Join = c.addresses
			}
			nodes[i], errs[i] = phantomdb.Start(within(t, time.Minute), o)
			if errs[i] == nil {
				t.Cleanup(func() { _ = nodes[i].Close() })
			}
		})
	}
	starting.Wait()
	require.NoError(t, errors.Join(errs...))
	for _, n := range nodes {
		require.Equal(t, c.format, n.Cluster().Format())
	}
	return nodes
}

func (r release) runScript(t *testing.T, n *phantomdb.Node, name string) string {
	t.Helper()
	text, err := script.Run(within(t, 5*time.Minute), n.Engine(), r.file(name))
	require.NoError(t, err)
	return text
}

// asPostgreSQL corrects the keys of indexes that releases up to 0.4.0 showed with other parentheses than PostgreSQL.
var asPostgreSQL = strings.NewReplacer("((twice(id, 0)))", "(twice(id, 0))", "((folded(a)))", "(folded(a))", "((((at).city)))", "(((at).city))",
	"((label(id::numeric)))", "(label((id)::numeric))")

// requireCorrections requires right answers where the release gave wrong ones, if it has such a script.
func (r release) requireCorrections(t *testing.T, n *phantomdb.Node) {
	t.Helper()
	if _, err := os.Stat(r.file("corrected.sql")); errors.Is(err, os.ErrNotExist) {
		return
	}
	text := r.runScript(t, n, "corrected.sql")
	require.Equal(t, strings.Count(text, "\nselect "), strings.Count(text, "\n[true]"), text)
	guest, err := n.Engine().Connect(within(t, time.Minute), query.Client{User: "guest"}, nil, nil)
	require.NoError(t, err)
	defer guest.Close(within(t, time.Minute))
	require.Equal(t, "origin", guest.Setting("session_replication_role"), "the role has stored another default for itself")
}

// requireAnswers requires that the queries, and then the writes, have the results that the release has recorded.
func (r release) requireAnswers(t *testing.T, n *phantomdb.Node) {
	t.Helper()
	r.requireCorrections(t, n)
	recorded, err := os.ReadFile(r.file("answers.txt"))
	require.NoError(t, err)
	require.Equal(t, asPostgreSQL.Replace(string(recorded)), r.runScript(t, n, "queries.sql")+r.runScript(t, n, "writes.sql"))
}

// Data directories and backups that a release wrote give the answers of that release, also to writes. A saga that the
// release has left half-way is finished. Data that needs no migration is used before and after the format is raised.
func TestDataOfReleases(t *testing.T) {
	t.Parallel()
	for _, r := range readReleases(t) {
		for _, total := range []int{1, 3} {
			t.Run(fmt.Sprintf("release=%s/nodes=%d", r.version, total), func(t *testing.T) {
				t.Parallel()
				// In sequence: a node refuses to start while another copy of it runs at its stored address.
				t.Run("open", func(t *testing.T) { r.testOpen(t, total) })
				if r.format < meta.MinFormat {
					t.Run("crash", func(t *testing.T) { r.testCrashDuringMigration(t, total) })
				}
				if r.format < meta.MinFormat && total == 3 {
					t.Run("lost node", r.testMigrationWithLostNode)
				}
			})
		}
		if r.version == "0.1.0" { // it has no backups
			continue
		}
		t.Run(fmt.Sprintf("release=%s/backup", r.version), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			unpack(t, r.file("backup.tar.gz"), vfs.Default, dir)
			from, err := backup.Open(dir)
			require.NoError(t, err)
			defer from.Close()
			n := start(t, phantomdb.Options{Dir: t.TempDir()})
			manifest, err := backup.Restore(within(t, time.Minute), n.Engine(), from, backup.RestoreOptions{Verify: true})
			require.NoError(t, err)
			require.Equal(t, r.format, manifest.ClusterFormat)
			finishSaga(t, n)
			r.requireAnswers(t, n)
		})
	}
}

func (r release) testOpen(t *testing.T, total int) {
	n := r.unpackCluster(t, vfs.Default, t.TempDir(), total, total).start(t)[total-1]
	finishSaga(t, n)
	if n.Cluster().Format() < meta.Format {
		r.raiseFormat(t, n)
	}
	r.requireAnswers(t, n)
	requireReplicatedSizes(t, n)
}

// testMigrationWithLostNode migrates the cluster at new addresses, and without node 1. That node comes back when it is needed for the majority.
func (r release) testMigrationWithLostNode(t *testing.T) {
	c := r.unpackCluster(t, vfs.NewMem(), "/", 3, 4)
	nodes := c.start(t, 2, 3)
	finishSaga(t, nodes[0])
	require.NoError(t, nodes[0].Close())
	r.requireAnswers(t, c.start(t, 1)[0])
}

// testCrashDuringMigration lets the power fail on all nodes after each step of the migration that changes a file. Each crash interrupts the
// start after the one before. TestMigrationSurvivesCrashes in package cluster has a crash before each write.
func (r release) testCrashDuringMigration(t *testing.T, total int) {
	disk := vfs.NewCrashableMem()
	c := r.unpackCluster(t, disk, "/", total, total)
	for _, message := range []string{"cluster: migrated the data directory", "cluster: migrated the cluster"} {
		crash := &crashAtMessage{message: message, disk: disk}
		c.fs, c.logger = disk, slog.New(crash)
		for _, n := range c.start(t) {
			require.NoError(t, n.Close())
		}
		require.NotNil(t, crash.survived, message)
		disk = crash.survived
	}
	c.fs, c.logger = disk, nil
	n := c.start(t)[total-1]
	finishSaga(t, n)
	r.requireAnswers(t, n)
}

// A crashAtMessage is a slog.Handler that keeps what a disk has synced when a message is first logged.
type crashAtMessage struct {
	message  string
	disk     *vfs.MemFS
	once     sync.Once
	survived *vfs.MemFS
}

func (*crashAtMessage) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (c *crashAtMessage) WithAttrs([]slog.Attr) slog.Handler         { return c }
func (c *crashAtMessage) WithGroup(string) slog.Handler              { return c }

func (c *crashAtMessage) Handle(_ context.Context, r slog.Record) error {
	if r.Message == c.message {
		c.once.Do(func() { c.survived = c.disk.CrashClone(vfs.CrashCloneCfg{}) })
	}
	return nil
}

// requireReplicatedSizes requires that the size of each shard becomes replicated state, which it is not before format 6.
func requireReplicatedSizes(t *testing.T, n *phantomdb.Node) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		state, _ := n.Cluster().View()
		for _, shard := range state.In(meta.Span{}) {
			if r, err := n.Cluster().Replica(shard.ID); err == nil {
				assert.True(c, r.Store().(*mvcc.Store).IsSizeReplicated(), "shard %d", shard.ID)
			}
		}
	}, time.Minute, 10*time.Millisecond)
}

// raiseFormat raises the format, and requires that this changes neither the release's data nor a table that this version
// wrote before.
func (r release) raiseFormat(t *testing.T, n *phantomdb.Node) {
	t.Helper()
	db := n.Engine().DB()
	defer db.Close()
	run(t, db, "create table later (id int primary key, v text)")
	run(t, db, "insert into later select id, t from kinds where id < 100")
	before := r.runScript(t, n, "queries.sql")
	r.requireCorrections(t, n)
	require.EventuallyWithT(t, func(c *assert.CollectT) { // nodes that have just started may still be suspect
		require.NoError(c, n.Cluster().Raise(within(t, time.Minute), meta.Format))
	}, time.Minute, 10*time.Millisecond)
	require.Equal(t, before, r.runScript(t, n, "queries.sql"))
	require.Equal(t, queryValue(t, db, "select count(*) from kinds where id < 100"), queryValue(t, db, "select count(*) from later"))
	run(t, db, "drop table later")
	run(t, db, "create table raised (id int primary key)")
	run(t, db, "insert into raised values (1)")
	run(t, db, "drop table raised")
}

// finishSaga resumes the saga whose first step the release has run.
func finishSaga(t *testing.T, n *phantomdb.Node) {
	t.Helper()
	client, err := txn.NewClient(n.Cluster(), n.Participant(), txn.ClientOptions{})
	require.NoError(t, err)
	step := saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
		return []byte("done by this version"), c.Tx.Put("\x01zsaga/"+c.Step, c.Input)
	})
	order := &saga.Definition{Name: "order", Version: 1, Steps: []saga.Step{
		{Name: "take", Do: step, Undo: step},
		{Name: "send", After: []string{"take"}, NoUndo: true, Do: step},
	}}
	o, err := saga.Open(within(t, time.Minute), client, saga.Options{Name: "new", Homes: []string{"\x01zsaga/"}, Definitions: []*saga.Definition{order}})
	require.NoError(t, err)
	s, err := o.Start(within(t, time.Minute), saga.ID{Home: "\x01zsaga/", Name: "half"}, "order", 1, []byte("a book"))
	require.NoError(t, err)
	r, err := s.Wait(within(t, time.Minute))
	require.NoError(t, err)
	require.Equal(t, saga.Done, r.State)
	require.Equal(t, "done by the release", string(r.Outputs["take"]))
	require.Equal(t, "done by this version", string(r.Outputs["send"]))
	require.NoError(t, o.Close(within(t, time.Minute)))
}
