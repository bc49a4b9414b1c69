package gorunner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

const lockFile = "lock"

// Folder has the results and checked-out trees of all gates in a module.
var Folder = filepath.Join("_artifacts", "gate")

// A folderLock prevents other gates from using a folder.
type folderLock struct {
	dir, createdDir string // createdDir is the topmost folder that the gate has created, to remove it if it stays empty
	file            *flock.Flock
}

// lockFolder locks the module's gate folder, and fails if another gate holds it. Two gates would disturb each other's
// measurements and overwrite the checked-out trees.
func (w *Workspace) lockFolder() error {
	dir := filepath.Join(w.Root, Folder)
	for {
		created, err := benchio.CreateIgnoredDirectory(dir)
		if err != nil {
			return err
		}
		l := &folderLock{dir, created, flock.New(filepath.Join(dir, lockFile))}
		mine, err := l.file.TryLock()
		if err != nil && benchio.Exists(dir) {
			return fmt.Errorf("%s: %w", dir, err)
		}
		if err == nil && !mine {
			return fmt.Errorf("%s is locked: another gate is running in it", dir)
		}
		if err == nil && l.isCurrent() {
			w.lock = l
			return nil
		}
		// Another gate left nothing, and removed the folder before this one had the lock.
		if err := l.file.Close(); err != nil {
			return err
		}
	}
}

// isCurrent reports whether the locked file is still the one at its path. Another gate may have removed it.
func (l *folderLock) isCurrent() bool {
	held, err := l.file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(l.file.Path())
	return err == nil && os.SameFile(held, named)
}

// unlockFolder releases the lock, and removes the folder if the gate created it and it is empty.
func (w *Workspace) unlockFolder() error {
	l := w.lock
	files, err := os.ReadDir(l.dir)
	if err != nil || l.createdDir == "" || len(files) > 2 { // more than the lock and the ignore file
		return errors.Join(err, l.file.Close())
	}
	// The file is removed before it is unlocked, by which the next gate sees that it needs another one.
	err = errors.Join(os.Remove(filepath.Join(l.dir, benchio.IgnoreFile)), removeAndUnlock(l.file))
	for dir := l.dir; err == nil; dir = filepath.Dir(dir) {
		if os.Remove(dir) != nil || dir == l.createdDir {
			break // there are other files
		}
	}
	return err
}

// removeAndUnlock removes a locked file and closes it. On Windows it must be closed first.
func removeAndUnlock(f *flock.Flock) error {
	err := os.Remove(f.Path())
	if closed := f.Close(); closed != nil {
		return closed
	}
	if err != nil {
		err = os.Remove(f.Path())
	}
	return err
}
