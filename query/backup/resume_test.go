package backup_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

var errCut = errors.New("the connection broke")

// A cutNode runs so many commands of one kind, and then loses its connection after the next one was
// answered.
type cutNode struct {
	backup.Node
	command string
	after   int64 // 0: never
	asked   atomic.Int64
}

func (n *cutNode) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	b, err := n.Node.Backup(ctx, command, message)
	if command == n.command && n.asked.Add(1) == n.after {
		return nil, errCut
	}
	return b, err
}

// An interrupted backup continues with the blocks that it has stored. The result is the same as without
// an interruption.
func TestInterruptedBackupGoesOn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0)
		ask(t, e[0], "create table t (id int primary key, k int, text text)")
		insertRows(t, e[0], "t", 4_500)
		dir, other := t.TempDir(), t.TempDir()
		_, err := backup.Create(t.Context(), &cutNode{Node: e[0], command: "read", after: 5}, dir, backup.CreateOptions{Workers: 1})
		require.ErrorIs(t, err, errCut)
		_, err = open(t, dir).Manifest("")
		require.ErrorIs(t, err, backup.ErrUnfinished)

		var last backup.Progress
		m, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{Progress: func(p backup.Progress) { last = p }})
		require.NoError(t, err)
		require.Positive(t, last.Same, "all was read and stored anew")
		whole, err := backup.Create(t.Context(), e[0], other, backup.CreateOptions{})
		require.NoError(t, err)
		require.Equal(t, whole.Rows, m.Rows)
		require.Equal(t, whole.Bytes, m.Bytes)
		to := boot(t, 1, 0)
		_, err = backup.Restore(t.Context(), to[0], open(t, dir), backup.RestoreOptions{Verify: true})
		require.NoError(t, err)
		require.Equal(t, "4500|1|4500", ask(t, to[0], "select count(*), min(id), max(id) from t"))
	})
}

// An interrupted restore only writes the ranges again whose progress was not recorded, and ends like
// one without an interruption.
func TestInterruptedRestoreGoesOn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 30) // shards, and so at least as many ranges
		ask(t, e[0], "create table t (id int primary key, k int)", "insert into t select g, g % 7 from generate_series(1, 2000) g")
		dir := t.TempDir()
		_, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)

		to := boot(t, 1, 0)
		first := &cutNode{Node: to[0], command: "write", after: 20}
		_, err = backup.Restore(t.Context(), first, open(t, dir), backup.RestoreOptions{Workers: 1})
		require.ErrorIs(t, err, errCut)
		second := &cutNode{Node: to[0], command: "write"}
		_, err = backup.Restore(t.Context(), second, open(t, dir), backup.RestoreOptions{Verify: true})
		require.NoError(t, err)
		third := &cutNode{Node: boot(t, 1, 0)[0], command: "write"}
		_, err = backup.Restore(t.Context(), third, open(t, dir), backup.RestoreOptions{})
		require.NoError(t, err)
		require.Equal(t, third.asked.Load()-16, second.asked.Load())
		require.Equal(t, "2000|1|2000", ask(t, to[0], "select count(*), min(id), max(id) from t"))
	})
}

// flip changes one byte in a file: in its middle, or in the tar archive's file that a name begins.
func flip(t *testing.T, name string, of []byte) {
	t.Helper()
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	at := len(b) / 2
	if of != nil {
		at = bytes.Index(b, of) + 1_000 // after the header of 512 bytes
		require.Greater(t, at, 1_000)
	}
	b[at] ^= 1
	require.NoError(t, os.WriteFile(name, b, 0o600))
}

// Damage anywhere in a backup is found before the first write to the cluster.
func TestCorruptionIsFoundBeforeRestore(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0)
		ask(t, e[0], "create table t (id int primary key, k int, text text)")
		insertRows(t, e[0], "t", 3_000)
		dir := t.TempDir()
		m, err := backup.Create(t.Context(), e[0], dir, backup.CreateOptions{})
		require.NoError(t, err)
		stream := filepath.Join(t.TempDir(), "all.tar")
		file, err := os.Create(stream)
		require.NoError(t, err)
		_, err = backup.Stream(t.Context(), e[0], file, backup.CreateOptions{Workers: 1})
		require.NoError(t, err)
		require.NoError(t, file.Close())

		// The last range with rows is the table's end, which would be written last.
		digest := ""
		for _, r := range m.Ranges {
			if r.Rows > 0 {
				digest = hex.EncodeToString(r.Digest)
			}
		}
		flip(t, filepath.Join(dir, "blocks", digest[:2], digest), nil)
		flip(t, stream, []byte(digest))
		to := &cutNode{Node: boot(t, 1, 0)[0], command: "write"}
		prepared := &cutNode{Node: to, command: "prepare"}
		for _, name := range []string{dir, stream} {
			_, err = backup.Restore(t.Context(), prepared, open(t, name), backup.RestoreOptions{})
			require.ErrorIs(t, err, backup.ErrDamaged)
			require.ErrorContains(t, err, digest)
			require.Zero(t, prepared.asked.Load())
			_, err = backup.Restore(t.Context(), to, open(t, name), backup.RestoreOptions{Table: "t"})
			require.ErrorIs(t, err, backup.ErrDamaged)
			require.Zero(t, to.asked.Load())
		}
	})
}

// A cluster in an older format can be backed up and restored. It refuses a backup in a newer format.
func TestRestoreAcrossFormats(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := bootFormat(t, 2, 4, meta.MinFormat)
		ask(t, e[0], "create table t (id int primary key, k int, text text)", "create index t_k on t (k)")
		insertRows(t, e[0], "t", 1_500)
		old, dir := t.TempDir(), t.TempDir()
		m, err := backup.Create(t.Context(), e[1], old, backup.CreateOptions{})
		require.NoError(t, err)
		require.EqualValues(t, meta.MinFormat, m.ClusterFormat)
		for _, format := range []uint64{meta.MinFormat, meta.Format} {
			to := bootFormat(t, 1, 0, format)
			_, err = backup.Restore(t.Context(), to[0], open(t, old), backup.RestoreOptions{Verify: true})
			require.NoError(t, err)
			require.Equal(t, "1500|1|1500", ask(t, to[0], "select count(*), min(id), max(id) from t"))
			require.Equal(t, ask(t, to[0], "select count(*) from t where k + 0 = 3"), ask(t, to[0], "select count(*) from t where k = 3"), "by the index")
			ask(t, to[0], "create table more (id int primary key)", "insert into more values (1)")
			if format == meta.MinFormat {
				continue
			}
			_, err = backup.Create(t.Context(), to[0], dir, backup.CreateOptions{})
			require.NoError(t, err)
		}
		_, err = backup.Restore(t.Context(), bootFormat(t, 1, 0, meta.MinFormat)[0], open(t, dir), backup.RestoreOptions{})
		require.Equal(t, sqlstate.NotInPrerequisiteState, sqlstate.Of(err))
		require.ErrorContains(t, err, "raise the cluster's format first")
	})
}
