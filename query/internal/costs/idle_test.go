package costs_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// idleMinute bounds what three nodes without clients do in a minute. Their timers have random phases, so these are no exact counts as in the
// budget file. The proposals are those of virtual time: Engine.Maintain reads the catalog several times at one instant, so ahead of the clock, and
// the leaseholder records that.
var idleMinute = map[string]int64{"proposals": 30, "syncs": 120, "messages": 8500, "iterators": 550}

// An idle minute has the same budget at any number of shards.
func TestIdleMinute(t *testing.T) {
	for _, buckets := range []int{1, 24} {
		synctest.Test(t, func(t *testing.T) {
			c := startCluster(t, 3)
			admin := c.newClient(levels[0])
			admin.connect()
			c.placeShards()
			admin.do(simple(fmt.Sprint("create table t (id int primary key) shard by hash (id) buckets ", buckets), "CREATE TABLE"),
				simple("insert into t select generate_series(1, 200)", "INSERT 0 200"))
			admin.close()
			time.Sleep(time.Minute) // the rebalancer spreads the leaders, and these begin their leases
			counters, before := c.counters(), map[string]int64{}
			for name := range idleMinute {
				before[name] = counters[name]()
			}
			time.Sleep(time.Minute) // the measured minute
			for name, limit := range idleMinute {
				count := counters[name]() - before[name]
				t.Logf("%d buckets: %d %s", buckets, count, name)
				assert.LessOrEqual(t, count, limit, "%s with %d buckets", name, buckets)
			}
		})
	}
}
