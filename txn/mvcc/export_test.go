package mvcc

import (
	"context"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
)

// KnowsEmpty reports whether the row cache knows that the spans have no version.
func (s *Store) KnowsEmpty(spans []meta.Span) bool {
	return !slices.ContainsFunc(spans, func(sp meta.Span) bool {
		outcome, _ := s.cache.Scan(&rowcache.Scan{Start: sp.Start, End: sp.End, Rows: 1, MaxBytes: math.MaxInt}) // any version is too new for it
		return outcome != rowcache.Complete
	})
}

// LearnEmpty lets the row cache find out which of the spans are empty.
func (s *Store) LearnEmpty(spans []meta.Span) (err error) {
	for i := 0; err == nil && i < len(spans); i++ {
		err = s.loadRange(context.Background(), spans[i].Start, spans[i].End, 0)
	}
	return err
}
