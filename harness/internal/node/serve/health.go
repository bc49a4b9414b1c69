package serve

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// addHealth reports the problems of the layers above the cluster.
func (n *server) addHealth(h *cluster.Health) {
	if n.node.Participant().CheckClock() != nil {
		h.Problems = append(h.Problems, "it refuses transactions because its clock is wrong")
	}
	for _, e := range n.certificates() {
		if p := e.problem(time.Now()); p != "" {
			h.Problems = append(h.Problems, p)
		}
	}
	h.LastBackup = n.node.LastBackup()
}

// weaknesses are what is wrong with a cluster besides silent nodes and unavailable shards.
type weaknesses struct {
	problems        []string // sentences
	brokenLinks     []string
	lagging         []consensus.NodeID
	underReplicated int
	lastBackup      time.Time
}

func weaknessesOf(s *cluster.Status) (w weaknesses) {
	answers := map[consensus.NodeID]bool{}
	for _, n := range s.Nodes {
		answers[n.ID] = n.Answers
	}
	for _, n := range s.Nodes {
		if n.Health != nil {
			w.addNode(n.ID, n.Health, answers)
		}
	}
	for _, sh := range s.Shards {
		if len(sh.Members)-sh.Learners < min(max(sh.Want, 3), len(s.Nodes)) {
			w.underReplicated++
		}
		w.lagging = append(w.lagging, sh.Lagging...)
	}
	slices.Sort(w.lagging)
	w.lagging = slices.Compact(w.lagging)
	return w
}

// addNode adds what a node has reported. It has a broken link to each node that it misses and that answers.
func (w *weaknesses) addNode(id consensus.NodeID, h *cluster.Health, answers map[consensus.NodeID]bool) {
	for _, p := range h.Problems {
		w.problems = append(w.problems, fmt.Sprintf("Node %d: %s.", id, p))
	}
	for _, other := range h.Unreachable {
		if link := fmt.Sprintf("%d and %d", min(id, other), max(id, other)); answers[other] && !slices.Contains(w.brokenLinks, link) {
			w.brokenLinks = append(w.brokenLinks, link)
		}
	}
	if h.LastBackup.After(w.lastBackup) {
		w.lastBackup = h.LastBackup
	}
}

// sentences describes the weaknesses. The age of the last backup is none: only the operator knows how old it may be.
func (w *weaknesses) sentences() []string {
	list := slices.Clone(w.problems)
	if len(w.brokenLinks) > 0 {
		list = append(list, "The link is broken, or drops large packets, between nodes "+strings.Join(w.brokenLinks, "; ")+".")
	}
	for _, id := range w.lagging {
		list = append(list, fmt.Sprintf("Node %d: its replicas lag behind their leaders.", id))
	}
	if w.underReplicated > 0 {
		list = append(list, textfmt.Count(w.underReplicated, "shard has", "shards have")+" too few replicas.")
	}
	return list
}

// describeLastBackup returns a fact for the status page.
func describeLastBackup(s *cluster.Status) string {
	if at := weaknessesOf(s).lastBackup; !at.IsZero() {
		return "last backup " + at.UTC().Format("2 January 2006 15:04 UTC")
	}
	return "no known backup"
}

// exposeWeaknesses writes those of the whole cluster.
func exposeWeaknesses(e exposition.Writer, w weaknesses) {
	exposeScalars(e,
		gauge("phantomdb_shards_under_replicated", "Shards of the cluster with fewer voters than they should have, although there are enough nodes.", w.underReplicated),
		gauge("phantomdb_nodes_lagging", "Nodes of the cluster that answer, and whose replicas do not keep up with their leaders.", len(w.lagging)),
		gauge("phantomdb_links_broken", "Pairs of nodes that both answer, and cannot reach each other.", len(w.brokenLinks)),
		gauge("phantomdb_last_backup_timestamp_seconds", "Time of the snapshot of the cluster's latest complete backup; 0 if none is known.", max(0, w.lastBackup.Unix())),
	)
}

// exposeHealth writes what can make this node weak.
func (n *server) exposeHealth(e exposition.Writer) {
	l := n.node.Cluster().Host().CommitLatency()
	e.Metric("phantomdb_commit_part_seconds", exposition.Gauge, "What the log's sync, the round trip to half of the peers, and the apply add to a commit if the node leads: the least mean of the last five seconds.",
		exposition.Of(l.Sync.Seconds(), "part", "sync"), exposition.Of(l.Link.Seconds(), "part", "link"), exposition.Of(l.Apply.Seconds(), "part", "apply"))
	var ends []exposition.Sample
	for _, c := range n.certificates() {
		ends = append(ends, exposition.Of(float64(c.to.Unix()), "file", c.file))
	}
	if len(ends) > 0 {
		e.Metric("phantomdb_certificate_expiry_timestamp_seconds", exposition.Gauge, "End of the validity of each certificate of --certs.", ends...)
	}
}
