package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A snapshot has a stream of its own:
//
//	group u64 | length u32 | MsgSnap, metadata only | output of View.WriteTo
//
// The receiver answers with one byte, 0 if it staged the snapshot. Raft sees the MsgSnap only after
// that, so a broken stream changes nothing.
const snapshotService = "consensus/snapshot"

// maxSnapshotHeader bounds the encoded MsgSnap.
const maxSnapshotHeader = 1 << 20

// A snapshotter transfers the snapshots of a host, and limits their concurrency and rate.
type snapshotter struct {
	h            *Host
	sendSlots    chan struct{}
	receiveSlots chan struct{}

	mu      sync.Mutex
	streams []*snapshotStream // guarded by mu; incoming and outgoing
}

func newSnapshotter(h *Host) *snapshotter {
	return &snapshotter{
		h:            h,
		sendSlots:    make(chan struct{}, h.opts.MaxSnapshots),
		receiveSlots: make(chan struct{}, h.opts.MaxSnapshots),
	}
}

// tryAcquire takes a slot of the semaphore without waiting, and reports whether one was free.
func tryAcquire(sem chan struct{}) bool {
	select {
	case sem <- struct{}{}:
		return true
	default:
		return false
	}
}

// snapshotMetadata begins a snapshot for a follower that the log can no longer catch up, and returns its metadata. It takes
// a send slot and a view of the machine for sendSnapshot, and pins the log at the view's index. If that is not possible now,
// it returns raft.ErrSnapshotTemporarilyUnavailable. Raft calls it on the worker and sends a MsgSnap at once.
func (r *replica) snapshotMetadata() (*pb.Snapshot, error) {
	if r.applying || r.installing != nil || r.snapshotsSending > 0 || r.host.stopping.Load() || !tryAcquire(r.host.snapshots.sendSlots) {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	view, err := r.sm.View()
	if err != nil {
		<-r.host.snapshots.sendSlots
		r.host.logger.Error("consensus: cannot read the state machine for a snapshot; Raft retries", "group", uint64(r.group), "err", err)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	index, term := view.Position()
	conf, err := confAt(index, view.Row(rowConfig))
	if err != nil {
		_ = view.Close()
		<-r.host.snapshots.sendSlots
		r.host.logger.Error("consensus: no configuration for a snapshot; Raft retries", "group", uint64(r.group), "err", err)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	r.snapshotsSending, r.snapshotView = 1, view
	r.logPin.index = index
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: conf, Index: new(index), Term: new(term)}}, nil
}

// confAt decodes the ConfState from row, the configuration row of a view at index. Raft needs that
// of exactly this index, because the entries after it are applied to it.
func confAt(index uint64, row []byte) (*pb.ConfState, error) {
	if row == nil {
		return nil, fmt.Errorf("no configuration at index %d", index)
	}
	c, err := decodeConfig(row)
	if err != nil {
		return nil, err
	}
	return c.state, nil
}

// A logPin keeps the log above the index of a snapshot until its receiver follows, or until a time
// limit.
type logPin struct {
	index   uint64 // 0: none
	to      ReplicaID
	started time.Duration // when sending started
	until   time.Duration
}

// releaseView detaches the view that no MsgSnap has used, if any, and frees its send slot. The
// caller must close the returned view.
func (r *replica) releaseView() View {
	v := r.snapshotView
	if v != nil {
		r.snapshotView, r.snapshotsSending = nil, 0
		<-r.host.snapshots.sendSlots
	}
	return v
}

// sendSnapshot streams m, a MsgSnap, and the view that snapshotMetadata took to the follower, in the background. Afterwards
// it closes the view, frees the send slot, and runs snapshotSent on the worker.
func (r *replica) sendSnapshot(m *pb.Message) {
	h, view, node := r.host, r.snapshotView, r.nodeOf(ReplicaID(m.GetTo()))
	r.snapshotView = nil
	if view == nil {
		panic(fmt.Sprintf("consensus: group %d: snapshot message without a view", r.group))
	}
	r.logPin.to, r.logPin.started, r.logPin.until = ReplicaID(m.GetTo()), r.now(), r.now()+h.opts.SnapshotTimeout
	r.machineUsers++
	h.stats.snapshotsSent.Add(1)
	h.wg.Go(func() {
		ctx, end := h.snapshots.watch(h.ctx, node)
		err := h.snapshots.stream(ctx, node, r.group, m, view)
		if err != nil {
			err = errors.Join(err, context.Cause(ctx))
		}
		end()
		err = errors.Join(err, view.Close())
		<-h.snapshots.sendSlots
		r.runOnWorker(func() { r.snapshotSent(m.GetTo(), node, err) })
	})
}

// snapshotSent runs on the worker after a snapshot was sent, and reports the result to Raft. It drops the log pin
// after a failure, and otherwise keeps it for the time that the receiver needs to install the snapshot.
func (r *replica) snapshotSent(to uint64, node NodeID, err error) {
	r.snapshotsSending = 0
	r.releaseMachine()
	if r.stopped {
		return
	}
	status := raft.SnapshotFinish
	// Installing takes about as long as sending. After that the receiver may have crashed and must
	// not keep the log from being truncated.
	r.logPin.until = r.now() + 2*(r.now()-r.logPin.started) + 2*time.Duration(r.host.opts.ElectionTicks)*r.host.opts.TickInterval
	if err != nil {
		r.logPin = logPin{}
		status = raft.SnapshotFailure
		r.host.logger.Warn("consensus: sending a snapshot failed; Raft retries", "group", uint64(r.group), "to", uint64(node), "err", err)
	}
	r.rn.ReportSnapshot(to, status)
	r.markDirty()
}

// stream sends a snapshot and waits until it is staged.
func (s *snapshotter) stream(ctx context.Context, to NodeID, g GroupID, m *pb.Message, view View) (err error) {
	head, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	conn, err := s.h.net.Stream(ctx, to, snapshotService)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	defer func() { err = errors.Join(err, conn.Close()) }()
	b := binary.LittleEndian.AppendUint64(nil, uint64(g))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(head)))
	if _, err := conn.Write(append(b, head...)); err != nil {
		return err
	}
	n, err := view.WriteTo(s.rateLimit(ctx, conn))
	s.h.stats.snapshotBytes.Add(uint64(n))
	if err != nil {
		return err
	}
	var response [1]byte
	if _, err := io.ReadFull(conn, response[:]); err != nil {
		return err
	}
	if response[0] != 0 {
		return fmt.Errorf("node %d did not stage the snapshot", to)
	}
	return nil
}

// rateLimit returns w with the configured rate limit.
func (s *snapshotter) rateLimit(ctx context.Context, w io.Writer) io.Writer {
	if s.h.opts.SnapshotBytesPerSecond == 0 {
		return w
	}
	return &pacedWriter{ctx: ctx, w: w, perSecond: s.h.opts.SnapshotBytesPerSecond, start: time.Now()}
}

// A pacedWriter limits the mean rate since its start to perSecond bytes.
type pacedWriter struct {
	ctx       context.Context
	w         io.Writer
	perSecond int64
	start     time.Time
	written   int64
}

// Write sleeps until the mean rate is within the limit, and then writes b. It fails if p.ctx ends during the sleep.
func (p *pacedWriter) Write(b []byte) (int, error) {
	due := time.Duration(float64(p.written) / float64(p.perSecond) * float64(time.Second))
	if wait := due - time.Since(p.start); wait > 0 {
		t := time.NewTimer(wait)
		defer t.Stop()
		select {
		case <-t.C:
		case <-p.ctx.Done():
			return 0, p.ctx.Err()
		}
	}
	n, err := p.w.Write(b)
	p.written += int64(n)
	return n, err
}
