package consensus_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

var errNoPower = errors.New("the power is off")

// A powerLossFS is an in-memory file system whose power can be cut between any two operations.
// Unsynced blocks are then lost at random, and later operations return errors, so nothing
// acknowledged afterwards depends on an operation that the remaining state lacks.
type powerLossFS struct {
	vfs.FS // the crashable file system; reads go directly to it
	mem    *vfs.MemFS

	mu          sync.Mutex // held during an operation, so that a cut falls between two
	off         bool       // guarded by mu
	opsUntilCut int        // guarded by mu; operations until the cut, 0: none is planned
	rng         *rand.Rand // guarded by mu; for opsUntilCut
	left        *vfs.MemFS // guarded by mu; the state after the cut
}

func newPowerLossFS(mem *vfs.MemFS) *powerLossFS { return &powerLossFS{FS: mem, mem: mem} }

// cut turns the power off and returns the state that remains on the disk.
func (d *powerLossFS) cut(rng *rand.Rand) *vfs.MemFS {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lose(rng)
	return d.left
}

func (d *powerLossFS) lose(rng *rand.Rand) {
	if d.off {
		return
	}
	d.off = true
	percent := []int{0, 30, 70, 100}[rng.IntN(4)]
	d.left = d.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})
}

// cutAfter cuts the power in place of the n-th operation from now.
func (d *powerLossFS) cutAfter(n int, rng *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.opsUntilCut, d.rng = n, rng
}

// awaitCut is cutAfter, and returns just after the cut. In virtual time, cut alone never comes between two operations
// that a goroutine does in a row.
func (d *powerLossFS) awaitCut(n int, rng *rand.Rand) {
	for d.cutAfter(n, rng); !d.isOff(); {
		time.Sleep(100 * time.Microsecond)
	}
}

// checkPower reports whether the power is off. If it is on, it cancels a planned cut.
func (d *powerLossFS) checkPower() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.opsUntilCut = 0
	return d.off
}

// isOff reports whether the power is off.
func (d *powerLossFS) isOff() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.off
}

// on runs an operation if the power is on.
func (d *powerLossFS) on(op func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.opsUntilCut > 0 {
		if d.opsUntilCut--; d.opsUntilCut == 0 {
			d.lose(d.rng)
		}
	}
	if d.off {
		return errNoPower
	}
	return op()
}

// open runs an operation that returns a file.
func (d *powerLossFS) open(op func() (vfs.File, error)) (vfs.File, error) {
	var f vfs.File
	err := d.on(func() (err error) { f, err = op(); return err })
	if err != nil {
		return nil, err
	}
	return &powerLossFile{File: f, disk: d}, nil
}

func (d *powerLossFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return d.open(func() (vfs.File, error) { return d.mem.Create(name, c) })
}

func (d *powerLossFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return d.open(func() (vfs.File, error) { return d.mem.OpenReadWrite(name, c, o...) })
}

func (d *powerLossFS) OpenDir(name string) (vfs.File, error) {
	return d.open(func() (vfs.File, error) { return d.mem.OpenDir(name) })
}

func (d *powerLossFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return d.open(func() (vfs.File, error) { return d.mem.ReuseForWrite(from, to, c) })
}

func (d *powerLossFS) Link(from, to string) error {
	return d.on(func() error { return d.mem.Link(from, to) })
}

func (d *powerLossFS) Remove(name string) error {
	return d.on(func() error { return d.mem.Remove(name) })
}

func (d *powerLossFS) RemoveAll(name string) error {
	return d.on(func() error { return d.mem.RemoveAll(name) })
}

func (d *powerLossFS) Rename(from, to string) error {
	return d.on(func() error { return d.mem.Rename(from, to) })
}

func (d *powerLossFS) MkdirAll(name string, mode os.FileMode) error {
	return d.on(func() error { return d.mem.MkdirAll(name, mode) })
}

// A powerLossFile is a file of a powerLossFS.
type powerLossFile struct {
	vfs.File
	disk *powerLossFS
}

func (f *powerLossFile) Write(b []byte) (n int, err error) {
	err = f.disk.on(func() (err error) { n, err = f.File.Write(b); return err })
	return n, err
}

func (f *powerLossFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.disk.on(func() (err error) { n, err = f.File.WriteAt(b, at); return err })
	return n, err
}

func (f *powerLossFile) Sync() error { return f.disk.on(f.File.Sync) }

func (f *powerLossFile) SyncData() error { return f.disk.on(f.File.SyncData) }

func (f *powerLossFile) SyncTo(n int64) (full bool, err error) {
	err = f.disk.on(func() (err error) { full, err = f.File.SyncTo(n); return err })
	return full, err
}

// makeDir creates a directory that survives a power failure.
func makeDir(fs vfs.FS, dir string) error {
	if err := fs.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for {
		parent := fs.PathDir(dir)
		d, err := fs.OpenDir(parent)
		if err != nil {
			return err
		}
		if err := errors.Join(d.Sync(), d.Close()); err != nil || parent == "." || parent == dir {
			return err
		}
		dir = parent
	}
}
