package cluster

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A loadFrame is the difference between the loads that the receiver has confirmed and the current
// ones.
type loadFrame struct {
	from, number uint64 // from 0 starts with no loads
	changed      map[meta.ShardID]shardLoad
	removed      []meta.ShardID
	result       map[meta.ShardID]shardLoad // loads after the frame, for the sender only
}

// nextFrame returns a frame with the loads that node to, the leader of the meta group, does not
// have yet, and marks it as in flight. It returns nil if there are none or another frame is in
// flight.
func (m *loadMeter) nextFrame(to consensus.NodeID) *loadFrame {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nextFrameOf(to, m.roundedLoads)
}

// nextFrameOf implements nextFrame: it builds the frame from the difference between loads() and the loads that node
// to has confirmed. A new receiver gets all loads. mu must be held.
func (m *loadMeter) nextFrameOf(to consensus.NodeID, loads func() map[meta.ShardID]shardLoad) *loadFrame {
	if to != m.receiver {
		m.receiver, m.confirmed, m.confirmedLoads, m.pending = to, 0, nil, false
	}
	if m.pending || m.confirmed != 0 && !m.changed {
		return nil
	}
	m.changed, m.rolesChanged = false, false
	now := loads()
	f := &loadFrame{from: m.confirmed, number: m.confirmed + 1, changed: map[meta.ShardID]shardLoad{}}
	next := make(map[meta.ShardID]shardLoad, len(now))
	for id, l := range now {
		if old, ok := m.confirmedLoads[id]; ok && l.almostEquals(old) {
			next[id] = old
			continue
		}
		f.changed[id], next[id] = l, l
	}
	for id := range m.confirmedLoads {
		if _, ok := now[id]; !ok {
			f.removed = append(f.removed, id)
		}
	}
	if f.from != 0 && len(f.changed)+len(f.removed) == 0 {
		return nil
	}
	m.pending, f.result = true, next
	return f
}

// frameAnswered records the receiver's status for a frame, and allows the next one. An applied
// frame becomes the base of the next one; after a gap the next one has all loads. f is nil for a heartbeat
// without a frame, which can also reveal a gap.
func (m *loadMeter) frameAnswered(to consensus.NodeID, f *loadFrame, status byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if to != m.receiver || f != nil && f.from != m.confirmed || f == nil && (m.pending || status != frameGap) {
		return
	}
	m.pending = false
	switch status {
	case frameApplied:
		m.confirmed, m.confirmedLoads = f.number, f.result
	case frameGap:
		m.confirmed, m.confirmedLoads = 0, nil
	default: // the frame may be lost
		m.changed, m.rolesChanged = true, true
	}
}

// The status of a loadFrame, as reported by the leader of the meta group.
const (
	frameUnknown = iota // no frame, or no reply
	frameApplied        // the loads are recorded
	frameGap            // a frame is missing: send all loads
)

// append encodes a frame:
//
//	from | number | count | changed shards | count | ids of removed shards
//
// A changed shard is the difference of its id to the previous one, twice the id of a stopped
// replica plus one if the replica leads, the gauges of operations, CPU and bytes, and the main
// client. All numbers are varints.
func (f *loadFrame) append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, f.from), f.number)
	ids := slices.Sorted(maps.Keys(f.changed))
	b = binary.AppendUvarint(b, uint64(len(ids)))
	last := meta.ShardID(0)
	for _, id := range ids {
		l := f.changed[id]
		what := uint64(l.stopped) << 1
		if l.leads {
			what |= 1
		}
		for _, v := range []uint64{uint64(id - last), what, uint64(l.ops), uint64(l.cpu), uint64(l.bytes), uint64(l.client)} {
			b = binary.AppendUvarint(b, v)
		}
		last = id
	}
	b = binary.AppendUvarint(b, uint64(len(f.removed)))
	for _, id := range f.removed {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

func decodeLoadFrame(b []byte) (*loadFrame, error) {
	r := codec.Read(b)
	f := &loadFrame{from: r.Uvarint(), number: r.Uvarint(), changed: map[meta.ShardID]shardLoad{}}
	id := meta.ShardID(0)
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		id += meta.ShardID(r.Uvarint())
		what := r.Uvarint() // the id of a stopped replica, and whether the replica leads
		l := shardLoad{leads: what&1 != 0, stopped: consensus.ReplicaID(what >> 1)}
		for _, g := range []*gauge{&l.ops, &l.cpu, &l.bytes} {
			v := r.Uvarint()
			if v > maxGauge {
				r.Fail()
			}
			*g = gauge(v)
		}
		l.client = consensus.NodeID(r.Uvarint())
		f.changed[id] = l
	}
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		f.removed = append(f.removed, meta.ShardID(r.Uvarint()))
	}
	if err := r.End(); err != nil || f.number <= f.from {
		return nil, fmt.Errorf("cluster: load frame %d after %d, of %d bytes, is %w", f.number, f.from, len(b), codec.ErrMalformed)
	}
	return f, nil
}
