package raftlog

import (
	"errors"
	"fmt"
)

// A spare is a file that will become a segment.
type spare struct {
	name  string
	bytes int64
}

// takeSpare returns a spare of at least the given size. It creates one if there is none.
func (d *Disk) takeSpare(bytes int64) (spare, error) {
	d.mu.Lock()
	for i, sp := range d.spares {
		if sp.bytes >= bytes && !d.isOversized(sp) {
			d.spares = append(d.spares[:i], d.spares[i+1:]...)
			d.mu.Unlock()
			d.stats.recycled.Add(1)
			return sp, nil
		}
	}
	d.mu.Unlock()
	// Preallocating a large file here would block all groups. Let it grow as it is written, at the
	// cost of slower syncs.
	fill := bytes
	if d.opts.Inline || d.opts.Unprepared || fill > 4<<20 {
		fill = 0
	}
	return d.makeSpare(bytes, fill)
}

// makeSpare creates a spare file for a segment of the given bytes, and writes zeros to the first
// fill bytes. That makes later syncs cheap: the first write to a block that is only allocated
// changes the file's metadata.
func (d *Disk) makeSpare(bytes, fill int64) (spare, error) {
	sp := spare{name: fmt.Sprintf("%08x%s", d.spareNum.Add(1), spareSuffix), bytes: bytes}
	f, err := d.fs.Create(d.path(sp.name), writeCategory)
	if err != nil {
		return sp, fmt.Errorf("raftlog: create %s: %w", sp.name, err)
	}
	// Sync small pieces. A concurrent sync of the log waits for all data on its way to the disk;
	// pieces of 4 MiB determined the 99th percentile of all commands.
	const piece = int64(len(zeros))
	for off := int64(0); off < fill && err == nil && !d.stopping(); off += piece {
		n := min(piece, fill-off)
		if _, err = f.WriteAt(zeros[:n], off); err != nil {
			break
		}
		d.stats.prepared.Add(n)
		if err = f.SyncData(); err == nil {
			d.stats.prepareSyncs.Add(1)
		}
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return sp, fmt.Errorf("raftlog: fill %s: %w", sp.name, err)
	}
	d.stats.prepareSyncs.Add(1)
	return sp, nil
}

// prepareSpare keeps one spare of the next segment's size ready, and deletes smaller and oversized ones. With Options.Unprepared it
// creates none.
func (d *Disk) prepareSpare() error {
	d.mu.Lock()
	want := d.nextSegmentBytes
	var unfit []spare
	kept := d.spares[:0]
	for _, sp := range d.spares {
		if sp.bytes >= want && !d.isOversized(sp) {
			kept = append(kept, sp)
		} else {
			unfit = append(unfit, sp)
		}
	}
	d.spares = kept
	ready := len(kept) > 0
	d.mu.Unlock()
	for _, sp := range unfit {
		if err := d.fs.Remove(d.path(sp.name)); err != nil {
			return fmt.Errorf("raftlog: remove %s: %w", sp.name, err)
		}
	}
	if ready || d.opts.Unprepared || d.stopping() {
		return nil
	}
	sp, err := d.makeSpare(want, want)
	if err != nil {
		return err
	}
	d.mu.Lock()
	d.spares = append(d.spares, sp)
	d.mu.Unlock()
	return nil
}

// retireSegment turns the file of a collected segment into a spare, or deletes it if there are
// enough spares or it has the wrong size. It removes the name durably before the file is overwritten, one
// segment at a time, so that a crash leaves no gap.
func (d *Disk) retireSegment(s *segment) error {
	if err := s.file.Close(); err != nil {
		return fmt.Errorf("raftlog: close segment %d: %w", s.num, err)
	}
	d.stats.retired.Add(1)
	sp := spare{name: fmt.Sprintf("%08x%s", d.spareNum.Add(1), spareSuffix), bytes: s.limit}
	d.mu.Lock()
	keep := len(d.spares) < maxSpares && sp.bytes >= d.nextSegmentBytes && !d.isOversized(sp)
	d.mu.Unlock()
	name := segmentName(s.num)
	if !keep {
		if err := d.fs.Remove(d.path(name)); err != nil {
			return fmt.Errorf("raftlog: remove %s: %w", name, err)
		}
		return d.syncDir(d.dir)
	}
	if err := d.fs.Rename(d.path(name), d.path(sp.name)); err != nil {
		return fmt.Errorf("raftlog: rename %s to %s: %w", name, sp.name, err)
	}
	if err := d.syncDir(d.dir); err != nil {
		return err
	}
	d.mu.Lock()
	d.spares = append(d.spares, sp)
	d.mu.Unlock()
	return nil
}
