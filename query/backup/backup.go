package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// CreateOptions configures Create. A zero field selects its default.
type CreateOptions struct {
	// Database is the only database to back up. Default: the whole cluster.
	Database string
	// AsOf is a time in the past, whose rows are backed up. The cluster must still have them: see txn.Options.History. The backup is
	// named after that time, and so need not be the latest of its directory. Default: now.
	AsOf time.Time
	// Full reads and stores all ranges, even if earlier backups have them.
	Full bool
	// Keep makes Create remove all but the latest Keep backups of the same cluster and Database, as Prune does. Default: it removes none.
	Keep int
	// Workers is how many ranges are read at a time. Default: 4.
	Workers int
	// Progress is called after each range with the progress of the backup.
	Progress func(Progress)
	_        struct{}
}

const (
	// snapshotHoldSeconds is how long the cluster keeps the versions of the snapshot after a renewal.
	snapshotHoldSeconds = 180
	holdRenewInterval   = 45 * time.Second
	doneTimeout         = 5 * time.Second
)

// Create writes a backup of the cluster to a directory. It creates the directory if necessary.
func Create(ctx context.Context, n Node, dir string, o CreateOptions) (*Manifest, error) {
	if o.Keep > 0 && !o.AsOf.IsZero() {
		return nil, errors.New("backup: Keep could remove a backup of the past at once: expected no AsOf")
	}
	f, unlock, err := openForWriting(dir)
	if err != nil {
		return nil, err
	}
	m, err := f.createLocked(ctx, n, &o)
	if err == nil && o.Keep > 0 {
		err = f.prune(o.Keep, new(m.scope()))
	}
	return m, errors.Join(err, unlock())
}

// createLocked writes a backup into a folder whose lock the caller holds. Unless o.Full is set, it reuses the ranges of the
// last backup and of interrupted ones. It refuses a folder with backups of another cluster. It keeps a journal, and removes
// it on success.
func (f *Folder) createLocked(ctx context.Context, n Node, o *CreateOptions) (*Manifest, error) {
	var known, interrupted []Range
	if !o.Full {
		last, err := f.Manifest("")
		if err != nil && !errors.Is(err, ErrUnfinished) {
			return nil, fmt.Errorf("%w; use --full to ignore earlier backups", err)
		}
		if last != nil {
			known = last.Ranges
		}
		if interrupted, err = f.readJournal(); err != nil {
			return nil, err
		}
		known = overlay(known, interrupted)
	}
	j, err := f.openJournal(interrupted)
	if err != nil {
		return nil, err
	}
	f.rewrite = o.Full
	t := &backupRun{node: n, options: o, sink: f, knownRanges: known, addToJournal: j.add}
	m, err := t.run(ctx, func(s *archive.Snapshot) error {
		if names, err := f.latestFirst(); err == nil && o.AsOf.IsZero() {
			t.lastName = names[0]
		}
		last, err := f.Manifest("")
		if err != nil {
			return nil //nolint:nilerr // there is no backup, or o.Full ignores it
		}
		if last.Cluster != s.Cluster {
			return fmt.Errorf("backup: %s has backups of cluster %#x, not of this cluster (%#x): use another directory", f.dir, last.Cluster, s.Cluster)
		}
		return nil
	})
	if err = errors.Join(err, j.close()); err != nil {
		return nil, err
	}
	return m, f.removeJournal()
}

// Stream writes a backup of the cluster as a tar archive.
func Stream(ctx context.Context, n Node, w io.Writer, o CreateOptions) (*Manifest, error) {
	s := &stream{w: tar.NewWriter(w), written: map[string]bool{}, modTime: time.Now()}
	t := &backupRun{node: n, options: &o, sink: s, addToJournal: func(Range) error { return nil }}
	return t.run(ctx, func(*archive.Snapshot) error { return nil })
}

// A backupRun is a running backup.
type backupRun struct {
	node         Node
	options      *CreateOptions
	sink         sink
	knownRanges  []Range // ranges of earlier backups, sorted
	lastName     string  // of the latest earlier backup, if there is one
	addToJournal func(Range) error

	snapshot     archive.Snapshot
	mu           sync.Mutex
	storedRanges []Range  // guarded by mu
	progress     Progress // guarded by mu
}

