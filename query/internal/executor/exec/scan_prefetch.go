package exec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
)

// A keyPrefetcher is a Source whose rows can be on other nodes, where each read by key takes a round trip.
type keyPrefetcher interface {
	IsRemote(first, last string) bool
	// PrefetchKeys fetches the rows at keys at once, for the next calls of Open.
	PrefetchKeys(ctx context.Context, keys []string) error
}

// A localKeySource is a Source that reads many rows on this node in one step.
type localKeySource interface {
	// LocalRows calls visit for the rows at some of the leading sorted keys, and returns how many keys these are. For 0 the rows do not count.
	LocalRows(ctx context.Context, keys []string, visit func(key string, data []byte) bool) (int, error)
}

// minLocalKeys is from how many keys one step is faster than one for each.
const minLocalKeys = 4

// readLocalKeys reads the single keys at the beginning of s.spans in one step, as far as it can. It returns their number.
func (s *scanIter) readLocalKeys() (int, error) {
	source, ok := s.r.input.Source.(localKeySource)
	if !ok || s.prefetched > 0 || len(s.spans) < shortcut.LocalGet.Limit(minLocalKeys) || s.stopsEarly() || s.search != nil {
		return 0, nil
	}
	s.keys = s.keys[:0]
	for _, at := range s.spans[:min(len(s.spans), s.size-len(s.ends)/2)] {
		if !at.isKey() {
			break
		}
		s.keys = append(s.keys, at.start)
	}
	if len(s.keys) < shortcut.LocalGet.Limit(minLocalKeys) {
		return 0, nil
	}
	bytes, ends, stored := len(s.bytes), len(s.ends), s.stored
	n, err := source.LocalRows(s.r.ctx, s.keys, s.visit)
	shortcut.LocalGet.Count(n > 0)
	if s.spans = s.spans[n:]; n == 0 {
		s.bytes, s.ends, s.stored = s.bytes[:bytes], s.ends[:ends], stored
	}
	return n, err
}

// maxPrefetchedKeys bounds the keys of a request.
const maxPrefetchedKeys = 1 << 10

func (s span) isKey() bool {
	return len(s.end) == len(s.start)+1 && s.end[len(s.start)] == 0 && s.end[:len(s.start)] == s.start
}

// prefetchKeys announces the reads of the single keys at the beginning of some spans, up to a limit. It returns their number.
func (r *run) prefetchKeys(spans []span, limit int) (n int, err error) {
	source, ok := r.input.Source.(keyPrefetcher)
	if !ok {
		return len(spans), nil
	}
	first, last := spans[0].start, spans[0].start
	for ; n < min(len(spans), limit, maxPrefetchedKeys) && spans[n].isKey(); n++ {
		first, last = min(first, spans[n].start), max(last, spans[n].start)
	}
	if n < 2 || !source.IsRemote(first, last) {
		return n, nil
	}
	keys := make([]string, n)
	for i := range keys {
		keys[i] = spans[i].start
	}
	return n, source.PrefetchKeys(r.ctx, keys)
}
