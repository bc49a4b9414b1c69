package processes

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
)

// The large table has five times a node's memory. The small one fits each of its caches.
const (
	largeTableBytes = 5 * minMemoryBytes
	smallTableBytes = largeTableBytes / 100
)

// A sizeCase is a statement on all rows, which runs on both tables.
type sizeCase struct {
	name string
	// isQuery says that it is repeated.
	isQuery   bool
	statement func(archive) (sql, want string)
}

// sizeCases returns the cases in their order: the queries need statistics, and must not use the index.
func sizeCases() []sizeCase {
	return []sizeCase{
		{name: validate.SizeAnalyze, statement: func(a archive) (string, string) { return "analyze " + a.name, "" }},
		{name: validate.SizeCount, isQuery: true, statement: func(a archive) (string, string) { return "select count(*) from " + a.name, fmt.Sprint(a.rows) }},
		{name: validate.SizeGroup, isQuery: true, statement: func(a archive) (string, string) {
			const leastSum = 9500 // of region 0 in a thousand rows: 0 + 50 + ... + 950
			return "select sum(amount) from " + a.name + " group by region order by 1 limit 1", fmt.Sprint(a.rows / archiveRowsPerScale * leastSum)
		}},
		{name: validate.SizeIndex, statement: func(a archive) (string, string) { return "create index on " + a.name + " (customer)", "" }},
	}
}

// A costPair has the costs of one statement on the table that fits, and on the table beyond memory.
type costPair struct{ fitting, beyond cost }

func (p costPair) ratio() float64 { return p.beyond.cpuNanos / p.fitting.cpuNanos }

// measureSize compares the cost of statements on a table beyond a node's memory with their cost on a table that fits.
func (s *session) measureSize(ctx context.Context) error {
	return s.withNodes(ctx, 1, []string{"--memory", fmt.Sprint(minMemoryBytes)}, func(b *storageBed) error {
		small, large := newArchive("small", smallTableBytes), newArchive("large", largeTableBytes)
		write := func(name string, p costPair, values figures) {
			values["cpu-ns/op"], values[validate.ReadUnit] = p.beyond.cpuNanos, p.beyond.readBytes
			s.writeStorageLine(name, values, fmt.Sprintf("%s of CPU time and %sB read with %s rows, and %s with %s rows", cli.HumanTime(p.beyond.cpuNanos),
				textfmt.SI(p.beyond.readBytes), textfmt.Thousands(float64(large.rows)), cli.HumanTime(p.fitting.cpuNanos), textfmt.Thousands(float64(small.rows))))
		}
		// The small table comes first. The background work for the large one would count as its cost, and lower the ratios.
		if err := b.fillAndSettle(ctx, small); err != nil {
			return err
		}
		fitting, err := b.measureTable(ctx, small)
		if err != nil {
			return err
		}
		if err := b.fillAndSettle(ctx, large); err != nil {
			return err
		}
		byKey, err := b.compareReadsByKey(ctx, small, large)
		if err != nil {
			return err
		}
		beyond, err := b.measureTable(ctx, large)
		if err != nil {
			return err
		}
		write(validate.SizeKey, byKey, figures{validate.CostRatioUnit: byKey.ratio()})
		for i, c := range sizeCases() {
			p := costPair{fitting[i], beyond[i]}
			write(c.name, p, figures{validate.CostRatioUnit: p.ratio() * small.bytes() / large.bytes(), validate.ReadShareUnit: p.beyond.readBytes / large.bytes()})
		}
		end, err := b.scrape(ctx)
		peak := end.mean("phantomdb_rss_peak_bytes")
		s.writeStorageLine(validate.SizeAll, figures{validate.MemoryShareUnit: peak / minMemoryBytes}, "at most "+textfmt.SI(peak)+"B resident")
		return err
	})
}

func (b *storageBed) fillAndSettle(ctx context.Context, a archive) error {
	if err := b.fill(ctx, a); err != nil {
		return err
	}
	return b.awaitBackgroundWork(ctx)
}

// queryRounds leaves two rounds to fill a cache that admits by frequency. The cheapest round counts.
const queryRounds = 3

// measureTable returns the cost of each of sizeCases.
func (b *storageBed) measureTable(ctx context.Context, a archive) (costs []cost, _ error) {
	for _, c := range sizeCases() {
		b.Progress(c.name + " on the table " + a.name)
		rounds, batch := queryRounds, batchCPU
		if !c.isQuery {
			rounds, batch = 1, 0
		}
		least, err := b.leastCostOf(ctx, rounds, batch, func() error {
			sql, want := c.statement(a)
			return b.expect(ctx, sql, want)
		})
		if err != nil {
			return nil, err
		}
		costs = append(costs, least)
	}
	return costs, nil
}

// leastCostOf repeats costOf, and returns the least of each figure.
func (b *storageBed) leastCostOf(ctx context.Context, rounds int, batch time.Duration, operation func() error) (cost, error) {
	least := cost{math.Inf(1), math.Inf(1)}
	for range rounds {
		x, err := b.costOf(ctx, batch, operation)
		if err != nil {
			return cost{}, err
		}
		least = cost{min(least.cpuNanos, x.cpuNanos), min(least.readBytes, x.readBytes)}
	}
	return least, nil
}

// keyPairs is the number of interleaved measurements of reads by key. Their cost is mostly that of waking threads, which varies twofold
// within a minute on a virtual machine.
const keyPairs = 5

// compareReadsByKey interleaves reads of random rows of both tables, and returns the pair with the median ratio.
func (b *storageBed) compareReadsByKey(ctx context.Context, small, large archive) (costPair, error) {
	b.Progress(validate.SizeKey + " on both tables")
	keys := rand.New(rand.NewPCG(1, 1))
	readsOf := func(a archive) (cost, error) {
		return b.leastCostOf(ctx, queryRounds, batchCPU, func() error {
			id := 1 + keys.IntN(a.rows)
			return b.expect(ctx, fmt.Sprintf("select amount from %s where id = %d", a.name, id), fmt.Sprint(id%1000))
		})
	}
	pairs := make([]costPair, 1+keyPairs)
	for i := range pairs {
		// A scan of the widest column puts the files into the operating system's cache. A virtual machine may have emptied that at any
		// time, and the kernel's work for one read from the disk is as much as the node's for the whole statement.
		err := b.expect(ctx, "select count(*) from "+large.name+" where note <> ''", fmt.Sprint(large.rows))
		if err != nil {
			return costPair{}, err
		}
		if pairs[i].beyond, err = readsOf(large); err != nil {
			return costPair{}, err
		}
		if pairs[i].fitting, err = readsOf(small); err != nil {
			return costPair{}, err
		}
	}
	pairs = pairs[1:] // the first has loaded the small table into the node's cache again, which lowers its ratio
	slices.SortFunc(pairs, func(p, q costPair) int { return cmp.Compare(p.ratio(), q.ratio()) })
	return pairs[keyPairs/2], nil
}
