package raftlog

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/consensus/folder"
)

// A segment is one file of the log.
type segment struct {
	num uint32

	// Guarded by Disk.mu.
	file    vfs.File // nil until the flusher creates it
	limit   int64    // maximum size in bytes
	live    int64    // bytes of live records
	readers int      // running reads, during which the segment is not recycled
}

const (
	segmentSuffix = ".seg"
	spareSuffix   = ".spare"
	lockName      = "LOCK"
	writeCategory = vfs.WriteCategoryUnspecified
	// maxSpares bounds the spare files: one is preallocated while the other is taken.
	maxSpares = 2
)

func segmentName(num uint32) string { return fmt.Sprintf("%08x%s", num, segmentSuffix) }

// parseSegmentName returns the number in the name of a segment file.
func parseSegmentName(name string) (num uint32, ok bool) {
	hex, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(hex, 16, 32)
	if err != nil || segmentName(uint32(n)) != name {
		return 0, false
	}
	return uint32(n), true
}

func (d *Disk) path(name string) string { return d.fs.PathJoin(d.dir, name) }

// syncDir makes the entries of dir durable.
func (d *Disk) syncDir(dir string) error {
	if err := folder.Sync(d.fs, dir); err != nil {
		return fmt.Errorf("raftlog: sync %s: %w", dir, err)
	}
	d.stats.prepareSyncs.Add(1)
	return nil
}

// makeDir creates the directory of the log and its missing parents, durably. It syncs the parent
// even if dir exists, because an earlier attempt may have ended before that.
func (d *Disk) makeDir() error {
	fs, dir := d.fs, d.dir
	parents := []string{fs.PathDir(dir)}
	for p := parents[0]; p != fs.PathDir(p); p = fs.PathDir(p) {
		if _, err := fs.Stat(p); err == nil {
			break
		}
		parents = append(parents, fs.PathDir(p))
	}
	if err := fs.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("raftlog: make %s: %w", dir, err)
	}
	for _, p := range parents {
		if err := d.syncDir(p); err != nil {
			return err
		}
	}
	return nil
}

// segment returns the segment with a number, nil if it was removed. The caller holds d.mu.
func (d *Disk) segment(num uint32) *segment {
	if i := int64(num) - int64(d.segments[0].num); i >= 0 && i < int64(len(d.segments)) {
		return d.segments[i]
	}
	return nil
}

// makeSegment creates the file of a segment, from a spare file if one is large enough. The header
// is durable before the file gets its name, so each segment file has a header.
func (d *Disk) makeSegment(s *segment) error {
	sp, err := d.takeSpare(s.limit)
	if err != nil {
		return err
	}
	f, err := d.fs.OpenReadWrite(d.path(sp.name), writeCategory)
	if err != nil {
		return fmt.Errorf("raftlog: open %s: %w", sp.name, err)
	}
	var header [segmentHeaderBytes]byte
	encodeSegmentHeader(header[:], d.storeID, s.num)
	if _, err := f.WriteAt(header[:], 0); err != nil {
		return errors.Join(fmt.Errorf("raftlog: write %s: %w", sp.name, err), f.Close())
	}
	// Close before the rename, which Windows requires.
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("raftlog: sync %s: %w", sp.name, err)
	}
	d.stats.prepared.Add(segmentHeaderBytes)
	d.stats.prepareSyncs.Add(1)
	name := segmentName(s.num)
	if err := d.fs.Rename(d.path(sp.name), d.path(name)); err != nil {
		return fmt.Errorf("raftlog: rename %s to %s: %w", sp.name, name, err)
	}
	if err := d.syncDir(d.dir); err != nil {
		return err
	}
	f, err = d.fs.OpenReadWrite(d.path(name), writeCategory)
	if err != nil {
		return fmt.Errorf("raftlog: open %s: %w", name, err)
	}
	d.mu.Lock()
	s.file = f
	d.mu.Unlock()
	d.stats.segmentsMade.Add(1)
	if !d.opts.Inline {
		signal(d.prepareWake)
	}
	return nil
}

// zeros is the source for preallocation. It is never modified.
var zeros [256 << 10]byte

// writeZeros writes zeros from one offset to another.
func writeZeros(f io.WriterAt, from, to int64) error {
	for from < to {
		n := min(to-from, int64(len(zeros)))
		if _, err := f.WriteAt(zeros[:n], from); err != nil {
			return err
		}
		from += n
	}
	return nil
}
