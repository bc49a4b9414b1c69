package testbed

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/query/backup"
)

// A loadCluster is the database that phantom load --nodes starts.
type loadCluster struct {
	*Cluster
	added    []int // nodes added after the start
	affected int   // since the last call of Affected
}

// Start starts a cluster of this binary for a load.
func Start(ctx context.Context, c *cli.Console, o faults.Options) (faults.Cluster, error) {
	f, err := StartCluster(ctx, c, o, "")
	if err != nil {
		return nil, err
	}
	return &loadCluster{Cluster: f}, nil
}

// Exited implements faults.Cluster. The errors have the last log lines.
func (c *loadCluster) Exited() (err error) {
	for i, m := range c.Nodes {
		if m.hasEnded() {
			err = errors.Join(err, fmt.Errorf("node %d has exited unexpectedly; its last log lines:\n%s", i+1, m.LastLogLines()))
		}
	}
	return err
}

// Recover implements faults.Cluster.
func (c *loadCluster) Recover(ctx context.Context) error {
	errs := []error{c.Exited()}
	for i, m := range c.Nodes {
		if m.hasEnded() {
			c.Kill(i + 1)
			errs = append(errs, c.Start(i+1))
		}
	}
	return errors.Join(append(errs, c.awaitHealthy(ctx))...)
}

// Agents implements faults.Cluster.
func (c *loadCluster) Agents() agent.Hosts { return c.Hosts }

// Affected implements faults.Cluster. It returns how often faults took effect since the last call.
func (c *loadCluster) Affected() int {
	n := c.affected
	c.affected = 0
	for _, h := range c.Hosts {
		blocked, _ := h.TakeBlocked(context.Background()) // Recover reports the nodes of a lost agent
		n += blocked
	}
	return n
}

// Crash kills a node's process.
func (c *loadCluster) Crash(node uint64) error {
	c.affected++
	c.Kill(int(node))
	return nil
}

// Stop shuts a node down gracefully.
func (c *loadCluster) Stop(node uint64) error {
	c.affected++
	return c.ShutDown(int(node))
}

// Restart starts a node that has crashed or stopped, and waits until it serves clients.
func (c *loadCluster) Restart(node uint64) error { return c.Start(int(node)) }

func (c *loadCluster) Pause(node uint64) error {
	c.affected++
	return c.SetPaused(int(node), true)
}

func (c *loadCluster) Resume(node uint64) error { return c.SetPaused(int(node), false) }

// Cut blocks the link from one node to another, until Heal.
func (c *loadCluster) Cut(from, to uint64) error { return c.SetCut(int(from), int(to), true) }

func (c *loadCluster) Heal(from, to uint64) error { return c.SetCut(int(from), int(to), false) }

// SlowDisk delays each sync of a node. A delay of 0 ends the fault.
func (c *loadCluster) SlowDisk(node uint64, delay time.Duration) error {
	return c.injectFault(int(node), fmt.Sprint("slow ", delay))
}

// injectFault injects a fault into a node, or heals it.
func (c *loadCluster) injectFault(node int, what string) error {
	n, err := c.Inject(node, what)
	c.affected += n
	return err
}

// degradeLinks gives all links of a node a fault, in both directions.
func (c *loadCluster) degradeLinks(node int, f agent.LinkFault) (err error) {
	for other := 1; other <= len(c.Nodes); other++ {
		if other != node {
			err = errors.Join(err, c.setLinkFault(node, other, f), c.setLinkFault(other, node, f))
		}
	}
	return err
}

const (
	// clockAhead exceeds the maximum clock offset (--clock-bound).
	clockAhead = time.Second
	// smallPacketBytes passes heartbeats, and few of the entries and requests of an ordinary workload.
	smallPacketBytes = 256
	slowLinkDelay    = 50 * time.Millisecond
)

// Begin implements fault.Injector. It degrades links, skews a clock, fills a disk, restarts all nodes in turn, adds or removes a node,
// or takes a backup.
func (c *loadCluster) Begin(ctx context.Context, e fault.Event) error {
	switch e.Kind {
	case faults.LargePackets:
		return c.degradeLinks(int(e.Nodes[0]), agent.LinkFault{MaxBytes: smallPacketBytes})
	case faults.SlowLink:
		return c.degradeLinks(int(e.Nodes[0]), agent.LinkFault{Delay: slowLinkDelay})
	case faults.Clock:
		return c.injectFault(int(e.Nodes[0]), fmt.Sprint("clock ", clockAhead))
	case faults.FullDisk:
		return c.fillDisk(ctx, int(e.Nodes[0]))
	case faults.RollingRestart:
		return c.restartAll(ctx)
	case faults.AddNode:
		return c.addNode(ctx)
	case faults.RemoveNode:
		return c.removeNode(ctx)
	}
	return c.backup(ctx)
}

