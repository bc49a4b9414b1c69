package processes

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/drift"
	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

const (
	ageRoundLength = 10 * time.Second
	// freshRounds end before garbage collection begins, after shortHistory. The cheaper one counts, because a slow machine is late.
	freshRounds  = 2
	shortHistory = freshRounds * ageRoundLength
	// minAgeRounds is what a trend needs. A shorter run would pass only because nothing has aged.
	minAgeRounds = 30
	// bystanderBytes of rows never change. Beside them the garbage is a small part of its shard, as in most databases.
	bystanderBytes = 32 << 20
)

// An ageCase is a standard workload whose live data keeps its size. Each has its own node, because the compactions for one would
// clean up after the other.
type ageCase struct {
	name, workload string
	rate           float64 // transactions per second
	oldest         string  // a query that returns true, and needs the first row behind all deleted ones
	flags          []string
}

var ageCases = []ageCase{
	// Large memtables keep tombstones longest.
	{validate.AgeQueue, "queue", 20, "select step >= 0 from queue_job order by id limit 1 for update skip locked", []string{"--memory", "4GiB"}},
	// With small shards the table passes through dozens of them in minutes.
	{validate.AgeRetention, "retention", 50, "select min(id) is not null from retention_event", []string{
		"--memory", fmt.Sprint(minMemoryBytes), "--shard-size", "8MiB", "--load-window", loadWindow.String(),
	}},
}

// An ageSeries has a value for each round.
type ageSeries struct {
	oldestNanos, transactionNanos []float64 // CPU time
	heapBytes, diskBytes, shards  []float64
	// The heap profiles after the warm-up of the trends, and after the latest round.
	firstHeap, lastHeap *profile.Profile
}

// measureAge compares the cost of each of ageCases after many times --history with its cost at the start.
func (s *session) measureAge(ctx context.Context) error {
	for _, c := range ageCases {
		flags := append([]string{"--history", shortHistory.String()}, c.flags...)
		if err := s.withNodes(ctx, 1, flags, func(b *storageBed) error { return b.age(ctx, c) }); err != nil {
			return fmt.Errorf("%s: %w", c.workload, err)
		}
	}
	return nil
}

// age runs a workload for a twelfth of the soak, checks its data, and writes its lines.
func (b *storageBed) age(ctx context.Context, c ageCase) error {
	if err := b.fill(ctx, newArchive("bystander", bystanderBytes)); err != nil {
		return err
	}
	address, err1 := b.SQLAddress(1)
	w, err2 := workload.OpenStandard(c.workload)
	// The clients skip no transaction, so a slow machine does the same work as a fast one.
	cfg := loadrun.Config{
		Addresses: []string{address}, Clients: 4, Options: pgbench.Options{Protocol: pgbench.Prepared, Seed: 1, Scale: 1},
		ClientRules: loadrun.ClientRules{MaxTries: 10, Timeout: time.Minute, MaxWait: time.Hour},
	}
	if err := errors.Join(err1, err2, cfg.Nodes.Add(address)); err != nil {
		return err
	}
	if err := cfg.UseWorkload(w, ""); err != nil {
		return err
	}
	for _, text := range w.Checks {
		check, err := datacheck.Parse(text)
		if err != nil {
			return err
		}
		cfg.Checks = append(cfg.Checks, check)
	}
	client := &sqlCase{Run: loadrun.New(cfg, dbserver.Info{})}
	defer client.Close()
	if err := client.Connect(ctx, quiet); err != nil {
		return err
	}
	if err := b.awaitBackgroundWork(ctx); err != nil {
		return err
	}
	var series ageSeries
	rounds := max(minAgeRounds, int(b.Soak/12/ageRoundLength))
	for i := range rounds {
		b.Progress(fmt.Sprintf("%s, round %d of %d", c.name, i+1, rounds))
		if err := b.ageRound(ctx, c, client, &series); err != nil {
			return err
		}
		if i == drift.WarmUp(rounds) {
			series.firstHeap = series.lastHeap
		}
	}
	if err := client.check(ctx); err != nil {
		return err
	}
	b.writeAge(c.name, series)
	return nil
}

// ageRound offers the load of a round, and extends the series.
func (b *storageBed) ageRound(ctx context.Context, c ageCase, client *sqlCase, series *ageSeries) error {
	var done int64
	load, err := b.usageOf(ctx, func() error {
		x, err := client.MeasurePhase(ctx, schedule.Poisson(c.rate, ageRoundLength))
		if err != nil {
			return err
		}
		done = x.Done()
		if 100*x.Errors.Total() >= done {
			return fmt.Errorf("only %d transactions of a round succeeded: %s", done, loadresult.DescribeErrors(x.Errors))
		}
		return nil
	})
	if err != nil {
		return err
	}
	oldest, err := b.costOf(ctx, batchCPU, func() error { return b.expect(ctx, c.oldest, "t") })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if series.lastHeap, err = nodemetrics.Profile(ctx, b.Nodes[0].HTTPAddress(), "heap?gc=1", b.Login()); err != nil { // also updates the live heap
		return err
	}
	held, err := b.scrape(ctx)
	series.oldestNanos = append(series.oldestNanos, oldest.cpuNanos)
	series.transactionNanos = append(series.transactionNanos, load.cpuNanos()/float64(done))
	series.heapBytes = append(series.heapBytes, held.mean("phantomdb_heap_live_bytes"))
	series.diskBytes = append(series.diskBytes, held.mean("phantomdb_data_bytes"))
	series.shards = append(series.shards, held.mean(shardsMetric))
	return err
}

// writeAge writes the lines of a workload.
func (s *session) writeAge(name string, series ageSeries) {
	writeCost := func(part string, nanos []float64) {
		fmt.Fprintf(&s.text, "# %s by round: %.3g\n", name+part, nanos)
		// The cost is a sawtooth that each compaction resets, so the last round says little. The upper quartile of the last half counts.
		late := slices.Sorted(slices.Values(nanos[len(nanos)/2:]))
		fresh, aged := slices.Min(nanos[:freshRounds]), late[3*len(late)/4]
		s.writeStorageLine(name+part, figures{"cpu-ns/op": aged, validate.CostRatioUnit: aged / fresh},
			fmt.Sprintf("%s of CPU time at first, and then %s", cli.HumanTime(fresh), cli.HumanTime(aged)))
	}
	writeGrowth := func(part, noun string, values []float64, floor float64, where string) {
		if !slices.ContainsFunc(values, math.IsNaN) {
			s.writeStorageLine(name+part, figures{validate.GrowthUnit: drift.Sustained(values, floor)}, fmt.Sprintf("%s%s after a third of the run, and %s%[2]s at its end",
				textfmt.SI(values[drift.WarmUp(len(values))]), noun, textfmt.SI(values[len(values)-1]))+where)
		}
	}
	writeCost(validate.OfOldest, series.oldestNanos)
	writeCost(validate.OfTransaction, series.transactionNanos)
	where := ""
	if grown := serverusage.GrownFunctions(series.firstHeap, series.lastHeap, "inuse_space"); len(grown) > 0 {
		where = ", mostly in " + strings.Join(grown, ", ")
	}
	writeGrowth(validate.OfHeap, "B", series.heapBytes, 64<<20, where)
	writeGrowth(validate.OfDisk, "B", series.diskBytes, 64<<20, "")
	writeGrowth(validate.OfShards, " shards", series.shards, 20, "")
}
