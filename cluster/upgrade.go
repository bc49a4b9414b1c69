package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// Raise sets a later format of the cluster, for good. From then on its nodes use messages and files
// that programs without that format would misread. Unless all nodes are live and support the
// format, Raise returns a *meta.RefusedError that says what to do.
func (n *Node) Raise(ctx context.Context, format uint64) error {
	if format > meta.Format {
		return fmt.Errorf("cluster: raise to format %d: expected at most %d, the latest that this binary supports", format, meta.Format)
	}
	c := &meta.Raise{Format: format}
	s, err := n.Latest(ctx)
	if err != nil {
		return err
	}
	if err := s.Admits(c).Err(); err != nil { // checked here too, in case a node with an older program leads
		return err
	}
	_, err = n.Propose(ctx, c)
	return err
}

// An Upgrade describes the progress of a rolling upgrade.
type Upgrade struct {
	Format uint64 // of the cluster
	Latest uint64 // the latest format that this node's program supports
	Nodes  []UpgradedNode
}

// An UpgradedNode describes a node in an Upgrade.
type UpgradedNode struct {
	ID        consensus.NodeID
	Address   string
	Condition string
	Formats   meta.Range // that its program supports
	Missing   string     // why the node prevents the next format or lacks the present one, and what to do; empty if neither
}

// Done reports whether the cluster has the latest format.
func (u *Upgrade) Done() bool { return u.Format >= u.Latest }

// Missing returns what the nodes lack, one sentence per node.
func (u *Upgrade) Missing() (list []string) {
	for _, n := range u.Nodes {
		if n.Missing != "" {
			list = append(list, fmt.Sprintf("node %d %s", n.ID, n.Missing))
		}
	}
	return list
}

// UpgradeOf returns the progress of the upgrade according to s.
func UpgradeOf(s *meta.State) *Upgrade {
	u := &Upgrade{Format: s.Format, Latest: meta.Format}
	for _, n := range s.Nodes() {
		at := UpgradedNode{ID: n.ID, Address: n.Address, Condition: n.Condition.String(), Formats: n.Formats}
		if !u.Done() {
			at.Missing = s.FormatObstacle(n, u.Latest)
		} else if n.Formats.Max < s.Format {
			at.Missing = "has not migrated: start it with this version, or remove it"
		}
		u.Nodes = append(u.Nodes, at)
	}
	return u
}

// logUpgrade logs what is missing to complete an upgrade, whenever that changes.
func (r *rebalancer) logUpgrade(state *meta.State) {
	u := UpgradeOf(state)
	missing := strings.Join(u.Missing(), "; ")
	switch {
	case u.Done():
		r.lastUpgradeLog = ""
		return
	case missing == "":
		missing = "nothing: the format can be raised"
	}
	if missing != r.lastUpgradeLog {
		r.lastUpgradeLog = missing
		r.n.logger.Info("cluster: upgrade is incomplete", "format", u.Format, "latest", u.Latest, "missing", missing)
	}
}
