package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// operationLimit bounds one attempt of an operator's command.
	operationLimit = 2 * time.Second
	// minTenure is the time between two transfers of a shard in a run that allows no errors. A leader needs several syncs for its lease
	// and a commit, so ceaseless transfers would make statements time out.
	minTenure = 200 * time.Millisecond
	// maxShards keeps runs quick.
	maxShards = 12
)

var errSkipped = errors.New("the operation makes no sense now")

// through runs an operator's command on a machine.
func (w *world) through(ctx context.Context, m *machine, command func(context.Context, *process) error) (err error) {
	p := m.process
	if p == nil {
		return errDead
	}
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	if p.run(func() { err = command(ctx, p) }); p.dead {
		return errDead
	}
	return err
}

// afterward repeats try until the cluster has its redundancy back. The named check fails unless that is soon after the faults.
func (w *world) afterward(check string, try func() error) {
	w.repairs.Go(func() {
		err := try()
		for ; err != nil && w.remaining() > -settleLimit; err = try() {
			time.Sleep(100 * time.Millisecond)
		}
		if w.degraded = err != nil; err != nil {
			w.fail(check, "%v", err)
		}
	})
}

// onShard runs a command for a shard through the fault's node, and reports whether it has succeeded. Other faults may
// keep it from that.
func (i *injection) onShard(ctx context.Context, command func(context.Context, *process, *meta.Shard) error) bool {
	return i.w.through(ctx, i.node, func(ctx context.Context, p *process) error {
		view, _ := p.Cluster().View()
		if len(view.Shards()) == 0 {
			return errSkipped
		}
		err := command(ctx, p, pick(i, 1, view.Shards()...))
		if err != nil && !errors.Is(err, errSkipped) {
			i.w.note("%s: %v", i.Kind, err)
		}
		return err
	}) == nil
}

// split splits a shard at one of its rows.
func (i *injection) split(ctx context.Context) bool {
	return i.onShard(ctx, func(ctx context.Context, p *process, s *meta.Shard) error {
		r, err := p.Cluster().Replica(s.ID)
		if err != nil || s.ID == meta.MetaShard || len(i.w.view().Shards()) >= maxShards {
			return errSkipped
		}
		keys := replica{r.Store().(*mvcc.Store), p.m}.keys(s.Span)
		if len(keys) == 0 {
			return errSkipped
		}
		key := keys[i.Pick*31%len(keys)]
		if key == s.Span.Start {
			return errSkipped
		}
		split := p.Cluster().Split
		if i.w.LoadWindow != 0 && i.Pick%4 != 0 { // the cluster then merges the small shards again
			split = p.Cluster().SplitUnpinned
		}
		if _, err = split(ctx, key); err != nil && ctx.Err() == nil && !i.w.hadOutage() {
			i.w.fail("split", "%v: %v", p.m, err)
		}
		return err
	})
}

func (i *injection) merge(ctx context.Context) bool {
	return i.onShard(ctx, func(ctx context.Context, p *process, s *meta.Shard) error { return p.Cluster().Merge(ctx, s.ID) })
}

// transfer asks a shard's leader to hand its leadership to another replica.
func (i *injection) transfer(ctx context.Context) bool {
	return i.onShard(ctx, func(ctx context.Context, p *process, s *meta.Shard) error {
		g := consensus.GroupID(s.ID)
		if time.Since(i.w.transferred[g]) < minTenure && !i.w.hadOutage() {
			return errSkipped
		}
		i.w.transferred[g] = time.Now()
		for _, leader := range i.w.running() {
			host := leader.Cluster().Host()
			others := slices.DeleteFunc(slices.Clone(s.Members), func(m meta.Member) bool { return m.Node == leader.m.id })
			if host.Leader(g).Node == leader.m.id && len(others) > 0 && !leader.paused {
				return host.Transfer(ctx, g, others[i.Other%len(others)].Replica)
			}
		}
		return errSkipped
	})
}

func (i *injection) upgrade(ctx context.Context) bool {
	return i.w.through(ctx, i.node, func(ctx context.Context, p *process) error {
		view, _ := p.Cluster().View()
		if view.Format >= meta.Format || i.Pick%1000*int(time.Duration(i.w.Length)/1000) > int(i.At) { // most come late
			return errSkipped
		}
		return p.Cluster().Raise(ctx, meta.Format)
	}) == nil
}

// join starts a node on a spare machine.
func (i *injection) join(ctx context.Context) bool {
	spare := slices.IndexFunc(i.w.machines, func(m *machine) bool { return !m.member && !m.busy })
	if spare < 0 || i.w.degraded || i.w.settingClocks && !i.w.hadOutage() {
		return false
	}
	m := i.w.machines[spare]
	m.busy, m.disk = true, vfs.NewCrashableMem()
	i.w.joinsUntil = time.Now().Add(2 * time.Second)
	m.release(m.start(ctx, m.newProcess()))
	return true
}

// remove decommissions a node, removes it, and then stops it.
func (i *injection) remove(ctx context.Context) bool {
	m := i.node
	if m.busy || i.w.degraded || len(i.w.members()) <= 3 || m == i.other {
		return false
	}
	m.busy, i.w.degraded = true, true
	i.w.afterward("removal", func() error {
		err := i.w.through(ctx, i.other, func(ctx context.Context, p *process) error {
			if view, _ := p.Cluster().View(); view.Removed(m.id) {
				return nil
			}
			return errors.Join(p.Cluster().Decommission(ctx, m.id), p.Cluster().Remove(ctx, m.id))
		})
		if p := m.process; err == nil {
			m.process, m.member = nil, false
			p.run(func() { _ = p.Close() }) // it may have stopped itself
			m.busy = false
		}
		return err
	})
	return true
}
