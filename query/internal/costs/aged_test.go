package costs_test

import (
	"fmt"
	"math/bits"
	"testing"
	"testing/synctest"
	"time"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/harness/budget"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// agedPaths read beside rows that were deleted and collected. Each has a table of its own with the keys from -10 to 10 more than are deleted.
var agedPaths = []struct{ name, deleted, read, want string }{
	{"queue", "id <= %d", "order by id limit 1", "1; SELECT 1"},
	{"stuck", "id between -9 and %d", "order by id limit 2", "1; 1; SELECT 2"},
	{"stack", "id between 0 and %d + 10", "order by id desc limit 1", "1; SELECT 1"},
}

// checkAged checks that reads cost the same however many rows were collected.
func checkAged(t *testing.T, file *budget.File) {
	small, large := measureAged(t, 2000), measureAged(t, 20000)
	for i, p := range agedPaths {
		// Where a block ends depends on the size.
		bytes := int64(1) << bits.Len64(uint64(max(small[i]["block-bytes"], large[i]["block-bytes"])))
		storage := func(all budget.Counts) budget.Counts {
			return budget.Counts{"keys": all["keys"], "steps": all["steps"], "block-bytes": bytes}
		}
		file.CheckSizes(t, "aged/"+p.name, storage(small[i]), storage(large[i]))
	}
}

func measureAged(t *testing.T, deleted int) (counts []budget.Counts) {
	const history = 2 * time.Second
	synctest.Test(t, func(t *testing.T) {
		c := startClusterWith(t, 1, phantomdb.Options{History: history})
		c.moreCounters = map[string]func() int64{"block-bytes": func() int64 { return reads.Total().BlockBytes }}
		admin := c.newClient(levels[0])
		admin.connect()
		defer admin.close()
		for _, p := range agedPaths {
			admin.do(simple(fmt.Sprintf("create table %s (id int primary key, v int) with (autovacuum_enabled = off)", p.name), "CREATE TABLE"))
			admin.do(simple(fmt.Sprintf("do $$ begin insert into %s select generate_series(-10, %d + 10), 1; end $$", p.name, deleted), "DO"))
			admin.do(simple(fmt.Sprintf("do $$ begin delete from %s where "+p.deleted+"; end $$", p.name, deleted), "DO"))
		}
		time.Sleep(5 * history) // until the garbage is collected
		c.hold(true)
		for _, p := range agedPaths {
			counts = append(counts, c.measure(sqlPath{name: p.name, exchanges: func(*client, int) []exchange {
				return []exchange{simple("select v from "+p.name+" "+p.read, p.want)}
			}}, levels[0], firstID))
		}
	})
	return counts
}
