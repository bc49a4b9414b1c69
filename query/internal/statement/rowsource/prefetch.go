package rowsource

import (
	"context"
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/txn"
)

// prefetchedSpans are sorted spans with all their rows.
type prefetchedSpans struct {
	spans []meta.Span
	rows  []txn.Row
}

// maxPrefetches bounds the results of Prefetch that a query keeps. A subquery can call it for each row.
const maxPrefetches = 4

var _ exec.LocalSource = (*Transaction)(nil)

// ReadsDirectly implements exec.LocalSource.
func (s *Transaction) ReadsDirectly(first, last string) bool {
	return s.Tx.LeadsKeys(first, last)
}

// Prefetch implements exec.LocalSource.
func (s *Transaction) Prefetch(ctx context.Context, spans []meta.Span, keys []string, limit int) (bool, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	read := s.Tx.ScanLocal
	if keys != nil && s.LocksRange(keys[0], keys[len(keys)-1]) {
		read = s.lockRange
	}
	rows, ok, err := read(ctx, spans, keys, limit)
	if !ok || err != nil {
		return false, err
	}
	if len(s.prefetched) == maxPrefetches {
		s.prefetched = slices.Delete(s.prefetched, 0, 1)
	}
	s.prefetched = append(s.prefetched, prefetchedSpans{spans, rows})
	return true, nil
}

// LocksRange reports whether Prefetch reads the possible keys of a short range by the request for their locks, which saves a round trip.
func (s *Transaction) LocksRange(first, last string) bool {
	p := s.lockPlan()
	return p != nil && s.Locks.Change.locksAll() && s.Locks.Change.IsRange && p.Changed.Has(first) && s.IsRemote(first, last)
}

// rowsPerFetch is how many wide rows lockRange reads at once, if they have not fitted in the reply with their locks.
const rowsPerFetch = 32

// lockRange locks and returns the rows at some keys.
func (s *Transaction) lockRange(ctx context.Context, _ []meta.Span, keys []string, _ int) (rows []txn.Row, ok bool, err error) {
	inOrder := slices.SortedFunc(slices.Values(keys), catalog.CompareValues) // as rowwriter.ChangedRows.Lock
	if err := lockwait.LockWith(ctx, s.Tx, inOrder, txn.LockOptions{Mode: s.Locks.Change.Mode, Existing: true, Values: true}); err != nil {
		return nil, false, err
	}
	for part := range slices.Chunk(keys, rowsPerFetch) {
		if err := s.Tx.Prefetch(ctx, part); err != nil {
			return nil, false, err
		}
		for _, key := range part {
			data, found, err := s.Tx.Get(ctx, key)
			if err != nil {
				return nil, false, err
			}
			if found {
				rows = append(rows, txn.Row{Key: key, Value: data})
			}
		}
	}
	return rows, true, nil
}

// ReadRange calls visit for the first or the last n rows in [start, end), in ascending order, if they are on this node.
func (s *Transaction) ReadRange(ctx context.Context, start, end string, n int, last bool, visit func(key string, data []byte)) (bool, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	span := meta.Span{Start: start, End: end}
	if ok, err := s.Tx.ScanLocalEdge(ctx, span, n, last, visit); ok || err != nil || !s.Tx.Wrote(start, end) {
		return ok, err
	}
	rows, ok, err := s.Tx.ScanLocal(ctx, []meta.Span{span}, nil, n-1)
	for i := 0; ok && i < len(rows); i++ {
		visit(rows[i].Key, rows[i].Value)
	}
	return ok, err
}

// EdgeRows is txn.Tx.ScanLocalEdge.
func (s *Transaction) EdgeRows(ctx context.Context, start, end string, n int, last bool, visit func(key string, data []byte)) (bool, error) {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	return s.Tx.ScanLocalEdge(ctx, meta.Span{Start: start, End: end}, n, last, visit)
}

// LocalRows is txn.Tx.GetLocal for sorted keys of one table. It reads none if Row would lock them.
func (s *Transaction) LocalRows(ctx context.Context, keys []string, visit func(key string, data []byte) bool) (int, error) {
	c := s.changeOf(s.scan)
	if s.lockOf(s.scan) != nil || slices.ContainsFunc(keys, func(key string) bool { return c.locksRow(s.Tx, key) }) {
		return 0, nil
	}
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	return s.Tx.GetLocal(ctx, keys, visit)
}

// PrefetchKeys reads or locks rows of one table in one round trip, as Row is about to do one by one. The keys are in order.
func (s *Transaction) PrefetchKeys(ctx context.Context, keys []string) error {
	defer s.Tx.ReadBefore(s.Tx.ReadBefore(s.Before))
	if _, err := s.lockBeforeRead(ctx, keys...); err != nil {
		return err
	}
	c := s.changeOf(s.scan)
	switch {
	case !c.locksAll() || !s.scan.Table.Has(keys[0]):
		return s.Tx.Prefetch(ctx, keys)
	case c.OnlyFree:
		return nil
	case c.MayReject:
		s.Locks.noteTentative(s.Tx, keys...)
	}
	return lockwait.LockWith(ctx, s.Tx, keys, txn.LockOptions{Mode: c.Mode, Existing: true, Values: true})
}

// IsRemote reports whether reading the keys from first to last can need messages.
func (s *Transaction) IsRemote(first, last string) bool {
	s.isSingleNode = s.isSingleNode || s.Runner.IsSingleNode()
	return !s.isSingleNode && !s.Tx.LeadsKeys(first, last)
}

// prefetchedRows returns the rows in [start, end) if Prefetch has read them all.
func (s *Transaction) prefetchedRows(start, end string) (rows []txn.Row, complete bool) {
	for _, p := range s.prefetched {
		i := sort.Search(len(p.spans), func(i int) bool { return p.spans[i].End > start })
		if i == len(p.spans) || p.spans[i].Start > start || end == "" || end > p.spans[i].End {
			continue
		}
		before := func(key string) int {
			return sort.Search(len(p.rows), func(i int) bool { return p.rows[i].Key >= key })
		}
		return p.rows[before(start):max(before(start), before(end))], true
	}
	return nil, false
}

func noRows(func(string, []byte) bool) (more bool, err error) { return false, nil }
