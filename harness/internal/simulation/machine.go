package simulation

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

const (
	dataDir    = "/data"
	clockBound = hlc.DefaultBound
	// maxClockOffset leaves a part of clockBound to the error with which nodes measure each other's clocks.
	maxClockOffset = clockBound / 2
)

// A machine has a disk and a clock, which outlive its processes.
type machine struct {
	w      *world
	index  int
	id     consensus.NodeID // known after the first start
	member bool             // of the cluster

	disk                   *vfs.MemFS
	diskDelay              time.Duration // beyond that of a healthy disk
	diskStall              chan struct{} // unless nil, syncs wait until it is closed
	clockOffset, clockJump time.Duration
	sourceError            time.Duration // of the time source that all machines share, as it has last reached this one
	maxStall               time.Duration // of goroutines
	// syncs and stalls count those, and sent the messages and calls to each node. They show whether a fault has had an effect.
	syncs, stalls int
	sent          map[consensus.NodeID]int

	process  *process // nil while it is down or starts
	busy     bool     // a fault is about to stop the process, or has stopped it
	stopping bool     // only the former
}

func newMachine(w *world, index int) *machine {
	return &machine{w: w, index: index, disk: vfs.NewCrashableMem(), clockOffset: rand.N(maxClockOffset), sent: map[consensus.NodeID]int{}}
}

func (m *machine) String() string { return fmt.Sprint("node ", m.index+1) }

func (m *machine) address() string { return fmt.Sprintf("node%d:7400", m.index+1) }

// leads reports whether the machine's process leads a shard, with or without its lease.
func (m *machine) leads(id meta.ShardID) bool {
	return m.process != nil && m.process.Cluster().Host().Leader(consensus.GroupID(id)).Node == m.id
}

// start starts a process, and returns when it serves. It returns errDead if the process dies before.
func (m *machine) start(ctx context.Context, p *process) (err error) {
	ctx, cancel := context.WithTimeout(ctx, max(m.w.remaining(), 0)+settleLimit)
	defer cancel()
	p.cancelStart = cancel
	p.run(func() { p.Node, err = phantomdb.Start(ctx, m.options(p)) })
	switch {
	case p.dead && err == nil:
		p.discard()
		fallthrough
	case p.dead:
		return errDead
	case err != nil:
		return fmt.Errorf("%v: %w", m, err)
	}
	setAdvisoryLease(p.Engine(), time.Duration(m.w.AdvisoryLease))
	m.process, m.member = p, true
	return nil
}

func (m *machine) options(p *process) phantomdb.Options {
	o := phantomdb.Options{
		Dir: dataDir, FS: p, MemoryBytes: 256 << 20, Lease: time.Duration(m.w.Lease), DeadAfter: time.Duration(m.w.DeadAfter),
		Wall: func() time.Time { return time.Now().Add(m.clockOffset + m.clockJump + m.sourceError) },
	}
	if m.w.Strict {
		o.Level = txn.Strict
	}
	for _, other := range m.w.members() {
		if other != m {
			o.Join = append(o.Join, other.address())
		}
	}
	o.Logger = slog.New(slog.NewTextHandler(logWriter{m}, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: withoutTime}))
	return o
}

// A logWriter adds the messages of a machine to the timeline, if the options say so. They are always formatted, because that is a
// part of the schedule.
type logWriter struct{ m *machine }

func (l logWriter) Write(line []byte) (int, error) {
	if text := l.m.w.stamp() + l.m.String() + " logs " + string(line); l.m.w.Logs {
		l.m.w.timeline = append(l.m.w.timeline, text...)
	}
	return len(line), nil
}

func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// cutPower kills processes at one instant. Each of their disks keeps that percentage of its unsynced blocks.
func cutPower(percent int, list ...*process) {
	for _, p := range list {
		p.die()
	}
	for _, p := range list {
		p.m.disk = p.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(rand.Uint64(), 0))})
	}
}
