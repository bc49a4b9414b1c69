package mvcc

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A failStopFS is the file system of an engine. After the first failed write, for example on a full disk, it
// discards all further changes but reports success to Pebble. The files stay as a crash at that moment would
// have left them. Otherwise Pebble would end the process if it cannot write its manifest, and would retry
// other writes forever without a pause. The engine learns of the error and can still be read and closed.
type failStopFS struct {
	vfs.FS
	fail    func(error) // called before the failed write returns
	stopped atomic.Bool
	pace    *pacer // of compactions; nil: none
	void    vfs.FS // in memory, receives new files after the stop
}

func newFailStopFS(fs vfs.FS, fail func(error)) *failStopFS {
	return &failStopFS{FS: fs, fail: fail, void: vfs.NewMem()}
}

// errStopped is the error of compactions after the stop. Their output could exceed memory, while the output
// of a flush is in memory already.
var errStopped = errors.New("mvcc: writes are disabled after a failed write")

// Categories with which Pebble creates files of rows.
const (
	compaction = "pebble-compaction"
	flush      = "pebble-memtable-flush"
)

// failedCompactionPause delays the error of a compaction, because Pebble retries it at once.
const failedCompactionPause = 100 * time.Millisecond

// stop reports err to the engine and discards all further changes. It does nothing if err is nil.
func (s *failStopFS) stop(err error) {
	if err != nil {
		s.fail(err)
		s.stopped.Store(true)
	}
}

// unlessStopped executes a change of a directory, unless the file system has stopped.
func (s *failStopFS) unlessStopped(do func() error) error {
	if s.stopped.Load() {
		return nil
	}
	return do()
}

// Create implements vfs.FS. An error stops the file system. After the stop it creates the file in memory, or returns
// errStopped for a compaction.
func (s *failStopFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	s.syncDirBeforeMarker(name)
	if !s.stopped.Load() {
		f, err := s.FS.Create(name, c)
		if err == nil {
			return &failStopFile{f, s, c == compaction || c == flush, c == compaction}, nil
		}
		s.stop(err)
	}
	if c == compaction {
		time.Sleep(failedCompactionPause)
		return nil, errStopped
	}
	return s.void.Create(s.PathBase(name), c)
}

// Open implements vfs.FS. After the stop it also finds the files that Create has put in memory.
func (s *failStopFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := s.FS.Open(name, o...)
	if err != nil && s.stopped.Load() {
		if f, err := s.void.Open(s.PathBase(name), o...); err == nil {
			return f, nil
		}
	}
	return f, err
}

// OpenDir implements vfs.FS. A failed sync of the directory stops the file system.
func (s *failStopFS) OpenDir(name string) (vfs.File, error) {
	f, err := s.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &failStopFile{f, s, false, false}, nil
}

// OpenReadWrite implements vfs.FS. After the stop it calls Create instead, and leaves the file on disk unchanged.
func (s *failStopFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	if s.stopped.Load() {
		return s.Create(name, c)
	}
	return s.FS.OpenReadWrite(name, c, o...)
}

// ReuseForWrite implements vfs.FS. After the stop it calls Create instead, and leaves the files on disk unchanged.
func (s *failStopFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if s.stopped.Load() {
		return s.Create(to, c)
	}
	return s.FS.ReuseForWrite(from, to, c)
}

// Link creates a hard link, even after the stop. Pebble links a table file that it ingests before it reads it; a link that
// no manifest lists is removed later.
func (s *failStopFS) Link(from, to string) error { return s.FS.Link(from, to) }

// Remove implements vfs.FS. After the stop it removes nothing and reports success. See also syncDirBeforeMarker.
func (s *failStopFS) Remove(name string) error {
	s.syncDirBeforeMarker(name)
	return s.unlessStopped(func() error { return s.FS.Remove(name) })
}

// RemoveAll implements vfs.FS. After the stop it removes nothing and reports success.
func (s *failStopFS) RemoveAll(name string) error {
	return s.unlessStopped(func() error { return s.FS.RemoveAll(name) })
}

// Rename implements vfs.FS. After the stop it renames nothing and reports success.
func (s *failStopFS) Rename(from, to string) error {
	return s.unlessStopped(func() error { return s.FS.Rename(from, to) })
}

// MkdirAll implements vfs.FS. After the stop it creates nothing and reports success.
func (s *failStopFS) MkdirAll(dir string, perm os.FileMode) error {
	return s.unlessStopped(func() error { return s.FS.MkdirAll(dir, perm) })
}

// Unwrap implements vfs.FS.
func (s *failStopFS) Unwrap() vfs.FS { return s.FS }

// A failStopFile is an open file or directory.
type failStopFile struct {
	vfs.File
	s     *failStopFS
	rows  bool // written by a flush or a compaction
	paced bool // written by a compaction, which the pacer slows down
}

// writeUnlessStopped executes a write unless the file system has stopped, and stops it if the write fails. After the
// stop it reports success, except for files of rows: Pebble discards incomplete ones and writes them again.
func (f *failStopFile) writeUnlessStopped(do func() error) error {
	if !f.s.stopped.Load() {
		f.s.stop(do())
	}
	if f.rows && f.s.stopped.Load() {
		return errStopped
	}
	return nil
}

// Write implements vfs.File. A failed write stops the file system, and may be reported as a success: see
// writeUnlessStopped. The pacer may pause the writes of a compaction.
func (f *failStopFile) Write(b []byte) (int, error) {
	err := f.writeUnlessStopped(func() error { _, err := f.File.Write(b); return err })
	if f.paced && f.s.pace != nil {
		f.s.pace.pauseIfDue()
	}
	return len(b), err
}

// Preallocate implements vfs.File.
func (f *failStopFile) Preallocate(offset, length int64) error {
	return f.writeUnlessStopped(func() error { return f.File.Preallocate(offset, length) })
}

// Sync implements vfs.File.
func (f *failStopFile) Sync() error { return f.writeUnlessStopped(f.File.Sync) }

// SyncData implements vfs.File.
func (f *failStopFile) SyncData() error { return f.writeUnlessStopped(f.File.SyncData) }

// SyncTo implements vfs.File.
func (f *failStopFile) SyncTo(length int64) (full bool, err error) {
	err = f.writeUnlessStopped(func() error { full, err = f.File.SyncTo(length); return err })
	return full, err
}
