package rowsource

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/txn"
)

// maxReplicaRows bounds the tables of a fragment that runs on this node's replicas. One core scans them in about the time of a round trip.
// Larger ones gain more from the cores of all nodes, and should not have a mirror on each.
const maxReplicaRows = 32 << 10

// SuitsReplicas reports whether some tables are small by their statistics, and this node has replicas of several shards with the calls.
func (s *Transaction) SuitsReplicas(tables []*catalog.Table, calls []exec.Call) bool {
	if len(calls) < 2 || (!s.areSmall(tables) && !shortcut.QuietReplicas.IsEager()) {
		return false
	}
	n := s.Runner.Node
	first, _ := n.Locate(calls[0].Start)
	return !first.Span.Contains(calls[len(calls)-1].Start) && slices.ContainsFunc(first.Members, func(m meta.Member) bool { return m.Node == n.ID() })
}

func (s *Transaction) areSmall(tables []*catalog.Table) bool {
	if s.Statistics == nil {
		return false
	}
	rows := int64(0)
	for _, t := range tables {
		known := s.Statistics.Tables[t.ID]
		if known == nil || t.ManualStatistics { // nothing would notice its growth
			return false
		}
		rows += known.Rows
	}
	return rows <= maxReplicaRows
}

// AskReplicas is Ask by txn.Tx.ComputeHere, or returns nil.
func (s *Transaction) AskReplicas(ctx context.Context, calls []exec.Call) ([][][]byte, error) {
	list := make([]txn.Call, len(calls))
	for i, c := range calls {
		list[i] = txn.Call{Start: c.Start, End: c.End, Arg: c.Arg}
	}
	answers, err := s.Tx.ComputeHere(ctx, fragmentProgram, list)
	if answers == nil || err != nil {
		return nil, err
	}
	results := make([][][]byte, len(calls))
	for i := range results {
		results[i] = answers[i : i+1 : i+1]
	}
	return results, nil
}
