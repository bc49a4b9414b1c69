package meta

import (
	"encoding/json"
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
)

// A ShardID identifies a shard and its Raft group. 0 is no shard.
type ShardID uint64

// MetaShard is the shard of the meta group, which stores the State.
const MetaShard ShardID = 1

// A Shard is the record of a shard.
type Shard struct {
	ID   ShardID
	Span Span // empty for MetaShard
	// Generation counts the changes of the span.
	Generation uint64
	// Version is the log index of the shard's latest membership change. It is 0 until the first
	// Report, and Members are the initial ones until then.
	Version uint64
	Members []Member
	// Want is the number of replicas that the shard should have. Require names failure domains that
	// all of them must be in.
	Want    int
	Require []string
	// Replicas is the highest replica id that was ever given out.
	Replicas consensus.ReplicaID
	// Request identifies the Create command. It is 0 for a shard that was split from Parent, and
	// Born is the generation of both after that split.
	Request uint64
	Parent  ShardID
	Born    uint64
	// Into is the left neighbour that the shard is being merged into, 0 if there is none.
	Into ShardID
	// Pinned says that a user has asked for a shard to start at Span.Start. Only a user's merge removes that boundary.
	Pinned bool
}

// On returns the shard's replica on node n, and false if it has none there.
func (sh *Shard) On(n consensus.NodeID) (Member, bool) {
	for _, m := range sh.Members {
		if m.Node == n {
			return m, true
		}
	}
	return Member{}, false
}

// String returns the shard's span and members.
func (sh *Shard) String() string {
	text := fmt.Sprintf("shard %d %v generation=%d version=%d", sh.ID, sh.Span, sh.Generation, sh.Version)
	if sh.ID == MetaShard {
		text = fmt.Sprintf("shard %d (meta) version=%d", sh.ID, sh.Version)
	}
	for i, m := range sh.Members {
		if i == 0 {
			text += " on"
		}
		text += fmt.Sprintf(" %v", m)
	}
	if sh.Into != 0 {
		text += fmt.Sprintf(" merging into %d", sh.Into)
	}
	if len(sh.Members) != sh.Want {
		text += fmt.Sprintf(" wants %d", sh.Want)
	}
	return text
}

// A Member is a replica of a shard.
type Member struct {
	consensus.Member
	Learner bool
}

func (m Member) String() string {
	if m.Learner {
		return fmt.Sprintf("%d@%d learns", m.Replica, m.Node)
	}
	return fmt.Sprintf("%d@%d", m.Replica, m.Node)
}

// A Span is the range of keys from Start up to but excluding End. An empty End means no upper
// bound.
type Span struct{ Start, End string }

// Overlaps reports whether the spans have a key in common.
func (s Span) Overlaps(o Span) bool {
	return (o.End == "" || s.Start < o.End) && (s.End == "" || o.Start < s.End)
}

// Contains reports whether key is in the span.
func (s Span) Contains(key string) bool { return s.Start <= key && (s.End == "" || key < s.End) }

func (s Span) String() string {
	if s.End == "" {
		return fmt.Sprintf("[%q, end)", s.Start)
	}
	return fmt.Sprintf("[%q, %q)", s.Start, s.End)
}

// MarshalJSON implements json.Marshaler. It encodes keys as bytes, since they need not be UTF-8.
func (s Span) MarshalJSON() ([]byte, error) {
	return json.Marshal([][]byte{[]byte(s.Start), []byte(s.End)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Span) UnmarshalJSON(b []byte) error {
	var ends [2][]byte
	err := json.Unmarshal(b, &ends)
	*s = Span{string(ends[0]), string(ends[1])}
	return err
}
