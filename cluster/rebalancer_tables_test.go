package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// oneTable has the rules of a cluster whose shards all belong to table 1.
type oneTable struct{ SplitRules }

func (oneTable) TablesOf(meta.Span) [2]uint64 { return [2]uint64{1} }

func (oneTable) ShardBytes() int64 { return 1 << 20 }

// A bulk load keeps a shard above the size limit, and adds shards without end. Its table waits for the splits only for maxOutgrownTime.
func TestOutgrownTableMovesInTheEnd(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const first, splitInterval = meta.MetaShard + 1, maxSplitDelay - time.Second
		n := &Node{monitor: &livenessMonitor{}}
		n.SplitByLoad(oneTable{})
		setBytes := func(bytes float64) {
			n.monitor.loads.apply(1, 1, &loadFrame{number: 1, changed: map[meta.ShardID]shardLoad{first: {bytes: gaugeOf(bytes)}}})
		}
		var commands []meta.Command
		addShard := func() {
			i := len(commands) / 2
			span := meta.Span{Start: fmt.Sprintf("%03d", i), End: fmt.Sprintf("%03d", i+1)}
			commands = append(commands,
				&meta.Create{Request: uint64(i + 1), Span: span, Want: 1, Nodes: []consensus.NodeID{1}},
				&meta.Report{Shard: first + meta.ShardID(i), Version: 1, Span: span, Members: []meta.Member{{Replica: 1, Node: 1}}})
		}
		var watch tableWatch
		// The second plan comes long after the splitPause, and before maxSplitDelay.
		waitsAfterSplit := func() bool {
			addShard()
			state := fourNodesAfter(t, commands...)
			atSplit, later := placementOf(state), placementOf(state)
			watch.addTables(n, state, &atSplit)
			time.Sleep(splitInterval)
			watch.addTables(n, state, &later)
			return slices.Contains(later.SplittingTables, 1)
		}
		addShard()
		for load := range 2 { // each load has its own limit
			setBytes(1 << 20)
			require.False(t, waitsAfterSplit(), "load %d: no shard is above the limit", load)
			setBytes(2 << 20)
			for elapsed := splitInterval; elapsed <= maxOutgrownTime+2*splitInterval; elapsed += splitInterval {
				require.Equal(t, elapsed < maxOutgrownTime, waitsAfterSplit(), "load %d after %v", load, elapsed)
			}
		}
	})
}
