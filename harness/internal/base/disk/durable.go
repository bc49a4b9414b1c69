package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// ErrNotDurable marks a directory that would lose its data.
var ErrNotDurable = errors.New("harness: not durable")

// fastestDisk is the shortest plausible flush time. Drives with a protected cache
// answer in 25 us or more; memory in well under 20.
const fastestDisk = 20 * time.Microsecond

// CheckDurable returns an error that wraps ErrNotDurable if files in dir would not survive a loss of power, as
// far as the process can tell.
func CheckDurable(dir string) error {
	took, err := FlushTime(dir)
	if err != nil {
		return err
	}
	return Judge(dir, FileSystem(dir), took)
}

// Judge is CheckDurable for a directory whose file system and flush time are known.
func Judge(dir, fs string, took time.Duration) error {
	if fs == "tmpfs" || fs == "ramfs" {
		return fmt.Errorf("%w: %s is %s", ErrNotDurable, dir, fs)
	}
	return checkFlushTime(dir, took)
}

// checkFlushTime returns an error if a flush was too fast for a disk.
func checkFlushTime(dir string, took time.Duration) error {
	if took < fastestDisk {
		return fmt.Errorf("%w: a flush to %s takes %v: want at least %v", ErrNotDurable, dir, took, fastestDisk)
	}
	return nil
}

// FlushTime returns the median time to overwrite and flush one block in dir.
func FlushTime(dir string) (took time.Duration, err error) {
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
		if err := Flush(f); err != nil {
			return 0, fmt.Errorf("harness: disk probe: %w", err)
		}
		times[i] = clock.Now()
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}
