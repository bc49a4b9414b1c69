package processes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
)

// minMemoryBytes is the least --memory of a node.
const minMemoryBytes = 256 << 20

// measureVertical measures the cluster with all of its resources, with half of its CPUs, and with half of its memory. It leaves out a half
// that a node cannot run with, and a half of the memory that would be no limit.
func (b *bed) measureVertical(ctx context.Context) error {
	clients := max(b.Clients, min(clientsPerCPU*b.cpusPerNode()*len(b.Nodes), b.shop.mostClients()))
	sizes := []validate.Resources{validate.AllResources}
	if !slices.ContainsFunc(b.Hosts, func(h *agent.Host) bool { return h.CPUs < 2 }) {
		sizes = append(sizes, validate.HalfCPUs)
	}
	nodes, err := b.askNodes(ctx, nodeload.Request{}, 0)
	if err != nil {
		return err
	}
	used, err := b.read(ctx) // after the SQL load on the same tables
	if err != nil {
		return err
	}
	least := slices.MinFunc(nodes, func(a, b nodeload.Reply) int { return cmp.Compare(a.MemoryBytes, b.MemoryBytes) })
	// The half comes first, so that both sides follow a restart. Cold caches would otherwise count as a lack of memory.
	if least.MemoryBytes/2 >= minMemoryBytes && validate.HalfMemoryMayBind(used.residentBytes, float64(least.MemoryBytes)) {
		if err := b.divideMemory(ctx, nodes, 2); err != nil {
			return err
		}
		if err := b.measureWith(ctx, clients, validate.HalfMemory); err != nil {
			return err
		}
		if err := b.divideMemory(ctx, nodes, 1); err != nil {
			return err
		}
	}
	return b.measureWith(ctx, clients, sizes...)
}

// maxVerticalRounds is enough for figures that no baseline judges.
const maxVerticalRounds = 6

// measureWith measures each mix with some resources, interleaved.
func (b *bed) measureWith(ctx context.Context, clients int, sizes ...validate.Resources) error {
	rounds := min(b.Samples, maxVerticalRounds)
	if b.Mode == benchmode.Quick {
		rounds /= 2
	}
	for _, mix := range validate.VerticalMixes {
		err := b.withClients(ctx, mix, clients, func(c *sqlCase) error {
			cases := map[string]loop{}
			for _, size := range sizes {
				l := c.loop(b.ProbeLength())
				if size == validate.HalfCPUs {
					l = b.onHalfCPUs(l)
				}
				cases[validate.VerticalName(mix, size)] = l
			}
			_, err := c.measureFor(ctx, max(b.ProbeLength(), warmUp))
			for i := 0; err == nil && i < rounds; i++ {
				_, err = b.measureRound(ctx, b, cases, i, rounds)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// onHalfCPUs returns a loop during which the nodes have half of their CPUs.
func (b *bed) onHalfCPUs(l loop) loop {
	return loop{l.length, func(ctx context.Context, length time.Duration) (x *loadtest.Result, err error) {
		err = b.withCPUs(ctx, nodeload.HalfCPUs, func() (err error) {
			x, err = l.run(ctx, length)
			return err
		})
		return x, err
	}}
}

// withCPUs calls f while the nodes are confined to some of their CPUs.
func (b *bed) withCPUs(ctx context.Context, part nodeload.Kind, f func() error) error {
	_, err := b.askNodes(ctx, nodeload.Request{Kind: part}, 0)
	if err == nil {
		err = f()
	}
	if err == nil {
		_, err = b.askNodes(ctx, nodeload.Request{Kind: nodeload.AllCPUs}, 0)
	}
	return err
}

// divideMemory restarts one node after the other with a part of its first --memory. A node sizes its caches and its heap at the start.
func (b *bed) divideMemory(ctx context.Context, nodes []nodeload.Reply, divisor int64) error {
	b.Progress("restarting the nodes with another --memory")
	defer context.AfterFunc(ctx, b.Hosts.Close)() // a restart does not heed ctx
	flags := b.Flags
	defer func() { b.Flags = flags }()
	for i, n := range nodes {
		b.Flags = append(slices.Clip(flags), "--memory", fmt.Sprint(n.MemoryBytes/divisor))
		up := b.timeline.nodeDown()
		if err := b.ShutDown(i + 1); err != nil {
			return fmt.Errorf("node %d does not shut down: %w", i+1, err)
		}
		if err := b.Start(i + 1); err != nil {
			return err
		}
		up()
	}
	recovering, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := b.AwaitReplicated(recovering); err != nil {
		return err
	}
	return b.withClients(ctx, "transactions", b.Clients, func(c *sqlCase) error { return b.spreadLeaders(ctx, c) })
}

// clientsPerCPU keep a CPU busy while some of them wait for a sync or for a node nearby.
const clientsPerCPU = 8

// cpusPerNode counts the CPUs of each machine once.
func (b *bed) cpusPerNode() int {
	machines, sum := map[string]bool{}, 0
	for _, h := range b.Hosts {
		if !machines[h.Machine] {
			sum += h.CPUs
		}
		machines[h.Machine] = true
	}
	return max(sum/len(b.Nodes), 1)
}