// End implements fault.Injector. It heals links, resets a skewed clock or frees a full disk. If the full disk failed a write, the
// node has stopped or is about to, so End restarts it.
func (c *loadCluster) End(e fault.Event) error {
	node := int(e.Nodes[0])
	switch e.Kind {
	case faults.LargePackets, faults.SlowLink:
		return c.degradeLinks(node, agent.LinkFault{})
	case faults.Clock:
		return c.injectFault(node, "clock 0s")
	case faults.FullDisk:
	default:
		return nil
	}
	before := c.affected
	if err := c.injectFault(node, "room"); err == nil && c.affected == before {
		return nil
	}
	c.affected++
	c.Kill(node)
	return c.Start(node)
}

// diskFullTimeout is how long a node may survive a full disk.
const diskFullTimeout = 20 * time.Second

// fillDisk makes a node's disk full, and waits up to diskFullTimeout for the node to stop. Its files grow in steps, so
// fillDisk inserts large rows in addition to the load. The disk stays full until End.
func (c *loadCluster) fillDisk(ctx context.Context, node int) error {
	if err := c.injectFault(node, "full "+c.dataDir(node)); err != nil {
		return err
	}
	began := time.Now()
	at, err := c.SQLAddress(node%3 + 1)
	if err != nil {
		return err
	}
	conn, err := pgconn.Connect(ctx, at)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	sql := "create table if not exists phantom_load_large (body text)"
	for !c.Nodes[node-1].hasEnded() && ctx.Err() == nil && time.Since(began) < diskFullTimeout {
		if _, err := conn.Exec(context.WithoutCancel(ctx), sql).ReadAll(); err == nil { // retried after an error
			sql = "insert into phantom_load_large values (repeat('x', 1000000))"
		}
	}
	_, _ = conn.Exec(context.WithoutCancel(ctx), "drop table phantom_load_large").ReadAll() // otherwise it is deleted with the cluster
	return nil
}

// restartAll performs a rolling restart, as for an upgrade.
func (c *loadCluster) restartAll(ctx context.Context) error {
	for i, m := range c.Nodes {
		if m.Process == nil {
			continue
		}
		if err := errors.Join(c.ShutDown(i+1), c.Start(i+1), c.awaitHealthy(ctx)); err != nil {
			return err
		}
		c.affected++
	}
	return nil
}

// addNode adds a node, and waits until it has replicas and no move is in progress. If ctx ends first, it returns nil, and the
// fault does not count as affecting a node.
func (c *loadCluster) addNode(ctx context.Context) error {
	if err := c.Add(); err != nil {
		return err
	}
	node := len(c.Nodes)
	c.added = append(c.added, node)
	for {
		s, err := c.status(ctx)
		if err == nil && s.Cluster != nil && len(s.Cluster.Moves) == 0 {
			for _, n := range s.Cluster.Nodes {
				if int(n.ID) == node && n.Replicas > 0 {
					c.affected++
					return nil
				}
			}
		}
		if ctx.Err() != nil {
			return nil // it had no effect
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// removeNode has the cluster remove the last node that was added, and then kills its process.
func (c *loadCluster) removeNode(ctx context.Context) error {
	if len(c.added) == 0 {
		return errors.New("no node was added")
	}
	node := c.added[len(c.added)-1]
	at, err := c.httpAddress()
	if err != nil {
		return err
	}
	if err := admin.RemoveNode(ctx, at, c.Login(), uint64(node), func(string) {}); err != nil {
		return err
	}
	c.added = slices.Delete(c.added, len(c.added)-1, len(c.added))
	c.affected++
	c.Kill(node) // it exits by itself
	return nil
}

// backup takes a full backup, as background load, and deletes it again.
func (c *loadCluster) backup(ctx context.Context) error {
	at, err := c.SQLAddress(1)
	if err != nil {
		return err
	}
	n, err := admin.OpenBackupNode(at)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	here, err := startHosts(ctx, nil) // for a directory that does not outlive this process
	if err != nil {
		return err
	}
	defer here.Close()
	m, err := backup.Create(ctx, n, filepath.Join(here[0].Dir, "backup"), backup.CreateOptions{Full: true, Workers: 4})
	if err != nil {
		return err
	}
	c.affected += int(min(m.Bytes, 1))
	return nil
}
