package processes

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
)

// The large table has five times a node's memory. The small one fits each of its caches.
const (
	largeTableBytes = 5 * minMemoryBytes
	smallTableBytes = largeTableBytes / 100
)

// A sizeCase is a statement that runs on both tables.
type sizeCase struct {
	name string
	// isQuery says that it is repeated. readsOneRow says that it may not cost more for more rows.
	isQuery, readsOneRow bool
	statement            func(archive) (sql, want string)
}

// sizeCases returns the cases in their order: the queries need statistics, and must not use the index.
func sizeCases() []sizeCase {
	keys := rand.New(rand.NewPCG(1, 1))
	return []sizeCase{
		{name: validate.SizeAnalyze, statement: func(a archive) (string, string) { return "analyze " + a.name, "" }},
		{name: validate.SizeCount, isQuery: true, statement: func(a archive) (string, string) { return "select count(*) from " + a.name, fmt.Sprint(a.rows) }},
		{name: validate.SizeGroup, isQuery: true, statement: func(a archive) (string, string) {
			const leastSum = 9500 // of region 0 in a thousand rows: 0 + 50 + ... + 950
			return "select sum(amount) from " + a.name + " group by region order by 1 limit 1", fmt.Sprint(a.rows / archiveRowsPerScale * leastSum)
		}},
		{name: validate.SizeKey, isQuery: true, readsOneRow: true, statement: func(a archive) (string, string) {
			id := 1 + keys.IntN(a.rows)
			return fmt.Sprintf("select amount from %s where id = %d", a.name, id), fmt.Sprint(id % 1000)
		}},
		{name: validate.SizeIndex, statement: func(a archive) (string, string) { return "create index on " + a.name + " (customer)", "" }},
	}
}

// measureSize compares the cost of statements on a table beyond a node's memory with their cost on a table that fits.
func (s *session) measureSize(ctx context.Context) error {
	return s.withNodes(ctx, 1, []string{"--memory", fmt.Sprint(minMemoryBytes)}, func(b *storageBed) error {
		// The small table comes first. The background work for the large one would count as its cost, and lower the ratios.
		small, large := newArchive("small", smallTableBytes), newArchive("large", largeTableBytes)
		fitting, err := b.measureTable(ctx, small)
		if err != nil {
			return err
		}
		beyond, err := b.measureTable(ctx, large)
		if err != nil {
			return err
		}
		for i, c := range sizeCases() {
			values := figures{"cpu-ns/op": beyond[i].cpuNanos, validate.CostRatioUnit: beyond[i].cpuNanos / fitting[i].cpuNanos, validate.ReadUnit: beyond[i].readBytes}
			if !c.readsOneRow {
				values[validate.CostRatioUnit] *= small.bytes() / large.bytes()
				values[validate.ReadShareUnit] = beyond[i].readBytes / large.bytes()
			}
			s.writeStorageLine(c.name, values, fmt.Sprintf("%s of CPU time and %sB read with %s rows, and %s with %s rows", cli.HumanTime(beyond[i].cpuNanos),
				textfmt.SI(beyond[i].readBytes), textfmt.Thousands(float64(large.rows)), cli.HumanTime(fitting[i].cpuNanos), textfmt.Thousands(float64(small.rows))))
		}
		end, err := b.scrape(ctx)
		peak := end.mean("phantomdb_rss_peak_bytes")
		s.writeStorageLine(validate.SizeAll, figures{validate.MemoryShareUnit: peak / minMemoryBytes}, "at most "+textfmt.SI(peak)+"B resident")
		return err
	})
}

// queryRounds leaves two rounds to fill a cache that admits by frequency. The cheapest round counts.
const queryRounds = 3

// measureTable fills a table, and returns the cost of each of sizeCases.
func (b *storageBed) measureTable(ctx context.Context, a archive) (costs []cost, _ error) {
	if err := b.fill(ctx, a); err != nil {
		return nil, err
	}
	if err := b.awaitBackgroundWork(ctx); err != nil {
		return nil, err
	}
	for _, c := range sizeCases() {
		b.Progress(c.name + " on the table " + a.name)
		rounds, batch := queryRounds, batchCPU
		if !c.isQuery {
			rounds, batch = 1, 0
		}
		least := cost{math.Inf(1), math.Inf(1)}
		for range rounds {
			x, err := b.costOf(ctx, batch, func() error {
				sql, want := c.statement(a)
				return b.expect(ctx, sql, want)
			})
			if err != nil {
				return nil, err
			}
			least = cost{min(least.cpuNanos, x.cpuNanos), min(least.readBytes, x.readBytes)}
		}
		costs = append(costs, least)
	}
	return costs, nil
}
