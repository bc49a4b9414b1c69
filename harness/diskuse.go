package harness

import (
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// A diskUse is the size of a benchmark's data directories at one moment. Unknown values are NaN.
type diskUse struct {
	bytes     float64
	entries   float64 // files and directories
	truncated bool    // there were too many entries to stat them all
}

// The size of a file takes a system call, its name does not. Beyond the first bound, entries
// are only counted, which still shows files that are never removed.
const (
	maxDiskSizes   = 10_000
	maxDiskEntries = 200_000
)

// readDiskUse measures the data directories of the benchmark. Only the long-running mode does so.
func (w *watcher) readDiskUse() diskUse {
	u := diskUse{bytes: unknown, entries: unknown}
	if !w.artifacts.drift {
		return u
	}
	w.artifacts.mu.Lock()
	dirs := w.artifacts.dirs[w.b]
	w.artifacts.mu.Unlock()
	if len(dirs) == 0 {
		return u
	}
	var sum int64
	entries := 0
	for _, dir := range dirs {
		// Files may be deleted during the walk; they are not counted.
		_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
			if entries++; entries > maxDiskEntries {
				return filepath.SkipAll
			}
			if err != nil || entries > maxDiskSizes {
				return nil
			}
			if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
				sum += info.Size()
			}
			return nil
		})
	}
	u.truncated = entries > maxDiskSizes
	if !u.truncated {
		u.bytes = float64(sum)
	}
	if entries <= maxDiskEntries {
		u.entries = float64(entries)
	}
	return u
}

// unknownSizeFinding returns a finding if the sizes of the data directories are unknown from some moment on.
// Otherwise a leak could go unnoticed.
func (w *watcher) unknownSizeFinding() []artifact.Observation {
	for _, r := range w.rows {
		if r.disk.truncated {
			return []artifact.Observation{{Reason: "disk", Text: fmt.Sprintf(
				"the data directories hold more than %d files and directories after %.4g s: their size is unknown, and beyond %d their number",
				maxDiskSizes, r.at.Seconds(), maxDiskEntries)}}
		}
	}
	return nil
}
