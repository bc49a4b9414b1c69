package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"sort"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

// RestoreOptions configures Restore. A zero field selects its default.
type RestoreOptions struct {
	// Name is the name of the backup. Default: the latest that has Database.
	Name string
	// Database is the database to restore, as a new one. With Table, it is the database that has the
	// table, which is restored into the first database of the cluster. As is the new name; default: the
	// old one. Without Database everything in the backup is restored, into an empty cluster.
	Database, Table, As string
	// Bare restores a table without its foreign keys, triggers and policies, and a table or a database without what belongs to roles
	// that the cluster lacks. By default a restore fails, and changes nothing, unless it can restore all of these.
	Bare bool
	// Verify reads the restored rows before they become visible, and compares them with the backup.
	Verify bool
	// Workers is how many blocks are written at a time. Default: 16.
	Workers int
	// Progress is called after each range with the progress of the restore.
	Progress func(Progress)
	_        struct{}
}

const (
	// defaultWriters is more than defaultWorkers, because writes mostly wait for the disk.
	defaultWriters = 16
	// recordEvery is the number of ranges after which the cluster records the progress. After an interruption, the
	// ranges since then are written again.
	recordEvery = 16
)

// Restore restores a backup. The rows become visible together, at the end. After an interruption, call
// it again with the same backup and names to continue, or call Cancel to remove what it has written.
func Restore(ctx context.Context, n Node, from *Folder, o RestoreOptions) (*Manifest, error) {
	r, err := newRestoreRun(from, n, &o)
	if err != nil {
		return nil, err
	}
	if o.Table != "" && !o.Bare {
		r.request.Version = archive.VersionTableRules
	}
	workers := workersOrDefault(o.Workers, defaultWriters)
	// Check all blocks before the first write. Which blocks a table or a database needs is only known
	// after the cluster has prepared the restore.
	whole := r.request.Database+r.request.Table == ""
	if whole {
		err = from.verifyBlocks(ctx, r.manifest.Ranges, workers, o.Progress)
	}
	if err == nil {
		err = r.prepare(ctx)
	}
	if err == nil && !whole {
		err = from.verifyBlocks(ctx, r.ranges, workers, o.Progress)
	}
	if err != nil {
		return nil, err
	}
	if err := processInParallel(ctx, workers, r.ranges, r.writeRange); err != nil {
		return nil, err
	}
	if o.Verify {
		r.progress.Bytes, r.progress.Verifying = 0, true
		if err := processInParallel(ctx, workers, r.ranges, r.verifyRange); err != nil {
			return nil, err
		}
	}
	var none struct{}
	_, err = call(ctx, n, archive.CommandFinish, &r.request, r.catalog, &none)
	return r.manifest, err
}

// Cancel cancels an interrupted restore: the cluster removes what it has written.
func Cancel(ctx context.Context, n Node, from *Folder, o RestoreOptions) error {
	r, err := newRestoreRun(from, n, &o)
	if err != nil {
		return err
	}
	var none struct{}
	_, err = call(ctx, n, archive.CommandCancel, &r.request, r.catalog, &none)
	return err
}

// A restoreRun is a running restore.
type restoreRun struct {
	node     Node
	options  *RestoreOptions
	from     *Folder
	manifest *Manifest
	request  archive.Prepare
	catalog  []byte // the blocks of the catalog, concatenated

	prepared      archive.Prepared
	writtenBefore map[string]bool // ranges written before an interruption, by their start
	ranges        []Range

	mu         sync.Mutex
	progress   Progress // guarded by mu
	unrecorded [][]byte // starts of ranges that the cluster has not recorded yet; guarded by mu
}

