package meta

import (
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A cluster format is the version of what nodes send to each other and store. A new cluster gets the latest one. An existing cluster keeps
// its format until an operator raises it, see [Raise].
const (
	FirstFormat = 1 // the oldest whose data this program opens
	MinFormat   = 6 // the oldest at which it runs; a cluster of an older format gets the latest one when its nodes start, see [Migrate]
	Format      = 7 // the latest
)

// Raise sets a later format, for good. It is refused unless every node is live and supports the
// format. Dead nodes and those that never started do not count if they have no replicas: an old
// program is refused when it starts there. The answer is the format.
type Raise struct{ Format uint64 }

func (*Raise) kind() byte               { return kindRaise }
func (c *Raise) append(b []byte) []byte { return appendNumbers(b, c.Format) }
func (c *Raise) decode(r *codec.Reader) { c.Format = r.Uvarint() }

// apply raises the cluster's format. State.Admits has checked the nodes before.
func (c *Raise) apply(t *transition) Answer {
	if c.Format > t.Format {
		t.Format = c.Format
		t.putClusterRecord()
	}
	return accepted(c.Format)
}

// Migrate takes a cluster from a format below MinFormat to a later one. Unlike Raise it ignores the conditions and the programs of the
// nodes: the proposer must ensure that no older program takes part. It does nothing unless the cluster has the format From. The answer is
// the cluster's format. Release 0.6.0 cannot replay the command, so To is at least 7.
type Migrate struct{ From, To uint64 }

func (*Migrate) kind() byte               { return kindMigrate }
func (c *Migrate) append(b []byte) []byte { return appendNumbers(b, c.From, c.To) }

func (c *Migrate) decode(r *codec.Reader) {
	c.From = r.Uvarint()
	c.To = r.Uvarint()
}

func (c *Migrate) apply(t *transition) Answer {
	if t.Cluster != 0 && t.Format == c.From && c.To > c.From {
		t.Format = c.To
		t.putClusterRecord()
	}
	return accepted(t.Format)
}

// RequiredFormat returns the format that introduced a command. A program that does not support that format
// would skip the command.
func RequiredFormat(c Command) uint64 {
	switch c := c.(type) {
	case *Raise:
		return max(commandFormats[kindRaise], c.Format)
	case *Migrate:
		return max(commandFormats[kindMigrate], c.To)
	}
	return max(FirstFormat, commandFormats[c.kind()])
}

// Admits returns a refusal for a command of a later format than the cluster's, and for a Raise for
// which a node is not ready; otherwise the Answer's Err is nil. The proposer calls it first, so
// that the log never has a command that some node's program does not know. The machine calls it again, so its answers are
// part of the replay of a log and must not change.
func (s *State) Admits(c Command) Answer {
	r, raises := c.(*Raise)
	switch {
	case c.kind() == kindMigrate:
		return Answer{}
	case !raises && RequiredFormat(c) > max(s.Format, FirstFormat):
		return refused(ErrFormat, "the cluster has format %d, and this needs %d: upgrade all nodes, then raise the format", s.Format, RequiredFormat(c))
	case !raises || r.Format <= s.Format:
		return Answer{}
	case s.Cluster == 0:
		return refused(ErrCluster, "the cluster was not created yet")
	}
	for _, n := range s.Nodes() {
		if why := s.FormatObstacle(n, r.Format); why != "" {
			return refused(ErrFormat, "node %d %s", n.ID, why)
		}
	}
	return Answer{}
}

// FormatObstacle returns why a node prevents the cluster from raising its format, and what to do. It
// returns "" if the node does not prevent it.
func (s *State) FormatObstacle(n *Node, format uint64) string {
	_, held := s.shardsWithNode(n.ID)
	switch {
	case held == 0 && (n.Condition == Joining || n.Condition == Dead):
		return ""
	case !n.Formats.Contains(format):
		return fmt.Sprintf("does not support format %d (only %d to %d): upgrade it", format, n.Formats.Min, n.Formats.Max)
	case n.Condition != Live:
		return "is down and may restart with an older version: start it, or wait until its replicas are replaced"
	}
	return ""
}
