package salvage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

var catalogSpan = meta.Span{Start: catalog.Home, End: catalog.Prefix}

// Survivors are the open data directories of some nodes of a cluster. They must be closed.
type Survivors struct {
	nodes   []*survivor
	closers []func() error // in the order of opening
	pieces  pieces
	// threshold is the earliest time that can be read, complete that of a snapshot by default, and newest at or above the last commit.
	threshold, complete, newest hlc.Timestamp
	omitted                     map[id.Key]bool // see findOmitted
}

// Open reads the data directories of stopped nodes, and changes nothing in them. It copies their logs to the temporary directory,
// or without one to the directory fallback, unless that is "".
func Open(ctx context.Context, fallback string, dirs []string) (_ *Survivors, err error) {
	s := new(Survivors)
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	scratch, err := makeScratch(fallback)
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, func() error { return os.RemoveAll(scratch) })
	written := writeSets{}
	for i, dir := range dirs {
		if slices.ContainsFunc(dirs[:i], func(earlier string) bool { return filepath.Clean(earlier) == filepath.Clean(dir) }) {
			continue
		}
		if err := s.add(ctx, dir, filepath.Join(scratch, strconv.Itoa(i)), written); err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
	}
	s.pieces = piecesOf(s.nodes)
	if slices.ContainsFunc(s.pieces, func(p piece) bool { return p.store == nil && p.Overlaps(catalogSpan) }) {
		return nil, errors.New("no directory has a replica of the catalog, which defines the tables: add the directories of other nodes, or restore a backup")
	}
	return s, s.recoverCommits(ctx, written)
}

// recoverCommits runs transaction recovery, and finds out what snapshots of which times can have.
func (s *Survivors) recoverCommits(ctx context.Context, written writeSets) error {
	recovered, err := recoverTransactions(s.pieces)
	if err != nil {
		return err
	}
	var closed hlc.Timestamp
	for p := range s.pieces.stored {
		s.threshold = max(s.threshold, p.store.State().Threshold)
		closed = max(closed, p.store.State().Closed)
	}
	for _, n := range s.nodes {
		for _, span := range n.closed {
			closed = max(closed, span.At)
		}
	}
	s.complete = final
	for p := range s.pieces.stored {
		if !p.isLost(s.threshold) {
			s.complete = min(s.complete, p.complete)
		}
	}
	recent, err := findRecentCommits(ctx, s.pieces, min(s.complete, closed))
	if err != nil {
		return err
	}
	s.newest = recent.newest
	s.complete = min(s.complete, s.newest)
	s.omitted, err = s.findOmitted(recent, written, recovered)
	return err
}

func (s *Survivors) add(ctx context.Context, dir, scratch string, written writeSets) error {
	release, err := lock(dir)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, release)
	if err := copyDirectory(ctx, dir, scratch); err != nil {
		return err
	}
	n, err := replay(ctx, scratch, written)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, n.engine.Close)
	s.nodes = append(s.nodes, n)
	if n.cluster != s.nodes[0].cluster {
		return fmt.Errorf("it belongs to cluster %#x, and the first directory to cluster %#x", n.cluster, s.nodes[0].cluster)
	}
	return nil
}

// Close releases the directories, and removes their copies.
func (s *Survivors) Close() (err error) {
	for _, release := range slices.Backward(s.closers) {
		err = errors.Join(err, release())
	}
	s.closers = nil
	return err
}

// Do executes a command of a backup, as archive.Server does.
func (s *Survivors) Do(_ context.Context, command string, message []byte) ([]byte, error) {
	switch command {
	case archive.CommandBegin:
		return archive.ServeCommand(message, func(q *archive.Begin, _ []byte) (*archive.Snapshot, []byte, error) {
			a, err := s.begin(q)
			return a, nil, err
		})
	case archive.CommandRead:
		return archive.ServeCommand(message, func(q *archive.Read, _ []byte) (*archive.Block, []byte, error) {
			b, err := archive.PackRows(q.Known, func(add func(key string, value []byte) bool) error {
				return s.scan(meta.Span{Start: string(q.Start), End: string(q.End)}, hlc.Timestamp(q.At), add)
			})
			if err != nil {
				return nil, nil, err
			}
			return b, b.Data, nil
		})
	case archive.CommandHold, archive.CommandDone: // nothing collects garbage here, or shows a status
		return archive.Encode(struct{}{}, nil)
	}
	return nil, fmt.Errorf("command %q needs a running cluster", command)
}

