package salvage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster"
)

// lockName is the file that a running node keeps locked.
const lockName = "phantomdb.lock"

// lock returns an error unless dir is the directory of a node that does not run. It keeps that from starting until release is called.
func lock(dir string) (release func() error, err error) {
	if _, node, _, err := cluster.Owner(readOnly{vfs.Default}, dir); err != nil {
		return nil, err
	} else if node == 0 {
		return nil, errors.New("it is not the data directory of a node")
	}
	path := filepath.Join(dir, lockName)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil { // a copy without the file, or a disk that is mounted read-only
		return func() error { return nil }, nil //nolint:nilerr // no node of this user can run there
	}
	_ = f.Close() // nothing was written
	l, err := vfs.Default.Lock(path)
	if err != nil {
		return nil, fmt.Errorf("its node must be stopped first: %w", err)
	}
	return l.Close, nil
}

// readOnly is a file system whose directories need no sync, which fails on some that are mounted read-only.
type readOnly struct{ vfs.FS }

func (r readOnly) OpenDir(name string) (vfs.File, error) {
	f, err := r.FS.OpenDir(name)
	return unsynced{f}, err
}

type unsynced struct{ vfs.File }

func (unsynced) Sync() error { return nil }

const scratchPrefix = "phantomdb-salvage-"

// makeScratch creates a directory for the copies. A container with a read-only root has no temporary directory.
func makeScratch(fallback string) (string, error) {
	dir, err := os.MkdirTemp("", scratchPrefix)
	if err == nil {
		return dir, nil
	}
	if fallback == "" {
		return "", fmt.Errorf("cannot copy the Raft logs: %w; set TMPDIR to a writable directory", err)
	}
	return os.MkdirTemp(fallback, scratchPrefix)
}

// copyDirectory copies the files of a node. It links to Pebble's tables, which never change and have most of the data.
func copyDirectory(ctx context.Context, from, to string) error {
	from, err := filepath.Abs(from)
	if err == nil {
		from, err = filepath.EvalSymlinks(from)
	}
	if err != nil {
		return err
	}
	list, err := os.ReadDir(from)
	if err := errors.Join(err, os.MkdirAll(to, 0o700), ctx.Err()); err != nil {
		return err
	}
	for _, entry := range list {
		source, target := filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())
		info, err := os.Stat(source) // the log may be a link to another disk
		switch {
		case slices.Contains([]string{lockName, "temporary", "lost+found"}, entry.Name()) || errors.Is(err, fs.ErrNotExist):
			continue
		case strings.HasPrefix(entry.Name(), scratchPrefix): // the copy itself, if the backup is inside the data directory
			continue
		case err != nil:
		case info.IsDir():
			err = copyDirectory(ctx, source, target)
		case filepath.Ext(source) != ".sst" || os.Symlink(source, target) != nil:
			err = vfs.Copy(vfs.Default, source, target)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