// run takes a snapshot, writes all blocks and then the manifest, and returns that. Meanwhile it renews the snapshot's hold.
// check can reject the snapshot.
func (t *backupRun) run(ctx context.Context, check func(*archive.Snapshot) error) (*Manifest, error) {
	if _, err := call(ctx, t.node, archive.CommandBegin, &archive.Begin{Version: archive.Version, For: snapshotHoldSeconds, Database: t.options.Database, AsOf: t.options.AsOf}, nil, &t.snapshot); err != nil {
		return nil, err
	}
	if asOf := t.options.AsOf; !asOf.IsZero() && !t.snapshot.Time.Equal(asOf) {
		return nil, errors.New("backup: the node cannot back up the past: use the address of one with a later version than 0.3.0")
	}
	if err := check(&t.snapshot); err != nil {
		return nil, err
	}
	for _, r := range t.knownRanges {
		t.progress.Total += r.Bytes
	}
	parent := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var holding sync.WaitGroup
	holding.Go(func() { t.renewHold(ctx, cancel) })
	err := processInParallel(ctx, workersOrDefault(t.options.Workers, defaultWorkers), rangesToCopy(&t.snapshot, t.knownRanges), t.copyRange)
	cancel(nil)
	holding.Wait()
	if err != nil {
		return nil, err
	}
	m := t.newManifest()
	if err := m.check(); err != nil {
		return nil, err
	}
	if err := t.sink.finish(m); err != nil {
		return m, err
	}
	if m.Database == "" { // for the cluster's status, whose loss does not make the backup a failure
		ctx, cancel := context.WithTimeout(parent, doneTimeout)
		defer cancel()
		_, _ = call(ctx, t.node, archive.CommandDone, &archive.Done{Time: m.Time}, nil, new(struct{}))
	}
	return m, nil
}

// renewHold asks the cluster in each holdRenewInterval to keep the versions at the backup's timestamp. It returns when ctx
// ends. If a request fails, it cancels the backup with fail and returns.
func (t *backupRun) renewHold(ctx context.Context, fail context.CancelCauseFunc) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(holdRenewInterval):
		}
		var none struct{}
		if _, err := call(ctx, t.node, archive.CommandHold, &archive.Hold{At: t.snapshot.At, For: snapshotHoldSeconds, Spans: t.snapshot.Shards}, nil, &none); err != nil && ctx.Err() == nil {
			fail(fmt.Errorf("backup: cannot protect the snapshot from garbage collection: %w", err))
			return
		}
	}
}

// mergeBelowBytes is the size below which adjacent ranges are read as one. Otherwise ranges would become
// ever smaller.
const mergeBelowBytes = 1 << 18

// rangesToCopy splits the snapshot's keys into ranges to read. It keeps the ranges of earlier backups, so that
// unchanged blocks can be reused, and cuts the rest at shard boundaries.
func rangesToCopy(s *archive.Snapshot, known []Range) (list []Range) {
	for _, area := range spansToCopy(s) {
		for _, r := range mergeSmallRanges(withGaps(area, known)) {
			if len(r.Digest) > 0 {
				list = append(list, r)
				continue
			}
			for _, shard := range s.Shards {
				if overlaps(shard, r.Span) {
					list = append(list, Range{Span: intersection(shard, r.Span)})
				}
			}
		}
	}
	return list
}

// spansToCopy returns the parts of s.Areas that shards cover. It does not cut them between adjacent shards.
func spansToCopy(s *archive.Snapshot) (list []archive.Span) {
	var whole []archive.Span
	for _, span := range s.Shards {
		if n := len(whole); n > 0 && bytes.Equal(whole[n-1].End, span.Start) {
			whole[n-1].End = span.End
		} else {
			whole = append(whole, span)
		}
	}
	for _, area := range s.Areas {
		for _, span := range whole {
			if overlaps(span, area) {
				list = append(list, intersection(span, area))
			}
		}
	}
	return list
}

// withGaps returns the known ranges that lie wholly within an area, and ranges without a digest for the gaps, in order.
func withGaps(area archive.Span, known []Range) (list []Range) {
	at := area.Start
	first, _ := slices.BinarySearchFunc(known, Range{Span: area}, compareStarts) // each dropped table adds areas
	for _, r := range known[first:] {
		if !within(r.Span, area) {
			break
		}
		if bytes.Compare(r.Start, at) < 0 {
			continue
		}
		if !bytes.Equal(at, r.Start) {
			list = append(list, Range{Span: archive.Span{Start: at, End: r.Start}})
		}
		list = append(list, r)
		if at = r.End; bytes.Equal(at, area.End) {
			return list
		}
	}
	return append(list, Range{Span: archive.Span{Start: at, End: area.End}})
}

