package cluster_test

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

var errRenameFailed = errors.New("rename failed")

// A renameLimiter is a file system on which only a number of renames succeed.
type renameLimiter struct {
	vfs.FS
	left int
}

func (fs *renameLimiter) Rename(from, to string) error {
	if fs.left--; fs.left < 0 {
		return errRenameFailed
	}
	return fs.FS.Rename(from, to)
}

// After a power loss at any point of SetAside, the node does not start from a part of its files, and
// SetAside can be repeated. Its result is durable.
func TestInterruptedSetAside(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, slots, _ := newClusterWithFolders(t, withCertificateID)
		require.NoError(t, l.Node(3).Joined(within(t, time.Minute)))
		l.Crash(3)
		original := slots[2].FS
		for renames, done := 0, false; !done; renames++ {
			fs := vfs.NewCrashableMem()
			_, err := vfs.Clone(original, fs, "node", "node", vfs.CloneSync)
			require.NoError(t, err)
			require.NoError(t, folder.Sync(fs, "/"))
			err = cluster.SetAside(&renameLimiter{fs, renames}, "node", "first")
			fs = fs.CrashClone(vfs.CrashCloneCfg{})
			slots[2].FS = fs
			if done = err == nil; !done {
				require.ErrorIs(t, err, errRenameFailed)
				if _, err := fs.Stat("node/log"); err != nil {
					require.ErrorContains(t, l.Start(within(t, time.Minute), 3), "was interrupted")
				}
				require.NoError(t, cluster.SetAside(fs, "node", "second"), "after %d renames", renames)
			}
			for _, name := range []string{"identity.json", "cluster.book", "log", "stores", "meta"} {
				_, err := fs.Stat("node/" + name)
				require.ErrorIs(t, err, os.ErrNotExist, "%s after %d renames", name, renames)
			}
		}
		require.NoError(t, l.Start(within(t, time.Minute), 3))
		require.NoError(t, l.Node(3).Joined(within(t, time.Minute)))
	})
}
