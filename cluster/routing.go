package cluster

import (
	"sync"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// A Route is the location of a shard, as far as a node knows.
type Route struct {
	Shard   meta.ShardID
	Span    meta.Span
	Members []meta.Member

	mergedInto meta.ShardID // if not 0, the shard is frozen and may have been merged into this one
}

// A routeCache holds what shards reported about themselves in replies. That may be newer than the
// node's view of the meta group.
type routeCache struct {
	mu      sync.RWMutex
	headers map[meta.ShardID]*shard.Header    // guarded by mu
	leaders map[meta.ShardID]consensus.NodeID // guarded by mu
}

// maxCachedRoutes bounds each map. A full map is cleared.
const maxCachedRoutes = 1 << 16

// recordHeader caches a header unless one of the same or a later generation is known, and reports
// whether it did.
func (r *routeCache) recordHeader(h *shard.Header) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.headers[h.Shard]; old != nil && old.Generation >= h.Generation {
		return false
	}
	if r.headers == nil || len(r.headers) >= maxCachedRoutes {
		r.headers = map[meta.ShardID]*shard.Header{}
	}
	r.headers[h.Shard] = h
	return true
}

// newerHeader returns the cached header of a shard if it is newer than the shard's record in s.
func (r *routeCache) newerHeader(id meta.ShardID, s *meta.State) (*shard.Header, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	h, ok := r.headers[id]
	if !ok {
		return nil, false
	}
	if sh, known := s.Shard(id); (known && sh.Generation >= h.Generation) || s.Merged(id) {
		return nil, false
	}
	return h, ok
}

// setLeader records the leader of a shard, 0 if it is unknown. It usually finds it unchanged, and
// then only takes the read lock.
func (r *routeCache) setLeader(id meta.ShardID, n consensus.NodeID) {
	r.mu.RLock()
	same := r.leaders[id] == n
	r.mu.RUnlock()
	if same {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leaders == nil || len(r.leaders) >= maxCachedRoutes {
		r.leaders = map[meta.ShardID]consensus.NodeID{}
	}
	r.leaders[id] = n
}

// leader returns the cached leader of a shard, 0 if it is unknown.
func (r *routeCache) leader(id meta.ShardID) consensus.NodeID {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.leaders[id]
}

// Locate returns the shard that contains a key, as far as this node knows: from its view of the
// meta group and, where that is outdated, from the headers that shards reported. It returns false
// if no shard is known to contain the key. The Route's Span contains the key.
func (n *Node) Locate(key string) (Route, bool) {
	route, ok := n.locate(key)
	if ok && !route.Span.Contains(key) { // a split moved the key to the right, and only an old span of that shard is known
		route.Span = meta.Span{Start: key, End: key + "\x00"}
	}
	return route, ok
}

// locate is Locate without the guarantee that the Route's Span contains the key.
func (n *Node) locate(key string) (Route, bool) {
	s := n.view.state.Load()
	sh, ok := s.Locate(key)
	if !ok {
		return Route{}, false
	}
	route := Route{Shard: sh.ID, Span: sh.Span, Members: sh.Members}
	// After a split the header names the new shard to the right. It is on the same nodes until the
	// meta group knows better.
	for range maxRightHops {
		h, ok := n.routeCache.newerHeader(route.Shard, s)
		switch {
		case !ok:
			return route, true
		case h.Frozen != 0 && (h.Right == 0 || h.Span.Contains(key)):
			if left, ok := n.routeCache.newerHeader(h.Into, s); ok && left.Covers(h.Span) {
				return Route{Shard: h.Into, Span: left.Span, Members: route.Members}, true
			}
			return Route{route.Shard, h.Span, route.Members, h.Into}, true // until the merge is carried out
		case h.Span.Contains(key):
			return Route{Shard: route.Shard, Span: h.Span, Members: route.Members}, true
		case key < h.Span.Start || h.Right == 0:
			return route, true
		}
		next := Route{Shard: h.Right, Span: meta.Span{Start: h.Span.End, End: route.Span.End}, Members: route.Members}
		if sh, ok := s.Shard(h.Right); ok {
			next = Route{Shard: sh.ID, Span: sh.Span, Members: sh.Members}
		}
		route = next
	}
	return route, true
}

// maxRightHops bounds the splits that Locate follows before the meta group has recorded them.
const maxRightHops = 64

// Parts returns the shards that overlap span, by start, as far as this node knows. Each Route's
// Span is cut to span. Keys that are in no shard are omitted.
func (n *Node) Parts(span meta.Span) []Route {
	var list []Route
	for from := span.Start; ; {
		r, ok := n.Locate(from)
		if !ok {
			// No shard contains from: continue with the next one.
			next := n.view.state.Load().In(meta.Span{Start: from, End: span.End})
			if len(next) == 0 || next[0].Span.Start <= from {
				return list
			}
			from = next[0].Span.Start
			continue
		}
		end := r.Span.End
		if span.End != "" && (end == "" || end > span.End) {
			end = span.End
		}
		r.Span = meta.Span{Start: from, End: end}
		list = append(list, r)
		if end == span.End || end <= from {
			return list
		}
		from = end
	}
}