// mergeSmallRanges merges adjacent ranges that have rows, while their sum is below mergeBelowBytes. A merged range has no
// digest.
func mergeSmallRanges(list []Range) (out []Range) {
	for _, r := range list {
		if n := len(out); n > 0 && out[n-1].Bytes+r.Bytes < mergeBelowBytes && out[n-1].Rows > 0 && r.Rows > 0 {
			out[n-1] = Range{Span: archive.Span{Start: out[n-1].Start, End: r.End}, Rows: out[n-1].Rows + r.Rows, Bytes: out[n-1].Bytes + r.Bytes}
			continue
		}
		out = append(out, r)
	}
	return out
}

// copyRange reads the first block of a range, stores it unless it is empty or unchanged, records it in the journal and
// reports the progress. It queues the rest of the range with add. If an unchanged block is missing, it queues the range
// again instead.
func (t *backupRun) copyRange(ctx context.Context, r Range, add func(Range)) error {
	var b archive.Block
	data, err := call(ctx, t.node, archive.CommandRead, &archive.Read{At: t.snapshot.At, Span: r.Span, Known: r.Digest}, nil, &b)
	if err != nil {
		return err
	}
	if len(b.Next) > 0 {
		add(Range{Span: archive.Span{Start: b.Next, End: r.End}})
		r.End = b.Next
	}
	r.Digest, r.Rows, r.Bytes = b.Digest, b.Rows, b.Bytes
	stored := int64(0)
	if b.Same && !t.sink.has(b.Digest) { // the block of the earlier backup is missing
		add(Range{Span: r.Span})
		return nil
	}
	if !b.Same && b.Rows > 0 {
		if stored, err = t.sink.put(b.Digest, data); err != nil {
			return err
		}
	}
	if err := t.addToJournal(r); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.storedRanges = append(t.storedRanges, r)
	if t.progress.Bytes += b.Bytes; t.progress.Bytes > t.progress.Total {
		t.progress.Total = 0 // the earlier backup was smaller, or was interrupted
	}
	t.progress.Stored += stored
	if stored == 0 {
		t.progress.Same += b.Bytes
	}
	if t.options.Progress != nil {
		t.options.Progress(t.progress)
	}
	return nil
}

// nameLayout is the time format of backup names, which sort by time.
const nameLayout = "20060102T150405.000Z"

// isTime reports whether a name is one that a backup gets.
func isTime(name string) bool {
	_, err := time.Parse(nameLayout, name)
	return err == nil
}

// nameAfter returns the name of a backup taken at a time. It sorts after the last one's even if the clock was set back since, or a
// restore would take that for the latest.
func nameAfter(last string, at time.Time) string {
	if before, err := time.Parse(nameLayout, last); err == nil && at.Sub(before) < time.Millisecond {
		at = before.Add(time.Millisecond)
	}
	return at.Format(nameLayout)
}

// newManifest returns the manifest of the stored ranges, with adjacent empty ones merged.
func (t *backupRun) newManifest() *Manifest {
	s := &t.snapshot
	at := cmp.Or(s.Time, hlc.Timestamp(s.At).Time()).UTC().Truncate(time.Microsecond)
	m := &Manifest{
		Format: Format, Name: nameAfter(t.lastName, at), Cluster: s.Cluster, ClusterFormat: s.Format, Database: t.options.Database, At: s.At, Time: at,
		Shards: s.Shards, Catalog: s.Catalog, Stored: t.progress.Stored,
	}
	slices.SortFunc(t.storedRanges, compareStarts)
	for _, r := range t.storedRanges {
		m.Rows, m.Bytes = m.Rows+r.Rows, m.Bytes+r.Bytes
		if n := len(m.Ranges); n > 0 && r.Rows == 0 && m.Ranges[n-1].Rows == 0 && bytes.Equal(m.Ranges[n-1].End, r.Start) {
			m.Ranges[n-1].End = r.End
			continue
		}
		m.Ranges = append(m.Ranges, r)
	}
	return m
}

// A Progress is the progress of a backup or a restore.
type Progress struct {
	// Bytes of keys and values have been read or written. Total is their final number, 0 if it is
	// unknown. A backup estimates Total from earlier backups, and sets it to 0 once Bytes exceeds it.
	Bytes, Total int64
	// Stored is how many bytes a backup has added to its folder. Same is how many of Bytes the folder
	// had already.
	Stored, Same int64
	// Verifying says that the restored rows are being compared with the backup.
	Verifying bool
}

// defaultWorkers is how many ranges are processed at a time.
const defaultWorkers = 4

// A sink receives a backup. put is safe for concurrent use.
type sink interface {
	// put stores a block, and returns how many bytes it has written: 0 if the block exists.
	put(digest, data []byte) (int64, error)
	// has reports whether an earlier backup has stored a block.
	has(digest []byte) bool
	// finish syncs all blocks, and then writes the manifest.
	finish(m *Manifest) error
}
