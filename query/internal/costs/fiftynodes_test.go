package costs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// The budgets of a large cluster are upper limits, because the order of concurrent goroutines changes the counts by some percent.

const fiftyNodes = 50

func (c largeCluster) checkLimit(name string, count, limit float64) {
	c.t.Helper()
	c.t.Logf("%s: %.2f", name, count)
	assert.LessOrEqual(c.t, count, limit, name)
}

// Over some minutes, fifty nodes are as quiet as six, keep their placement under a steady load, and spend a bounded amount on each event.
func TestFiftyNodes(t *testing.T) {
	slowtest.Mark(t)
	var amongSix float64
	synctest.Test(t, func(t *testing.T) { amongSix = startLargeCluster(t, 6).idleSecond().total("messages") / 6 })
	synctest.Test(t, func(t *testing.T) {
		c := startLargeCluster(t, fiftyNodes)
		idle := c.idleSecond()
		c.checkLimit("messages of an idle node, relative to six nodes", idle.total("messages")/fiftyNodes/amongSix, 1.1)
		c.checkLimit("calls to the busiest idle node in a second", idle.most("calls"), 40)
		c.checkLightLoad()
		c.checkEvents()
	})
}

// idleSecond returns the mean work in a second without clients.
func (c largeCluster) idleSecond() clusterWork {
	const seconds = 20
	time.Sleep(seconds * time.Second) // until the leases of the last statement are no longer renewed
	work := c.workDuring(func() { time.Sleep(seconds * time.Second) })
	for _, counts := range work {
		for name := range counts {
			counts[name] /= seconds
		}
	}
	return work
}

// checkLightLoad runs 25 transfers per second for six load windows. The counts include the background work.
func (c largeCluster) checkLightLoad() {
	var all []timedTransfer
	work := c.workDuring(func() { all = c.transferFor(fiftyNodes, time.Minute, 2*time.Second) })
	c.checkLimit("light load: changes of leader", work.total("elections"), 0)
	c.checkLimit("light load: moved replicas", work.total("snapshots"), 0)
	for name, limit := range map[string]float64{"calls": 24, "commands": 19, "syncs": 19, "messages": 260} {
		c.checkLimit("light load: "+name+" per transfer", work.total(name)/float64(len(all)), limit)
	}
	c.checkLimit("light load: slow transfers", c.countSlow(all), 0)
}

// countSlow returns the number of transfers that have waited for more than their own round trips and syncs.
func (c largeCluster) countSlow(all []timedTransfer) (slow float64) {
	for _, x := range all {
		require.NoError(c.t, x.err)
		if x.took > 20*time.Millisecond {
			slow++
		}
	}
	return slow
}

// steadyServices are those of transfers, and those that nodes call at intervals.
var steadyServices = []string{
	"txn.lock", "txn.write", "txn.end", "txn.end.ride", "txn.status", "txn.call", "txn.clock", "txn.close", "cluster.beat", "cluster.sample",
}

// catalogServices read the catalog after a change, and renew the statistics, which may coincide with any event.
var catalogServices = []string{"txn.get", "txn.scan", "txn.claim", "txn.unlock", "txn.compute.batch", "txn.compute.logged"}

// A new shard can tip the balance, so that a replica moves. All nodes then follow its steps, and its shard may change its leader.
const callsPerMove, slowPerMove = 300, 2

// changeLeader transfers the leadership of a shard to another of its replicas.
func (c largeCluster) changeLeader(sh *meta.Shard) error {
	group := consensus.GroupID(sh.ID)
	leader := c.nodes[sh.Members[0].Node-1].Cluster().Host().Leader(group).Node
	next := sh.Members[0]
	if next.Node == leader {
		next = sh.Members[1]
	}
	return c.nodes[leader-1].Cluster().Host().Transfer(c.t.Context(), group, next.Replica)
}

// checkEvents lets one thing happen during each three seconds of 5 transfers per second and node. The last node has no clients.
func (c largeCluster) checkEvents() {
	ctx, first := c.t.Context(), c.nodes[0].Cluster()
	load := func() []timedTransfer { return c.transferFor(fiftyNodes-1, 3*time.Second, 200*time.Millisecond) }
	load()
	state, _ := first.View()
	sh := state.Shards()[fiftyNodes]
	for _, event := range []struct {
		name               string
		calls, slow, moves float64 // the first two without those of the moves
		happen             func() error
	}{
		{"change of leader", 80, 0, 0, func() error { return c.changeLeader(sh) }},
		{"split", 250, 0, 3, func() error {
			_, err := first.Split(ctx, sh.Span.Start+"\x01")
			return err
		}},
		{"DDL", 150, 0, 3, func() error {
			c.run("create table other (id int primary key)")
			return nil
		}},
		{"failover", 200, 40, 3, func() error {
			// Without the catalog's leaseholder all nodes poll for as long as its election takes, which is another event: see
			// TestRelayResumesAfterFailover in package query.
			last := c.nodes[fiftyNodes-1].Cluster()
			defer last.Crash()
			if leader, _ := last.LeaderOf(catalog.Home); leader == last.ID() {
				now, _ := last.View()
				home, _ := now.Locate(catalog.Home)
				return c.changeLeader(home)
			}
			return nil
		}},
		{"join", 700, 20, 6, func() error {
			c.startNode(largeOptions)
			return nil
		}},
	} {
		var all []timedTransfer
		work := c.workDuring(func() {
			done := make(chan []timedTransfer)
			go func() { done <- load() }()
			time.Sleep(300 * time.Millisecond) // of virtual time, so that the event meets running transfers
			assert.NoError(c.t, event.happen(), event.name)
			all = <-done
		})
		further, calls, ofCatalog := map[string]float64{}, 0.0, 0.0
		for _, counts := range work {
			for name, count := range counts {
				switch isService := strings.Contains(name, "."); {
				case slices.Contains(catalogServices, name):
					ofCatalog += count
				case isService && count > 0 && !slices.Contains(steadyServices, name):
					further[name] += count
					calls += count
				}
			}
		}
		moves := work.total("snapshots")
		c.checkLimit(event.name+": replicas moved to old nodes", moves, event.moves)
		c.checkLimit(event.name+": calls for the catalog", ofCatalog, 16*fiftyNodes)
		c.checkLimit(fmt.Sprint(event.name, ": further calls ", further), calls, event.calls+callsPerMove*moves)
		c.checkLimit(event.name+": slow transfers", c.countSlow(all), event.slow+slowPerMove*moves)
	}
}
