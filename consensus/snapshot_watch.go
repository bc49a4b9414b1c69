package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// snapshotSilence is how long the other node of a snapshot may send no heartbeats. The connection to a frozen process
// stays open, and the stream would keep one of the node's few slots until Options.SnapshotTimeout. The limit is well
// above the default of Options.StallTimeout, because staging a snapshot can stall a slow disk for a while.
const snapshotSilence = 5 * time.Second

// A snapshotStream is a snapshot in transit to or from a node.
type snapshotStream struct {
	node   NodeID
	cancel context.CancelCauseFunc
}

// watch returns the context of a snapshot stream to or from a node. It ends after Options.SnapshotTimeout, or when
// the node falls silent. The caller must call end.
func (s *snapshotter) watch(ctx context.Context, node NodeID) (_ context.Context, end func()) {
	ctx, stopTimer := context.WithTimeout(ctx, s.h.opts.SnapshotTimeout)
	ctx, cancel := context.WithCancelCause(ctx)
	stream := &snapshotStream{node, cancel}
	s.h.MonitorNode(node, true) // a new replica has no configuration that references the sender
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams = append(s.streams, stream)
	return ctx, func() {
		stopTimer()
		s.h.MonitorNode(node, false)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.streams = slices.DeleteFunc(s.streams, func(other *snapshotStream) bool { return other == stream })
	}
}

// cancelSilent cancels the streams whose other node has been silent for snapshotSilence.
func (s *snapshotter) cancelSilent() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stream := range s.streams {
		if silentFor, _, silent := s.h.Silence(stream.node); silent && silentFor >= snapshotSilence {
			stream.cancel(fmt.Errorf("node %d has sent no heartbeat for %v", stream.node, silentFor))
		}
	}
}
