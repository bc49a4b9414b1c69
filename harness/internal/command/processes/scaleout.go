package processes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/parallel"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// The scaling compares a cluster with its reference: as many processes in separate clusters of three, which scale linearly by definition.
// Both run a closed loop at the same time, so they share the crowded CPUs and the changing speed of the machines.

// referenceNodes is the size of a cluster of the reference.
const referenceNodes = 3

func referenceClusters(nodes int) int { return (nodes + 1) / referenceNodes }

func processesOf(nodes int) int { return nodes + referenceNodes*referenceClusters(nodes) }

// measureScaleOut measures all cases at each size.
func (s *session) measureScaleOut(ctx context.Context) error {
	s.begin(validate.ScaleOutPart)
	machines, err := s.measureMachines(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", validate.ErrNotMeasured, err)
	}
	c := &comparison{session: s, random: rand.New(rand.NewPCG(1, 0)), smaller: map[validate.ScaleOutCase]efficiencyAt{}}
	var sizes []int
	sizes, s.results.LeftOut = machines.fitting(s.ScaleOut.Sizes)
	for _, nodes := range sizes {
		c.crowding = validate.Crowding(processesOf(nodes), machines.cpus)
		c.spare = s.ScaleOut.Spare
		c.hasOwnCPUs = processesOf(nodes) <= machines.cpus
		if err := c.measureSize(ctx, nodes); err != nil {
			return fmt.Errorf("%d nodes: %w", nodes, err)
		}
	}
	return nil
}

// A comparison is the state of the scaling from one size to the next.
type comparison struct {
	*session

	random     *rand.Rand    // deals the nodes onto the CPUs
	crowding   float64       // of the current size
	hasOwnCPUs bool          // each process of the current size can have a CPU
	spare      time.Duration // what the current size has left for cases near a limit
	smaller    map[validate.ScaleOutCase]efficiencyAt
}

// crowded lengthens a duration for the crowding of the current size.
func (c *comparison) crowded(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.crowding)
}

// measureSize starts a cluster and its reference, and measures all cases. The reference is new too: old row versions would make it slower.
func (c *comparison) measureSize(ctx context.Context, nodes int) error {
	c.Progress(fmt.Sprintf("starting %d nodes, and as many in clusters of three", nodes))
	all, err := c.startFleet(ctx, append([]int{nodes}, slices.Repeat([]int{referenceNodes}, referenceClusters(nodes))...))
	if err != nil {
		return err
	}
	defer all.close()
	for _, b := range all {
		c.checkDisks(b.Hosts)
	}
	err = c.measureCases(ctx, all)
	for i := 0; i < len(all) && !errors.Is(err, validate.ErrNotMeasured); i++ { // some hosts may have only nodes of the reference
		err = all[i].blame(ctx, err)
	}
	return err
}

// measureCases measures the first cluster of a fleet against the others.
func (c *comparison) measureCases(ctx context.Context, all fleet) error {
	nodes := len(all[0].Nodes)
	c.Progress(fmt.Sprintf("%d nodes: filling the tables", nodes))
	for _, kind := range validate.AllTables {
		if err := all.each(func(_ int, b *bed) error { return b.fillBank(ctx, kind) }); err != nil {
			return err
		}
	}
	c.Progress(fmt.Sprintf("%d nodes: waiting for the shards to spread", nodes))
	if err := all.awaitPlacement(ctx, c.crowded(c.ScaleOut.Patience), c.crowded(quietTime)); err != nil {
		return err
	}
	for _, mix := range validate.AllMixes {
		cases := slices.DeleteFunc(validate.ScaleOutCases(), func(x validate.ScaleOutCase) bool { return x.Mix != mix })
		if err := c.measureMix(ctx, all, cases); err != nil {
			return fmt.Errorf("%s: %w", mix, err)
		}
	}
	return nil
}

// sample runs the clients. They rest while the CPU times are read, so those belong to exactly the counted operations.
func (f fleet) sample(ctx context.Context, clients fleetClients, length time.Duration) (s fleetSample, _ error) {
	before, err := f.cpuTimes(ctx)
	if err != nil {
		return s, err
	}
	if s.results, err = clients.run(ctx, length); err != nil {
		return s, err
	}
	if s.cpu, err = f.cpuTimes(ctx); err != nil {
		return s, err
	}
	for i := range s.cpu {
		s.cpu[i] -= before[i]
	}
	return s, nil
}

// fleetClients has the clients of each cluster of a fleet.
type fleetClients []*sqlCase

// connect connects the clients of a case. The result must be closed, even after an error.
func (f fleet) connect(ctx context.Context, x validate.ScaleOutCase, placed []homes) (fleetClients, error) {
	clients := make(fleetClients, len(f))
	return clients, f.each(func(i int, b *bed) (err error) {
		clients[i], err = b.connectToBank(ctx, bank{x.Tables, placed[i], x.Load, len(f[0].Nodes)}, x.Mix, uint64(i))
		return err
	})
}

// run runs the closed loops of all clusters at the same time, and returns the result of each.
func (all fleetClients) run(ctx context.Context, length time.Duration) ([]*loadtest.Result, error) {
	results := make([]*loadtest.Result, len(all))
	return results, parallel.Do(len(all), func(i int) (err error) {
		results[i], err = all[i].measureFor(ctx, length)
		if err == nil && results[i].Done() == 0 {
			err = loadresult.NoSuccessError(results[i].Errors)
		}
		return err
	})
}

func (all fleetClients) close() {
	for _, c := range all {
		if c != nil {
			c.Close()
		}
	}
}
