package processes

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/result"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/schedule"
	"github.com/phantomdb/phantomdb/harness/load"
)

// The scale-out compares a cluster with its reference: as many processes in separate clusters of three, which scale linearly by definition.
// Both run at the same time, so they share the crowded CPUs and the changing speed of the machine.

// referenceNodes is the size of a cluster of the reference.
const referenceNodes = 3

func referenceClusters(nodes int) int { return (nodes + 1) / referenceNodes }

// What a process of the scale-out needs at most.
const (
	bytesPerProcess = 120 << 20
	processesPerCPU = 51
	// unknownMemory is assumed to be available where the system does not say.
	unknownMemory = 4 << 30
)

// fittingSizes returns the sizes that a machine can run beside their references, and says why it leaves the others out.
func fittingSizes(sizes []int, cpus int, availableBytes int64) (fitting []int, leftOut string) {
	if availableBytes == 0 {
		availableBytes = unknownMemory
	}
	for i, nodes := range sizes {
		processes := nodes + referenceNodes*referenceClusters(nodes)
		neededCPUs, neededBytes := (processes+processesPerCPU-1)/processesPerCPU, int64(processes)*bytesPerProcess
		if neededCPUs > cpus || neededBytes > availableBytes {
			return sizes[:i], fmt.Sprintf("the scale-out leaves out %d nodes and more: its %d processes need %s and %sB of memory, and this machine has %d and %sB free",
				nodes, processes, textfmt.Plural(neededCPUs, "CPU"), textfmt.SI(float64(neededBytes)), cpus, textfmt.SI(float64(availableBytes)))
		}
	}
	return sizes, ""
}

// measureScaleOut measures all cases. Each kind of table has clusters of its own: a load this light moves no shard, so the rebalancer only
// evens out their number, and the idle shards of another table would decide which nodes have the busy ones.
func (s *session) measureScaleOut(ctx context.Context) error {
	if len(s.ScaleOut.Sizes) == 0 { // the mode has these rows, but a plan for hosts has no sizes
		s.results.LeftOut = "--hosts leaves out the scaling of transfers and reads against clusters of three: --only scaling measures it on this machine"
		return nil
	}
	s.begin(validate.ScaleOutPart)
	var sizes []int
	sizes, s.results.LeftOut = fittingSizes(s.ScaleOut.Sizes, runtime.GOMAXPROCS(0), machineload.AvailableBytes())
	for _, kind := range []validate.Tables{validate.HashedTables, validate.DefaultTables} {
		cases := slices.DeleteFunc(slices.Clone(s.ScaleOut.Cases), func(c validate.ScaleOutCase) bool { return c.Tables != kind })
		if len(cases) == 0 {
			continue
		}
		if err := s.measureSizes(ctx, sizes, cases); err != nil {
			return err
		}
	}
	return nil
}

// measureSizes measures the cases of one kind of table on a new cluster of each size. The reference only grows.
func (s *session) measureSizes(ctx context.Context, sizes []int, cases []validate.ScaleOutCase) error {
	var reference fleet
	defer func() { reference.close() }()
	smaller := map[validate.ScaleOutCase]efficiencyAt{}
	for _, nodes := range sizes {
		s.Progress(fmt.Sprintf("starting %d nodes, and as many in clusters of three", nodes))
		for len(reference) < referenceClusters(nodes) {
			b, err := s.startCrowded(ctx, referenceNodes)
			if err != nil {
				return err
			}
			reference = append(reference, b)
		}
		b, err := s.startCrowded(ctx, nodes)
		if err != nil {
			return err
		}
		err = b.blame(ctx, b.compareWith(ctx, reference, cases, smaller))
		b.Close()
		if err != nil {
			return fmt.Errorf("%d nodes: %w", nodes, err)
		}
	}
	return nil
}

// compareWith measures cases on the cluster and its reference. smaller has the efficiencies of the last size, and gets these.
func (b *bed) compareWith(ctx context.Context, reference fleet, cases []validate.ScaleOutCase, smaller map[validate.ScaleOutCase]efficiencyAt) error {
	all, nodes := append(fleet{b}, reference...), len(b.Nodes)
	b.Progress(fmt.Sprintf("%d nodes: filling %s tables, and waiting for their shards to spread", nodes, cases[0].Tables))
	if err := b.fillBanks(ctx, all, cases[0].Tables); err != nil {
		return err
	}
	for _, c := range cases {
		name := c.Name(fmt.Sprint(nodes))
		b.Progress(name)
		u, results, err := all.offer(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		ours, theirs := sideOf(u, 0, nodes, results[:1]), sideOf(u, nodes, len(u.after), results[1:])
		if x := ours.result; 100*x.Errors.Total() > x.Done() {
			b.results.Errors[name] = result.DescribeErrors(x.Errors)
		}
		values := ours.figures(theirs)
		now := efficiencyAt{nodes, values[validate.EfficiencyUnit]}
		values[validate.NodeLossUnit] = now.lossSince(smaller[c])
		smaller[c] = now
		b.writeLine(name, ours.result.Done(), values)
	}
	return nil
}

// fillBanks creates a kind of table in the clusters that lack it, and waits for the rebalancer.
func (s *session) fillBanks(ctx context.Context, all fleet, kind validate.Tables) error {
	err := all.each(func(_ int, b *bed) error {
		clients, err := b.connectToBank(ctx, validate.ScaleOutCase{Tables: kind, Mix: validate.Reads}, 0)
		if err == nil {
			clients.Close()
		}
		return err
	})
	if err != nil {
		return err
	}
	return all.awaitPlacement(ctx, s.ScaleOut, kind)
}

// offer runs a case on all clusters at the same rate per node, and checks their data. It returns the result of each.
func (f fleet) offer(ctx context.Context, c validate.ScaleOutCase) (u usage, results []*loadtest.Result, err error) {
	results = make([]*loadtest.Result, len(f))
	clients := make([]*sqlCase, len(f))
	defer func() {
		for _, connected := range slices.DeleteFunc(clients, func(c *sqlCase) bool { return c == nil }) {
			connected.Close()
		}
	}()
	runFor := func(length time.Duration) error {
		return f.each(func(i int, b *bed) (err error) {
			rate := c.RatePerNode * float64(len(b.Nodes))
			// The clusters of the reference take turns, as the nodes of a large one do. In step they would share their wake-ups.
			if err := sleep(ctx, time.Duration(float64(time.Second)/rate*float64(i)/float64(len(f)))); err != nil {
				return err
			}
			results[i], err = clients[i].MeasurePhase(ctx, schedule.Phase{Length: length, Schedule: load.Constant(rate)})
			if err == nil && results[i].Done() == 0 {
				err = result.NoSuccessError(results[i].Errors)
			}
			return err
		})
	}
	// 1. In its first turn a client prepares its statements.
	turn := time.Duration(bucketsPerNode / c.RatePerNode * float64(time.Second))
	err = f.each(func(i int, b *bed) (err error) {
		clients[i], err = b.connectToBank(ctx, c, uint64(i))
		return err
	})
	if err == nil {
		err = runFor(turn)
	}
	if err != nil {
		return u, nil, err
	}
	// 2. Only in whole turns does each node get the same.
	if u, err = measureUsage(ctx, f.scrape, func() error { return runFor(max(c.Length.Round(turn), turn)) }); err != nil {
		return u, nil, err
	}
	return u, results, errors.Join(f.each(func(i int, _ *bed) error { return clients[i].check(ctx) }), context.Cause(ctx))
}
