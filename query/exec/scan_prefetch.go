package exec

import "context"

// A keyPrefetcher is a Source whose rows can be on other nodes, where each read by key takes a round trip.
type keyPrefetcher interface {
	IsRemote(first, last string) bool
	// PrefetchKeys fetches the rows at keys at once, for the next calls of Open.
	PrefetchKeys(ctx context.Context, keys []string) error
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
