package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// Dir returns an empty directory for the data of a case, under PHANTOM_DIR or,
// by default, in the benchmark's temporary directory. It is removed when b
// ends. It may be in memory: for data that must be durable see DurableDir.
func Dir(b *testing.B) string {
	b.Helper()
	Begin(b)
	root := settings().dir
	if root == "" {
		dir := b.TempDir()
		activeArtifactWriter.Load().watchDir(b, dir)
		return dir
	}
	dir, err := os.MkdirTemp(root, "phantom-*") //nolint:usetesting // below the root that the user chose
	if err != nil {
		b.Fatalf("harness: data directory under %s: %v", root, err)
	}
	b.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			b.Errorf("harness: data directory: %v", err)
		}
	})
	activeArtifactWriter.Load().watchDir(b, dir)
	return dir
}

// DurableDir is Dir for a case that needs durability. It skips b, with a line on standard error, if the directory is in
// memory (tmpfs, ramfs), or if syncing a written block takes less than 20 us, which is too fast for a disk. With
// PHANTOM_DISK_UNSAFE=1 the case runs anyway, and DiskLabel marks it. With PHANTOM_STRICT=1 a skipped case fails the run.
// Call it before b.Loop.
func DurableDir(b *testing.B) string {
	b.Helper()
	dir := Dir(b)
	if settings().diskUnsafe {
		return dir
	}
	switch err := checkDurable(dir); {
	case errors.Is(err, errNotDurable):
		Skip(b, fmt.Sprintf("%v; set PHANTOM_DIR to a directory on a disk, or PHANTOM_DISK_UNSAFE=1", err))
	case err != nil:
		b.Fatal(err)
	}
	return dir
}

// DiskLabel returns the value of the disk key for a kind of disk (none, sync,
// shared): the kind itself, or under PHANTOM_DISK_UNSAFE=1 "unsafe" for sync
// and "unsafe-<kind>" for every other kind but none. The label depends on the setting and not on the disk, so that a
// run without the check has other names than one with it.
func DiskLabel(kind string) string {
	switch {
	case kind == "none" || !settings().diskUnsafe:
		return kind
	case kind == "sync":
		return "unsafe"
	}
	return "unsafe-" + kind
}

// errNotDurable marks a directory that would lose its data.
var errNotDurable = errors.New("harness: not durable")

// fastestDisk is the shortest plausible flush time. Drives with a protected cache
// answer in 25 us or more; memory in well under 20.
const fastestDisk = 20 * time.Microsecond

// checkDurable returns an error that wraps errNotDurable if files in dir would not survive a loss of power, as
// far as the process can tell.
func checkDurable(dir string) error {
	fs := fileSystem(dir)
	if fs == "tmpfs" || fs == "ramfs" {
		return fmt.Errorf("%w: %s is %s", errNotDurable, dir, fs)
	}
	took, err := flushTime(dir)
	if err != nil {
		return err
	}
	return checkFlushTime(dir, took)
}

// checkFlushTime returns an error if a flush was too fast for a disk.
func checkFlushTime(dir string, took time.Duration) error {
	if took < fastestDisk {
		return fmt.Errorf("%w: a flush to %s takes %v: want at least %v", errNotDurable, dir, took, fastestDisk)
	}
	return nil
}

// flushTime returns the median time to overwrite and flush one block in dir.
func flushTime(dir string) (took time.Duration, err error) {
	path := filepath.Join(dir, "probe")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return 0, fmt.Errorf("harness: disk probe: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(path)) }()
	// The first flush includes the allocation of the block. The median ignores it like any other outlier.
	block := []byte(strings.Repeat("phantom ", 512))
	times := make([]time.Duration, 15)
	for i := range times {
		clock := measure.StartClock()
		if _, err := f.WriteAt(block, 0); err != nil {
			return 0, fmt.Errorf("harness: disk probe: %w", err)
		}
		if err := flush(f); err != nil {
			return 0, fmt.Errorf("harness: disk probe: %w", err)
		}
		times[i] = clock.Now()
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}
