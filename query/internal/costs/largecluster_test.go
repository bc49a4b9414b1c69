package costs_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/query"
)

// A largeCluster has nodes with the default options, and a table with two shards for each node.
type largeCluster struct{ *testCluster }

const largeAccounts = 10000

var largeOptions = phantomdb.Options{MemoryBytes: 256 << 20}

func startLargeCluster(t *testing.T, nodes int) largeCluster {
	return fillLargeCluster(startClusterWith(t, nodes, largeOptions))
}

// fillLargeCluster creates the table, and waits for its placement.
func fillLargeCluster(started *testCluster) largeCluster {
	c := largeCluster{started}
	c.createAccounts()
	time.Sleep(2 * time.Second) // the budget for the spread
	c.checkSpread("new table", "", 3)
	c.awaitRest()
	return c
}

// createAccounts creates and fills the table. Afterwards messages and syncs take time.
func (c largeCluster) createAccounts() {
	c.run(fmt.Sprint("create table accounts (id int primary key, balance int not null) shard by hash (id) buckets ", 2*len(c.nodes)),
		fmt.Sprintf("insert into accounts select generate_series(1, %d), 100", largeAccounts), "analyze")
	c.setDelays(100*time.Microsecond, time.Millisecond)
}

// run runs statements on the first node.
func (c largeCluster) run(statements ...string) {
	s := c.nodes[0].Engine().Session()
	defer s.Close(c.t.Context())
	for _, sql := range statements {
		_, err := s.Run(c.t.Context(), sql)
		require.NoError(c.t, err, sql)
	}
}

// awaitRest waits until no leader or replica has moved for longer than a load window.
func (c largeCluster) awaitRest() {
	for range 20 {
		work := c.workDuring(func() { time.Sleep(12 * time.Second) })
		if work.total("elections")+work.total("snapshots") == 0 {
			return
		}
	}
	require.Fail(c.t, "the placement does not come to rest")
}

// A clusterWork has the counts of each node by their names. Those of the calls that a node has served are the names of the services.
type clusterWork []map[string]float64

// workDuring returns what the nodes do while fn runs. It omits nodes that fn starts.
func (c largeCluster) workDuring(fn func()) clusterWork {
	work := make(clusterWork, len(c.nodes))
	add := func(sign float64) {
		for i := range work {
			n, counts := c.nodes[i].Cluster(), work[i]
			host := n.Host().Stats()
			out, _ := n.Traffic().Total()
			counts["messages"] += sign * float64(out.Messages)
			counts["commands"] += sign * float64(host.Applied)
			counts["elections"] += sign * float64(host.Elections)
			counts["snapshots"] += sign * float64(host.SnapshotsReceived)
			counts["syncs"] += sign * float64(c.disks[i].countSyncs())
			for service, calls := range n.ServedCalls() {
				counts[service] += sign * float64(calls)
				counts["calls"] += sign * float64(calls)
			}
		}
	}
	for i := range work {
		work[i] = map[string]float64{}
	}
	add(-1)
	fn()
	add(1)
	return work
}

func (w clusterWork) total(name string) (sum float64) {
	for _, counts := range w {
		sum += counts[name]
	}
	return sum
}

func (w clusterWork) most(name string) (most float64) {
	for _, counts := range w {
		most = max(most, counts[name])
	}
	return most
}

// A timedTransfer is one transfer of a load.
type timedTransfer struct {
	took time.Duration
	err  error
}

// transferFor lets each of the first nodes begin a transfer once in a period, at a random time of it and in one of two sessions.
func (c largeCluster) transferFor(nodes int, length, period time.Duration) (all []timedTransfer) {
	var mu sync.Mutex
	var clients sync.WaitGroup
	began := time.Now()
	for node := range nodes {
		clients.Go(func() {
			engine, rng := c.nodes[node].Engine(), rand.New(rand.NewPCG(uint64(began.Unix()), uint64(node)))
			sessions := []*query.Session{engine.Session(), engine.Session()}
			for _, s := range sessions {
				defer s.Close(context.WithoutCancel(c.t.Context()))
			}
			for turn := time.Duration(0); turn < length; turn += period {
				time.Sleep(time.Until(began.Add(turn + time.Duration(rng.Int64N(int64(period))))))
				// In the order of the keys, which excludes deadlocks.
				from, to := 1+rng.IntN(largeAccounts/2), largeAccounts-rng.IntN(largeAccounts/2)
				x, start := timedTransfer{}, time.Now()
				s := sessions[rng.IntN(len(sessions))]
				const update = "update accounts set balance = balance %+d where id = %d"
				for _, sql := range []string{"begin", fmt.Sprintf(update, -1, from), fmt.Sprintf(update, 1, to), "commit"} {
					if _, err := s.Run(c.t.Context(), sql); x.err == nil {
						x.err = err
					}
				}
				x.took = time.Since(start)
				mu.Lock()
				all = append(all, x)
				mu.Unlock()
			}
		})
	}
	clients.Wait()
	return all
}
