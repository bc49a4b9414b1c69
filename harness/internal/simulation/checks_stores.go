package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A replica is the store of a shard on a machine.
type replica struct {
	*mvcc.Store
	m *machine
}

// eachShard calls visit with the replicas of each shard that has rows, up to the first error.
func (w *world) eachShard(visit func(*meta.Shard, []replica) error) error {
	running := w.running()
	for _, s := range w.view().Shards() {
		if s.ID == meta.MetaShard {
			continue
		}
		var list []replica
		for _, member := range s.Members {
			i := slices.IndexFunc(running, func(p *process) bool { return p.m.id == member.Node })
			if i < 0 {
				return fmt.Errorf("%v: node %d does not run", s, member.Node)
			}
			r, err := running[i].Cluster().Replica(s.ID)
			if err != nil {
				return fmt.Errorf("%v: %w", running[i].m, err)
			}
			list = append(list, replica{r.Store().(*mvcc.Store), running[i].m})
		}
		if err := visit(s, list); err != nil {
			return fmt.Errorf("shard %d: %w", s.ID, err)
		}
	}
	return nil
}

// leftoverTransactions returns an error if a replica has intents, open provisional versions or records.
func (w *world) leftoverTransactions() error {
	return w.eachShard(func(s *meta.Shard, list []replica) (err error) {
		for _, r := range list {
			r.Records(func(record *mvcc.Record) bool {
				err = fmt.Errorf("%v has the record of %v, %v", r.m, record.Txn, record.Status)
				return false
			})
			r.OpenTransactions(s.Span.Start, s.Span.End, func(txn id.Txn, _ hlc.Timestamp) bool {
				err = fmt.Errorf("%v has writes of %v", r.m, txn)
				return false
			})
		}
		return err
	})
}

// replicaDifference returns an error unless the replicas of each shard have the same versions, and the same size if that is replicated.
func (w *world) replicaDifference() error {
	return w.eachShard(func(s *meta.Shard, list []replica) error {
		var threshold hlc.Timestamp
		for _, r := range list {
			threshold = max(threshold, r.State().Threshold)
		}
		want, err := list[0].versions(s.Span, threshold)
		for _, r := range list[1:] {
			got, readErr := r.versions(s.Span, threshold)
			if err = errors.Join(err, readErr); err != nil {
				return err
			}
			for i := range max(len(got), len(want)) {
				if i >= min(len(got), len(want)) || got[i] != want[i] {
					return fmt.Errorf("%v has %.200q, %v has %.200q", r.m, got[i:min(i+1, len(got))], list[0].m, want[i:min(i+1, len(want))])
				}
			}
			if size, wantSize := r.replicatedSize(), list[0].replicatedSize(); size != wantSize {
				return fmt.Errorf("%v has the size %s, %v has %s", r.m, size, list[0].m, wantSize)
			}
		}
		return err
	})
}

// replicatedSize describes a replica's size with its histogram, unless each replica counts for itself.
func (r replica) replicatedSize() string {
	if !r.IsSizeReplicated() {
		return "of its own"
	}
	parts := []string{fmt.Sprint(r.BytesIn("", ""))}
	for _, key := range r.RowKeys() {
		parts = append(parts, fmt.Sprintf("%d below %q", r.BytesIn("", key), key))
	}
	return strings.Join(parts, ", ")
}

// versions returns what a replica has in a span: the rows at the GC threshold, and all later versions. Each replica removes earlier ones
// at its own pace.
func (r replica) versions(span meta.Span, threshold hlc.Timestamp) (list []string, err error) {
	reader, err := r.Reader()
	if err != nil {
		return nil, err
	}
	add := func(key string, v *mvcc.Version) bool {
		list = append(list, fmt.Sprintf("%s at %v, deleted %t: %s", key, v.TS, v.Deleted, v.Value))
		return true
	}
	reader.IncludeAttachments(true)
	_, err = reader.Scan(span.Start, span.End, threshold, 0, add)
	err = errors.Join(err, reader.Versions(span.Start, span.End, threshold, hlc.Max, add), reader.Close())
	return list, err
}

// keys returns the keys of the rows in a span, without the catalog. It returns fewer if the store is closed meanwhile.
func (r replica) keys(span meta.Span) (list []string) {
	reader, err := r.Reader()
	if err != nil {
		return nil
	}
	defer func() { _ = reader.Close() }()
	reader.IncludeAttachments(true)
	_, _ = reader.Scan(span.Start, span.End, hlc.Max, 0, func(key string, _ *mvcc.Version) bool {
		if key > catalog.Prefix {
			list = append(list, strings.Clone(key))
		}
		return true
	})
	return list
}

// excessiveDurableIndex returns an error if a store claims to be durable beyond what it has applied, as a destroyed one might.
// The log would be truncated up to there.
func (w *world) excessiveDurableIndex() error {
	for _, p := range w.running() {
		for _, s := range p.stores {
			if s := s.(*mvcc.Store); s.Durable() > s.Applied() {
				return fmt.Errorf("%v: a store is durable up to %d, and has applied %d", p.m, s.Durable(), s.Applied())
			}
		}
	}
	return nil
}
