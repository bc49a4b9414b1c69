package gorunner

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

func workspaceIn(root string) *Workspace {
	return &Workspace{Root: root, repository: root, trees: map[string]*tree{}}
}

// A gate may be interrupted, or killed, while git checks a revision out.
func TestInterruptedCheckout(t *testing.T) {
	benchtest.TinyModule(t)
	root, err := os.Getwd()
	require.NoError(t, err)
	tree := filepath.Join(root, Folder, "tree-half")
	half := func() {
		out, err := exec.Command("git", "worktree", "add", "--no-checkout", "--lock", "--reason", "initializing", tree, "HEAD").CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.NoError(t, os.Remove(filepath.Join(tree, ".git")))
	}
	half()
	m := workspaceIn(root)
	_, err = m.CheckOut(t.Context(), "half", "HEAD")
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(tree, "go.mod"))
	require.NoError(t, m.Close())
	benchtest.NoTrees(t)

	half()
	require.NoError(t, m.Close())
	benchtest.NoTrees(t)

	m = workspaceIn(root)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = m.CheckOut(ended, "half", "HEAD")
	require.Error(t, err)
	require.Contains(t, m.trees, tree, "what git began is removed")
	require.NoError(t, m.Close())
}

// A gate that leaves nothing removes its lock, and one that waited for the file must not take it for the lock of the folder.
func TestLockOfARemovedFolder(t *testing.T) {
	root := t.TempDir()
	first, second := workspaceIn(root), workspaceIn(root)
	require.NoError(t, first.lockFolder())
	require.ErrorContains(t, second.lockFolder(), "another gate is running in it")
	stale := first.lock
	require.True(t, stale.isCurrent())
	require.NoError(t, first.Close())
	require.NoDirExists(t, filepath.Join(root, "_artifacts"))
	require.NoError(t, second.lockFolder())
	require.NoError(t, os.WriteFile(filepath.Join(second.lock.dir, "pairs.jsonl"), nil, 0o666))
	require.NoError(t, second.Close())
	require.FileExists(t, filepath.Join(root, Folder, "pairs.jsonl"))

	// The name of a locked file can be given to another one.
	require.NoError(t, first.lockFolder())
	require.NoError(t, os.Rename(first.lock.file.Path(), filepath.Join(root, "other")))
	require.False(t, first.lock.isCurrent())
	require.NoError(t, first.lock.file.Close())
}

// A gate replaces the tree of a killed gate, but not the user's worktree at that path.
func TestUsersTreeStays(t *testing.T) {
	benchtest.TinyModule(t)
	root, err := os.Getwd()
	require.NoError(t, err)
	for range 2 {
		_, err = workspaceIn(root).CheckOut(t.Context(), "killed", "HEAD")
		require.NoError(t, err)
	}
	tree := filepath.Join(root, Folder, "tree-mine")
	out, err := exec.Command("git", "worktree", "add", "--detach", tree, "HEAD").CombinedOutput()
	require.NoError(t, err, "%s", out)
	m := workspaceIn(root)
	_, err = m.CheckOut(t.Context(), "mine", "HEAD")
	require.ErrorContains(t, err, "no gate has checked it out")
	require.NoError(t, m.Close())
	require.FileExists(t, filepath.Join(tree, "go.mod"))
}