// newRestoreRun reads the manifest and the catalog of a backup, and builds the request of a restore. It fills in the
// defaults of o.Database and o.As.
func newRestoreRun(from *Folder, n Node, o *RestoreOptions) (*restoreRun, error) {
	m, err := from.manifestToRestore(o.Name, o.Database)
	if err != nil {
		return nil, err
	}
	if m.Database != "" && o.Database == "" { // the backup only has this database
		o.Database = m.Database
	}
	if o.As = cmp.Or(o.As, o.Table, o.Database); o.As != "" && o.Table+o.Database == "" {
		return nil, fmt.Errorf("backup: restore as %q: no table or database to restore is named", o.As)
	}
	if o.Bare && o.Table+o.Database == "" {
		return nil, errors.New("backup: a bare restore is of one table or database, and none is named")
	}
	// With another backup or another name, it is another restore.
	id := sha256.Sum256([]byte(m.Name + "\x00" + o.Database + "\x00" + o.Table + "\x00" + o.As))
	r := &restoreRun{node: n, options: o, from: from, manifest: m, writtenBefore: map[string]bool{}}
	r.request = archive.Prepare{Version: archive.Version, ID: hex.EncodeToString(id[:8]), Spans: m.Shards, Format: m.ClusterFormat, Database: o.Database, Table: o.Table, As: o.As, Bare: o.Bare}
	for _, part := range m.Ranges {
		if part.Rows > 0 && overlaps(part.Span, m.Catalog) {
			b, err := from.readBlock(part.Digest)
			if err != nil {
				return nil, err
			}
			r.catalog = append(r.catalog, b...)
		}
	}
	return r, nil
}

// manifestToRestore returns the manifest with a name, or else the latest that has a database. A backup of one database also has the
// definitions of all others, so a restore of another from it would create empty tables.
func (f *Folder) manifestToRestore(name, database string) (*Manifest, error) {
	has := func(m *Manifest) bool { return m.Database == "" || m.Database == database }
	latest, err := f.Manifest(name)
	switch {
	case err != nil || has(latest) || (name != "" && database == ""):
		return latest, err
	case name != "":
		return nil, fmt.Errorf("backup %s has only database %q, not %q", name, latest.Database, database)
	}
	names, err := f.latestFirst()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		switch m, err := f.readManifest(name); {
		case err != nil:
			return nil, fmt.Errorf("%w; name the backup with --at", err)
		case database == "" && m.Database != latest.Database:
			return nil, fmt.Errorf("backup: the latest backup in %s has only database %q, and others have more: choose one with --database or --at", f.dir, latest.Database)
		case has(m):
			return m, nil
		}
	}
	if database != "" {
		return nil, fmt.Errorf("backup: no backup in %s has database %q", f.dir, database)
	}
	return latest, nil
}

// readBlock reads a block, and checks it against its digest.
func (f *Folder) readBlock(digest []byte) ([]byte, error) {
	b, err := f.read(blockName(digest))
	if err == nil {
		_, err = archive.Unpack(b, digest)
	}
	if err != nil {
		return nil, fmt.Errorf("backup: block %s/%s: %w", f.dir, blockName(digest), err)
	}
	return b, nil
}

// prepare starts or continues the restore in the cluster, and finds the ranges that it needs and those that are written
// already.
func (r *restoreRun) prepare(ctx context.Context) error {
	if _, err := call(ctx, r.node, archive.CommandPrepare, &r.request, r.catalog, &r.prepared); err != nil {
		return err
	}
	for _, start := range r.prepared.Done {
		r.writtenBefore[string(start)] = true
	}
	for _, part := range r.manifest.Ranges {
		for _, to := range r.prepared.Plan.Parts {
			if part.Rows > 0 && overlaps(part.Span, to.Span) {
				r.ranges = append(r.ranges, part)
				r.progress.Total += part.Bytes
				break
			}
		}
	}
	r.ranges = interleave(r.ranges, r.manifest.Shards)
	return nil
}

// interleave alternates ranges of different shards, so that all shards, and the nodes that lead them, write at the same
// time. In order of their keys one shard would follow the other. Both lists are in order.
func interleave(ranges []Range, shards []archive.Span) []Range {
	lists := make([][]Range, len(shards)+1)
	for _, r := range ranges {
		i := sort.Search(len(shards), func(i int) bool { return bytes.Compare(shards[i].Start, r.Start) > 0 })
		lists[i] = append(lists[i], r)
	}
	out := make([]Range, 0, len(ranges))
	for len(out) < len(ranges) {
		for i, list := range lists {
			if len(list) > 0 {
				out, lists[i] = append(out, list[0]), list[1:]
			}
		}
	}
	return out
}