func (s *Survivors) begin(q *archive.Begin) (*archive.Snapshot, error) {
	at, wall := s.complete, s.complete.Time()
	switch {
	case q.Database != "":
		return nil, errors.New("a backup of data directories has all databases: choose one when you restore it")
	case q.AsOf.IsZero():
	case q.AsOf.Before(s.threshold.Time()):
		return nil, fmt.Errorf("the rows as of %s are no longer kept: the earliest time is %s", q.AsOf.UTC().Format(time.RFC3339), s.threshold.Time().UTC().Format(time.RFC3339Nano))
	case q.AsOf.After(time.Now()) && q.AsOf.Sub(s.Newest()) > time.Minute: // it would name this backup, and all later ones after it
		return nil, fmt.Errorf("%s is in the future: the directories end at about %s", q.AsOf.UTC().Format(time.RFC3339), s.Newest().UTC().Format(time.RFC3339))
	default:
		at, wall = max(s.threshold, s.complete.Add(q.AsOf.Sub(wall))), q.AsOf
	}
	a := &archive.Snapshot{Cluster: s.nodes[0].cluster, At: uint64(at), Time: wall, Catalog: archive.SpanOf(catalogSpan)}
	for _, n := range s.nodes {
		a.Format = max(a.Format, n.view.Format)
	}
	for _, p := range s.pieces {
		a.Shards = append(a.Shards, archive.SpanOf(p.Span))
	}
	rows, err := s.catalogAt(at)
	if err != nil {
		return nil, err
	}
	dropped, err := rows.DroppedSpans()
	a.Areas = archive.Areas([]meta.Span{{End: catalogSpan.Start}, catalogSpan, {Start: catalogSpan.End}}, dropped)
	return a, err
}

func (s *Survivors) catalogAt(at hlc.Timestamp) (rows catalog.Backup, err error) {
	err = s.scan(catalogSpan, at, func(key string, value []byte) bool {
		rows = append(rows, txn.Row{Key: key, Value: slices.Clone(value)})
		return true
	})
	return rows, err
}

// scan calls visit for the rows of a span at a timestamp, until it returns false.
func (s *Survivors) scan(span meta.Span, at hlc.Timestamp, visit func(key string, value []byte) bool) error {
	more := true
	for _, p := range s.pieces {
		if !more || p.store == nil || !p.Overlaps(span) {
			continue
		}
		end := p.End
		if end == "" || span.End != "" && span.End < end {
			end = span.End
		}
		r, err := p.store.Reader()
		if err != nil {
			return err
		}
		r.IncludeAttachments(true)
		var lastKey string
		err = r.Versions(max(p.Start, span.Start), end, 0, at, func(key string, v *mvcc.Version) bool {
			if key != lastKey && !s.omitted[v.Writer] {
				lastKey = key
				more = v.Deleted || visit(key, v.Value)
			}
			return more
		})
		if err := errors.Join(err, r.Close()); err != nil {
			return err
		}
	}
	return nil
}

// A Gap is a table of which a snapshot may lack commits.
type Gap struct {
	Table string // such as shop.public.orders
	// CompleteUpTo is zero if no directory has some of its rows or index entries.
	CompleteUpTo time.Time
}

// catalogName stands for the definitions of all objects, and the sequences, in a Gap.
const catalogName = "the catalog"

// Gaps returns the tables that are not complete at a timestamp, by name.
func (s *Survivors) Gaps(at hlc.Timestamp) (gaps []Gap, err error) {
	rows, err := s.catalogAt(at)
	if err != nil {
		return nil, err
	}
	behind := slices.DeleteFunc(slices.Clone(s.pieces), func(p piece) bool { return p.complete >= at })
	check := func(name string, spans []meta.Span) {
		complete := at
		for _, p := range behind {
			if slices.ContainsFunc(spans, func(span meta.Span) bool { return p.Overlaps(span) }) {
				complete = min(complete, p.complete)
			}
		}
		if complete == 0 {
			gaps = append(gaps, Gap{Table: name})
		} else if complete < at {
			gaps = append(gaps, Gap{name, complete.Time()})
		}
	}
	check(catalogName, []meta.Span{catalogSpan})
	err = rows.EachTable(func(database string, t *catalog.Table) {
		var spans []meta.Span
		for bucket := range t.Group.Buckets {
			spans = append(spans, t.Keys(bucket)) // with the pieces of large values
		}
		for _, x := range t.Indexes {
			spans = append(spans, t.IndexSpans(x.ID)...)
		}
		check(database+"."+t.SchemaName()+"."+t.Name, spans)
	})
	return gaps, err
}

// Newest returns the time of the last commit, or that of the default snapshot if it has all commits.
func (s *Survivors) Newest() time.Time { return s.newest.Time() }
