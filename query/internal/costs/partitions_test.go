package costs_test

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/budget"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A statement for one partition costs the same among 10 and 1,000, and sends as many messages as one that names the partition. The
// client's node is not the leaseholder.
func TestOnePartitionCostsTheSameAmongMany(t *testing.T) {
	slowtest.Mark(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3)
		admin := c.newClient(levels[0])
		admin.connect()
		defer admin.close()
		load(admin, 1)
		for name, count := range map[string]int{"few": 10, "all": 1000} {
			admin.do(simple("create table of_"+name+" (k int, id int, v int, primary key (k, id)) partition by range (k)", "CREATE TABLE"))
			const perTransaction = 10 // each statement parses the definitions that its transaction has written
			for first := 1; first <= count; first += perTransaction {
				admin.do(simple(fmt.Sprintf(`do $$ begin
					for i in %[2]d..%[3]d loop
						execute format('create table %[1]s_%%s partition of of_%[1]s for values from (%%1$s) to (%%1$s + 1) with (autovacuum_enabled = off)', i);
					end loop;
				end $$`, name, first, first+perTransaction-1), "DO"))
			}
		}
		c.reachSteadyState()
		for _, s := range [][2]string{
			{"insert into %s values (7, %d, 0)", "INSERT 0 1"}, {"select v from %s where k = 7 and id = %d", "0; SELECT 1"},
			{"update %s set v = 1 where k = 7 and id = %d", "UPDATE 1"}, {"delete from %s where k = 7 and id = %d", "DELETE 1"},
		} {
			measure := func(table string, first int) budget.Counts {
				return c.measure(sqlPath{exchanges: func(_ *client, id int) []exchange { return []exchange{simple(fmt.Sprintf(s[0], table, id), s[1])} }}, levels[0], first)
			}
			few, all, direct := measure("of_few", firstID), measure("of_all", firstID), measure("all_7", firstID+idsPerLevel)
			t.Log(s[0], few, all, direct)
			for counter, n := range few {
				assert.InDelta(t, n, all[counter], 0.03*float64(n), "%s: %s", s[0], counter)
			}
			require.Positive(t, direct["messages"])
			assert.Equal(t, direct["messages"], all["messages"], s[0])
		}
	})
}
