package cluster

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// maxBackoffWindows bounds the pause between two automatic merges at a key, and so their delay after a slow node has recovered.
const maxBackoffWindows = 16

// A mergeBackoff is the pause after an automatic merge has failed.
type mergeBackoff struct {
	pause time.Duration
	until time.Time
}

// isBackingOff reports whether the boundary at key must stay for now, because its last merge has failed.
func (s *loadSplitter) isBackingOff(key string) bool { return time.Now().Before(s.backoffs[key].until) }

// tryMerge makes one attempt to remove the boundary at key. Each failure doubles the pause before the next one.
func (s *loadSplitter) tryMerge(ctx context.Context, key, why string) error {
	err := s.n.mergeAt(ctx, key, why)
	if _, isLarge := errors.AsType[*TooLargeError](err); err == nil || isLarge {
		delete(s.backoffs, key)
		return err
	}
	pause := min(2*max(s.backoffs[key].pause, s.options.Window), maxBackoffWindows*s.options.Window)
	s.backoffs[key] = mergeBackoff{pause: pause, until: time.Now().Add(pause)}
	return err
}

// pruneBackoffs forgets the boundaries that are gone.
func (s *loadSplitter) pruneBackoffs(state *meta.State) {
	maps.DeleteFunc(s.backoffs, func(key string, _ mergeBackoff) bool {
		sh, ok := state.Locate(key)
		return !ok || sh.Span.Start != key
	})
}