// writeRange sends a block to the cluster, unless it was written before an interruption. It passes on earlier written
// ranges for the cluster to record, and reports the progress.
func (r *restoreRun) writeRange(ctx context.Context, part Range, _ func(Range)) error {
	if !r.writtenBefore[string(part.Start)] {
		b, err := r.from.read(blockName(part.Digest)) // the node compares it with its digest once more
		if err != nil {
			return fmt.Errorf("backup: %w", err)
		}
		var none struct{}
		q := archive.Write{ID: r.request.ID, Attempt: r.prepared.Attempt, Start: part.Start, Digest: part.Digest, Done: r.takeUnrecorded()}
		if _, err := call(ctx, r.node, archive.CommandWrite, &q, b, &none); err != nil {
			return err
		}
		r.mu.Lock()
		r.unrecorded = append(r.unrecorded, part.Start)
		r.mu.Unlock()
	}
	r.reportProgress(part.Bytes)
	return nil
}

// takeUnrecorded removes and returns the starts of the written ranges that the cluster should record with the next write:
// none until there are recordEvery.
func (r *restoreRun) takeUnrecorded() (list [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.unrecorded) >= recordEvery {
		list, r.unrecorded = r.unrecorded, nil
	}
	return list
}

// reportProgress adds bytes to the progress, and calls the callback.
func (r *restoreRun) reportProgress(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.Bytes += bytes
	if r.options.Progress != nil {
		r.options.Progress(r.progress)
	}
}

// verifyRange compares the digest of a range with that of its restored rows in the cluster, and reports the progress. It
// returns errRowsDiffer if they differ.
func (r *restoreRun) verifyRange(ctx context.Context, part Range, _ func(Range)) error {
	b, err := r.from.readBlock(part.Digest)
	if err != nil {
		return err
	}
	raw, err := archive.Unpack(b, part.Digest)
	if err != nil {
		return err
	}
	list, err := r.prepared.Plan.Relocate(part.Span, raw)
	if err != nil {
		return err
	}
	for _, want := range list {
		var b archive.Block
		if _, err := call(ctx, r.node, archive.CommandRead, &archive.Read{Span: want.Span, Known: want.Digest}, nil, &b); err != nil {
			return err
		}
		if !bytes.Equal(b.Digest, want.Digest) || len(b.Next) > 0 {
			return fmt.Errorf("backup: verification of the range at key %x failed: %w", want.Start, errRowsDiffer)
		}
	}
	r.reportProgress(part.Bytes)
	return nil
}

// errRowsDiffer reports that restored rows differ from the backup.
var errRowsDiffer = errors.New("the restored rows differ from the backup")

// Verify checks all blocks of a backup. The error names those that are damaged or missing.
func Verify(ctx context.Context, from *Folder, name string, o CreateOptions) (*Manifest, error) {
	m, err := from.Manifest(name)
	if err != nil {
		return nil, err
	}
	return m, from.verifyBlocks(ctx, m.Ranges, workersOrDefault(o.Workers, defaultWorkers), o.Progress)
}

// verifyBlocks checks the blocks of ranges. The error names those that are damaged or missing.
func (f *Folder) verifyBlocks(ctx context.Context, ranges []Range, workers int, report func(Progress)) error {
	var mu sync.Mutex
	at := Progress{Verifying: true}
	for _, r := range ranges {
		at.Total += r.Bytes
	}
	var bad []error
	err := processInParallel(ctx, workers, ranges, func(_ context.Context, r Range, _ func(Range)) error {
		var err error
		if r.Rows > 0 {
			_, err = f.readBlock(r.Digest)
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			bad = append(bad, err)
		}
		at.Bytes += r.Bytes
		if report != nil {
			report(at)
		}
		return nil
	})
	return errors.Join(append(bad, err)...)
}
