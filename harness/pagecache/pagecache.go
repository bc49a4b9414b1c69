package pagecache

import (
	"errors"
	"io"
	"maps"
	"os"
	"path"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// pageBytes is the unit in which a kernel writes files.
const pageBytes = 4096

// An FS is a file system that simulates a page cache: a power loss drops all writes that were not synced.
// Changes of file names are durable at once.
type FS struct {
	vfs.FS // the cache

	mu    sync.Mutex
	files map[string]*diskFile    // guarded by mu; by cleaned path
	fails func(name string) error // guarded by mu; nil: every sync succeeds
}

// A diskFile is the durable content of one file.
type diskFile struct {
	disk  []byte
	dirty map[int64]bool // pages that the next sync writes
}

// New returns an empty file system.
func New() *FS { return &FS{FS: vfs.NewMem(), files: map[string]*diskFile{}} }

// FailSyncs sets a function that is called with the file name of each sync; the sync fails with the error that
// it returns. nil lets all syncs succeed.
func (c *FS) FailSyncs(fails func(name string) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fails = fails
}

// PowerLoss returns a file system with the durable content.
func (c *FS) PowerLoss() (*FS, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	left := New()
	for name, f := range c.files {
		if err := left.restore(name, f.disk); err != nil {
			return nil, err
		}
	}
	return left, nil
}

// restore creates a file with the content that had reached the disk before the crash.
func (c *FS) restore(name string, data []byte) error {
	if err := c.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := c.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(append([]byte(nil), data...)) // Write may modify its argument
	return errors.Join(err, f.Sync(), f.Close())
}

// clean returns the key of a path in FS.files.
func clean(name string) string { return strings.TrimPrefix(path.Clean(name), "/") }

// openForWriting wraps the result of opening a file for writing, so that its writes are durable only after a sync. created says that
// the file is new or was truncated: its durable content is then empty.
func (c *FS) openForWriting(name string, f vfs.File, err error, created bool) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.files[clean(name)]
	if at == nil || created {
		at = &diskFile{dirty: map[int64]bool{}}
		c.files[clean(name)] = at
	}
	return &openFile{File: f, fs: c, at: at, name: clean(name)}, nil
}

// Create implements vfs.FS.
func (c *FS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	return c.openForWriting(name, f, err, true)
}

// OpenReadWrite implements vfs.FS.
func (c *FS) OpenReadWrite(name string, category vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.OpenReadWrite(name, category, o...)
	return c.openForWriting(name, f, err, false)
}

// ReuseForWrite implements vfs.FS.
func (c *FS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := c.Rename(from, to); err != nil {
		return nil, err
	}
	return c.OpenReadWrite(to, category)
}

// changeNames repeats a change of file names on the disk, by calling disk, if it has succeeded in the cache. cache is
// the error of that change, which it returns.
func (c *FS) changeNames(cache error, disk func()) error {
	if cache == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		disk()
	}
	return cache
}

// Link implements vfs.FS.
func (c *FS) Link(from, to string) error {
	return c.changeNames(c.FS.Link(from, to), func() { c.files[clean(to)] = c.files[clean(from)] })
}

// Rename implements vfs.FS.
func (c *FS) Rename(from, to string) error {
	return c.changeNames(c.FS.Rename(from, to), func() {
		for name, f := range maps.Clone(c.files) {
			if rest, ok := strings.CutPrefix(name, clean(from)); ok && (rest == "" || rest[0] == '/') {
				delete(c.files, name)
				c.files[clean(to)+rest] = f
			}
		}
	})
}

// Remove implements vfs.FS.
func (c *FS) Remove(name string) error {
	return c.changeNames(c.FS.Remove(name), func() { delete(c.files, clean(name)) })
}

// RemoveAll implements vfs.FS.
func (c *FS) RemoveAll(name string) error {
	return c.changeNames(c.FS.RemoveAll(name), func() {
		maps.DeleteFunc(c.files, func(other string, _ *diskFile) bool {
			return other == clean(name) || strings.HasPrefix(other, clean(name)+"/")
		})
	})
}

// Unwrap implements vfs.FS.
func (c *FS) Unwrap() vfs.FS { return c.FS }

// An openFile is an open file whose writes stay in the cache until a sync.
type openFile struct {
	vfs.File
	fs   *FS
	at   *diskFile
	name string

	mu     sync.Mutex
	offset int64 // guarded by mu; of Write
}

// Write writes b to the file at the current offset, and marks its pages as dirty.
func (f *openFile) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, err := f.File.Write(b)
	f.markDirty(f.offset, n)
	f.offset += int64(n)
	return n, err
}

// WriteAt writes b to the file at an offset, and marks its pages as dirty.
func (f *openFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.File.WriteAt(b, at)
	f.markDirty(at, n)
	return n, err
}

// markDirty marks the pages of n bytes from the offset at as dirty.
func (f *openFile) markDirty(at int64, n int) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	for page := at / pageBytes; page*pageBytes < at+int64(n); page++ {
		f.at.dirty[page] = true
	}
}

func (f *openFile) SyncData() error { return f.Sync() }

// SyncTo syncs the whole file whatever the length, and so always reports a full sync.
func (f *openFile) SyncTo(int64) (bool, error) { return true, f.Sync() }

// Sync copies the dirty pages to the disk. If the sync fails, the pages become clean without being copied, as on Linux.
func (f *openFile) Sync() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	dirty := f.at.dirty
	f.at.dirty = map[int64]bool{}
	if f.fs.fails != nil {
		if err := f.fs.fails(f.name); err != nil {
			return &os.PathError{Op: "sync", Path: f.name, Err: err}
		}
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if more := info.Size() - int64(len(f.at.disk)); more > 0 {
		f.at.disk = append(f.at.disk, make([]byte, more)...)
	}
	f.at.disk = f.at.disk[:info.Size()]
	for page := range dirty {
		from := page * pageBytes
		if from >= info.Size() {
			continue
		}
		if _, err := f.ReadAt(f.at.disk[from:min(from+pageBytes, info.Size())], from); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	return nil
}
