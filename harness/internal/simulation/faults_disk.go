package simulation

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

func (i *injection) slowDisk(context.Context) bool {
	if i.node.diskDelay > 0 {
		return false
	}
	i.node.diskDelay = time.Duration(1+i.Pick%1000) * pick(i, 1, time.Millisecond/50, time.Millisecond/2)
	defer func() { i.node.diskDelay = 0 }()
	return i.lastWhile(func() int { return i.node.syncs })
}

// slowFollower moves the leaders off a node, and makes its disk very slow. No other node's client may notice that, unless the node
// comes to lead again.
func (i *injection) slowFollower(ctx context.Context) bool {
	w, m := i.w, i.node
	isTaken := func() bool { return m.diskDelay > 0 || (w.slowFollower != nil && w.slowFollower != m) }
	if isTaken() {
		return false
	}
	for _, s := range w.view().Shards() {
		if to := slices.IndexFunc(s.Members, func(to meta.Member) bool { return to.Node != m.id }); to >= 0 && m.leads(s.ID) {
			_ = w.through(ctx, m, func(ctx context.Context, p *process) error { // otherwise the monitor sees that it leads
				return p.Cluster().Host().Transfer(ctx, consensus.GroupID(s.ID), s.Members[to].Replica)
			})
		}
	}
	if isTaken() { // by a fault that has begun meanwhile
		return false
	}
	if time.Duration(w.DeadAfter) < settleLimit { // the others may declare it dead
		w.explain(outageCodes)
	}
	w.slowFollower, m.diskDelay = m, pick[time.Duration](i, 1, 100, 700, 1000, 1400)*time.Millisecond
	defer func() { m.diskDelay = 0 }()
	return i.lastWhile(func() int { return m.syncs })
}

func (i *injection) stallDisk(context.Context) bool {
	if i.node.diskStall != nil {
		return false
	}
	stall := make(chan struct{})
	defer close(stall)
	i.node.diskStall = stall
	defer func() { i.node.diskStall = nil }()
	return i.lastWhile(func() int { return i.node.syncs })
}

// fillDisk leaves little free space, or none.
func (i *injection) fillDisk(ctx context.Context) bool {
	disk, nearly := i.node.disk, pick(i, 1, true, false)
	disk.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 10, TotalBytes: 1 << 30, UsedBytes: 1<<30 - 1<<10})
	defer disk.TestingSetDiskUsage(vfs.DiskUsage{})
	if nearly {
		return i.lastWhile(func() int { return i.node.syncs })
	}
	return i.failWrites(ctx, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpRemove || op.Kind == errorfs.OpRemoveAll {
			return nil
		}
		return syscall.ENOSPC
	})
}

// breakDisk lets all changes fail, or a few.
func (i *injection) breakDisk(ctx context.Context) bool {
	every := pick(i, 1, 1, 10, 100)
	return i.failWrites(ctx, func(errorfs.Op) error {
		if rand.N(every) > 0 {
			return nil
		}
		return syscall.EIO
	})
}

// noticeLimit is how soon a node must notice a failed write, if it has to stop because of it.
const noticeLimit = 500 * time.Millisecond

// failWrites gives changes of the disk the errors of fail. If the node stops, it is restarted after the fault.
func (i *injection) failWrites(ctx context.Context, fail func(errorfs.Op) error) bool {
	m, p := i.node, i.node.process
	if m.busy {
		return false
	}
	failed := false
	m.busy, p.beforeWrite = true, func(op errorfs.Op) error {
		err := fail(op)
		failed = failed || err != nil
		return err
	}
	ended, closed := make(chan struct{}), make(chan bool)
	go func() { // as phantom serve does
		select {
		case <-p.Done():
		case <-ended:
			if p.Err() == nil && (!failed || i.w.replacesStopped(p)) {
				closed <- false
				return
			}
		}
		m.process = nil
		i.w.note("%v has stopped: %v", m, p.Err())
		p.run(func() { _ = p.Close() }) // its disk fails
		closed <- true
	}()
	i.last()
	p.beforeWrite = nil
	time.Sleep(noticeLimit)
	if close(ended); <-closed {
		i.startAgain(ctx, m)
	} else {
		m.busy = false
	}
	return failed
}

// replacesStopped reports whether the cluster can be left to replace the replicas of a process that have stopped after an error, and
// then expects that. If another fault has used up its redundancy, an operator has to restart the node, as its log says.
func (w *world) replacesStopped(p *process) bool {
	if stoppedReplica(p) == nil {
		return true
	}
	if w.degraded {
		return false
	}
	w.degraded = true
	w.afterward("stopped replicas", func() error {
		if p.m.process != p {
			return w.unreplicated()
		}
		return errors.Join(stoppedReplica(p), w.unreplicated())
	})
	return true
}

// stoppedReplica returns the error with which a replica of a process has stopped, nil if all run.
func stoppedReplica(p *process) error {
	host := p.Cluster().Host()
	for _, g := range host.Groups() {
		if status, _ := host.Status(g); status.Err != nil {
			return status.Err
		}
	}
	return nil
}

// loseDisk restarts a node with an empty disk.
func (i *injection) loseDisk(ctx context.Context) bool {
	if i.node.busy || i.w.degraded {
		return false
	}
	if i.w.unreplicated() != nil {
		return false
	}
	i.w.degraded = true
	i.whileDown(ctx, []*machine{i.node}, func(list []*process) {
		list[0].die()
		i.node.disk = vfs.NewCrashableMem()
	})
	i.w.afterward("lost replicas", func() error {
		return i.w.through(ctx, i.node, func(ctx context.Context, p *process) error { return p.Cluster().CatchUp(ctx) })
	})
	return true
}
