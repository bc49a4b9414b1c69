package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A Delta is the difference between two States.
type Delta struct {
	Whole   bool   // starts from the zero State
	Since   uint64 // index of the State that it starts from
	Index   uint64 // index of the State that it leads to
	changes []change
}

// Empty reports whether the delta changes nothing but the index.
func (d *Delta) Empty() bool { return len(d.changes) == 0 && !d.Whole }

// Whole returns the delta from the zero State to s.
func (s *State) Whole() Delta {
	d := Delta{Whole: true, Index: s.Index}
	add := func(kind byte, id uint64, value []byte) {
		d.changes = append(d.changes, change{key: recordKey(kind, id), value: value})
	}
	add(recordCluster, 0, s.appendClusterRecord(nil))
	if s.SplitJournal.Version > 0 {
		add(recordJournal, 0, s.SplitJournal.record())
	}
	treesOf(s).nodes.Scan(func(id consensus.NodeID, n *Node) bool {
		add(recordNode, uint64(id), n.append(nil))
		return true
	})
	treesOf(s).unusedIDs.Scan(func(first, last uint64) bool {
		add(recordUnused, first, encodeUnusedRange(first, last))
		return true
	})
	treesOf(s).shards.Scan(func(id ShardID, sh *Shard) bool {
		add(recordShard, uint64(id), sh.append(nil))
		return true
	})
	treesOf(s).moves.Scan(func(id ShardID, m *Move) bool {
		add(recordMove, uint64(id), m.append(nil))
		return true
	})
	return d
}

// Append encodes the delta.
func (d *Delta) Append(b []byte) []byte {
	b = appendNumbers(append(b, recordVersion), boolToUint(d.Whole), d.Since, d.Index, uint64(len(d.changes)))
	for _, c := range d.changes {
		b = append(binary.AppendUvarint(b, uint64(len(c.key))), c.key...)
		b = binary.AppendUvarint(b, uint64(len(c.value))) // 0 means a deleted record, since no value is empty
		b = append(b, c.value...)
	}
	return b
}

// maxRecordBytes bounds the key and the value of a record on the wire.
const maxRecordBytes = 64 << 10

// ParseDelta decodes a delta. It returns an error for anything that Append does not write.
func ParseDelta(b []byte) (Delta, error) {
	if len(b) > 0 && b[0] > recordVersion {
		return Delta{}, fmt.Errorf("meta: version %d, expected %d: start the later version that wrote it", b[0], recordVersion)
	}
	if len(b) == 0 || b[0] != recordVersion {
		return Delta{}, fmt.Errorf("meta: delta starts with %x, expected version %d", b[:min(1, len(b))], recordVersion)
	}
	r := codec.Read(b[1:])
	d := Delta{Whole: r.Bool(), Since: r.Uvarint(), Index: r.Uvarint()}
	for range r.Count(len(r.Rest)) {
		c := change{key: []byte(r.Text(maxRecordBytes))}
		if v := r.Text(maxRecordBytes); v != "" {
			c.value = []byte(v)
		}
		if r.Bad {
			break
		}
		d.changes = append(d.changes, c)
	}
	if err := r.End(); err != nil {
		return Delta{}, fmt.Errorf("meta: delta of %d bytes: %w", len(b), err)
	}
	return d, nil
}

// Follow returns the State after applying d to s. It returns an error if d starts from another
// index or is malformed. Calls for the same s must not overlap.
func (s *State) Follow(d Delta) (*State, error) {
	next := &State{}
	next.markPlacementChanged()
	switch {
	case d.Whole:
	case d.Since != s.Index:
		return nil, fmt.Errorf("meta: delta from index %d, expected %d", d.Since, s.Index)
	default:
		next = s.clone()
	}
	for _, c := range d.changes {
		if err := next.setRecord(c.key, c.value); err != nil {
			return nil, err
		}
	}
	next.Index = d.Index
	if !d.Empty() {
		next.Changed = d.Index
	}
	return next, nil
}
