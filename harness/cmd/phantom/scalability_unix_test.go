//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// The troubleshooting page's checks find the causes of poor scalability that lie in a schema, and its remedies end them.
func TestPoorScalability(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	f := launch(t, 0)
	f.SizeFlags = []string{"--memory=256MiB", "--clock-bound=50ms", "--load-window=1s"}
	for range 3 {
		f.Add()
	}
	require.NoError(t, f.AwaitReplicated(t.Context()))
	checkHotShard(f)
	checkHotRows(f)
	checkColocation(f)
}

const writers, writesEach = 6, 10

// writeOnAllNodes runs transactions concurrently. $client in them is the client's number.
func (f *testCluster) writeOnAllNodes(statements string) {
	var work sync.WaitGroup
	defer work.Wait()
	for client := range writers {
		c, err := f.connect(f.t.Context(), client%len(f.Nodes)+1)
		require.NoError(f.t, err)
		work.Go(func() {
			for range writesEach {
				assert.NoError(f.t, c.Exec(f.t.Context(), strings.ReplaceAll(statements, "$client", fmt.Sprint(client))).Close())
			}
			assert.NoError(f.t, c.Close(f.t.Context()))
		})
	}
}

func checkHotShard(f *testCluster) {
	awaitBusiestShare := func(low, high float64) {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) { // only polling shows the load of the nodes
			f.writeOnAllNodes("insert into events default values")
			var status serve.Status
			_, text := get(f.t, "http://"+f.MetricsAddresses()()[0]+"/status.json", "")
			require.NoError(f.t, json.Unmarshal([]byte(text), &status))
			var busiest, all float64
			for _, shard := range status.Cluster.Shards {
				busiest = max(busiest, shard.Ops)
				all += shard.Ops
			}
			if share := busiest / all; share >= low && share <= high {
				return
			}
			require.True(f.t, time.Now().Before(deadline), "the busiest shard has %v of %v requests per second", busiest, all)
		}
	}
	f.query(1, "create table events (id bigserial primary key)")
	awaitBusiestShare(0.8, 1)
	f.query(1, blocks(f.t, "troubleshooting.md", "A hot shard", "sql")[0])
	awaitBusiestShare(0, 0.4)
}

func checkHotRows(f *testCluster) {
	found := func(row string) string {
		f.query(1, "select pg_stat_statements_reset()")
		f.writeOnAllNodes("begin isolation level read committed; update counters set n = n + 1 where id = " + row + "; select pg_sleep(0.005); commit")
		return fmt.Sprintf("%s", f.query(1, blocks(f.t, "troubleshooting.md", "Hot rows", "sql")[0]))
	}
	f.query(1, "create table counters (id int primary key, n int); insert into counters select generate_series(0, 9), 0")
	require.Contains(f.t, found("0"), "update counters")
	require.NotContains(f.t, found("$client"), "update counters")
}

func checkColocation(f *testCluster) {
	total := func() (sum int) {
		for _, address := range f.MetricsAddresses()() {
			sum += int(scrape(f.t, address)["phantomdb_distributed_transactions_total"].GetMetric()[0].GetCounter().GetValue())
		}
		return sum
	}
	distributed := func() int {
		before := total()
		f.writeOnAllNodes("insert into orders (customer, total) values ($client, 1); update customers set spent = spent + 1 where id = $client")
		return total() - before
	}
	f.query(1, "create table customers (id int primary key, spent int); insert into customers select generate_series(0, 9), 0")
	f.query(1, "create table orders (customer int, id serial, total int, primary key (customer, id)) shard by hash (id) buckets 8")
	steps := blocks(f.t, "troubleshooting.md", "Work in too many shards", "sql")
	require.Greater(f.t, distributed(), writers*writesEach/2)
	require.Contains(f.t, fmt.Sprintf("%s", f.query(1, steps[0])), "8 of 8 buckets were asked")
	f.query(1, steps[1])
	require.Less(f.t, distributed(), writers*writesEach/4)
	require.Contains(f.t, fmt.Sprintf("%s", f.query(1, steps[0])), "1 of 8 buckets")
}
