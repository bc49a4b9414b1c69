package consensus

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// maxMessageBytes bounds the entries of one append message.
const maxMessageBytes = 1 << 20

// A replica is this node's member of a group.
type replica struct {
	// Set at creation.
	host       *Host
	hostWorker *hostWorker
	worker     *worker
	group      GroupID
	id         ReplicaID
	log        *raftlog.Group
	sm         StateMachine

	// Filled by clients and emptied by the worker.
	mu         sync.Mutex
	queue      []*batch   // guarded by mu; the last batch accepts further commands
	spareBatch []byte     // guarded by mu; buffer for the next batch
	queued     bool       // guarded by mu; the worker has been told of queue
	nextRead   *readRound // guarded by mu; the round that new reads join
	readQueued bool       // guarded by mu; the worker has been told of nextRead
	stopErr    error      // guarded by mu; why the replica accepts nothing any more

	pendingBytes atomic.Int64                 // commands queued or in flight
	leading      atomic.Bool                  // accepts proposals
	standalone   atomic.Int32                 // standalone commands queued or in flight
	transferring atomic.Bool                  // a transfer of the leadership is in progress
	quiesced     atomic.Bool                  // the group is quiesced
	leader       atomic.Uint64                // ReplicaID of the leader, 0 if unknown
	leaseSupport atomic.Pointer[leaseSupport] // what the lease rests on, nil if there is none
	failed       atomic.Pointer[error]        // why the replica stopped, see fail
	applied      atomic.Uint64
	// machineApplied moves when the machine has applied an entry, before its clients wake; applied
	// follows on the worker. committed moves before another node can learn of it.
	machineApplied, committed atomic.Uint64
	busyNanos                 atomic.Int64  // time of the timed passes
	appliedCommands           atomic.Uint64 // number of commands applied
	// publishedConfig is config, for readers on other goroutines. A config is immutable.
	publishedConfig atomic.Pointer[config]

	// Owned by the worker.
	rn           *raft.RawNode
	config       *config
	sessions     *sessionTable // owned by the goroutine that runs Apply
	term         uint64
	role         raft.StateType
	lead         ReplicaID
	addressHints []Member // nodes of replicas outside the configuration

	dirty, stopped, destroyed, awake, bucketed bool

	proposed        []*batch // given to Raft, not yet in a Ready
	inflight        []*batch // appended to the log, in log order
	unstable        int      // number of inflight batches not yet durable locally
	completedPass   uint64   // the last pass in which a proposed batch was applied
	deferredCommits deferredCommits
	quorum          quorumDistance
	times           replicationTimes
	busyFollowers   busyFollowers
	batchDelay      batchDelay
	leaderReady     bool   // an entry of the present term has been applied
	lastLeaderTerm  uint64 // the last term in which this replica led

	applying     bool          // the apply workers run an applyTask
	applyBacklog []*pb.Message // MsgStorageApply that wait for it
	delayedApply delayedApply
	installing   *snapshotInstall // a snapshot is being installed
	staged       *stagedSnapshot  // the snapshot that Raft is asked to accept, within one input
	snapshotView View             // for the snapshot that Raft is about to send, within one input
	machineUsers int              // background tasks that use sm

	readAhead          readAheadState
	reads              readState
	fortification      fortification
	overdueCheck       overdueCheck
	change             *pendingChange
	transfer           *pendingTransfer
	snapshotsSending   int    // outgoing snapshots
	logPin             logPin // log that the latest of them needs
	staging            bool   // a snapshot for this replica is being received
	removal            removal
	flushing           bool
	truncateAfterFlush bool  // truncate the log once the machine is flushed
	keepLogBytes       int64 // and keep this much of it
	idleTicks          int
	leaderSilentTicks  int    // ticks since the last message of the leader
	campaignIn         int    // ticks until this replica campaigns, 0: it does not
	campaigns          int    // campaigns since the leader was lost
	releasedTerm       uint64 // the last term whose leader stepped down with a kindRelease
	skipTicks          int
	absentNodes        []NodeID     // on the leader: silent nodes that the group quiesced without
	quiescedAt         quiescePoint // where the replica quiesced last
	inWakeQueue        bool         // is in hostWorker.wakeQueue
}

// storage is the raft.Storage of a replica.
type storage struct {
	*raftlog.Group
	r *replica
}

// InitialState implements raft.Storage. It raises the HardState's commit index to the applied index if it is lower.
func (s storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hs := s.HardState()
	if hs == nil {
		hs = &pb.HardState{}
	}
	if applied := s.r.applied.Load(); applied > hs.GetCommit() {
		// Raft panics if Applied exceeds Commit. What was applied is committed.
		hs = &pb.HardState{Term: new(hs.GetTerm()), Vote: new(hs.GetVote()), Commit: new(applied)}
	}
	return hs, s.r.config.state, nil
}

// Snapshot implements raft.Storage. It takes a view of the machine to send, and returns only its metadata.
func (s storage) Snapshot() (*pb.Snapshot, error) { return s.r.snapshotMetadata() }

// rowConfig is the key of the row that holds the configuration.
var rowConfig = []byte("conf")

// newReplica creates a replica from its log and the state of its opened machine. It may write to both: see
// applyInitialConfig and reconcileLog.
func newReplica(h *Host, g GroupID, lg *raftlog.Group, sm StateMachine, state State) (*replica, error) {
	w := h.pool.workerOf(g)
	r := &replica{host: h, worker: w, hostWorker: h.workers[w.id], group: g, id: lg.Replica(), log: lg, sm: sm}
	state, err := r.applyInitialConfig(state)
	if err != nil {
		return nil, err
	}
	recovered, err := r.decodeRows(state)
	if err != nil {
		return nil, err
	}
	r.setMachineState(&recovered)
	if err := r.reconcileLog(state); err != nil {
		h.peers.updateRefs(nil, r.config)
		return nil, err
	}
	r.rn, err = raft.NewRawNode(&raft.Config{
		ID:                        uint64(r.id),
		ElectionTick:              h.opts.ElectionTicks,
		HeartbeatTick:             h.opts.HeartbeatTicks,
		Storage:                   storage{lg, r},
		Applied:                   state.Index,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             uint64(h.opts.appendBytes),
		MaxCommittedSizePerReady:  16 << 20,
		MaxUncommittedEntriesSize: uint64(2 * h.opts.MaxGroupBytes),
		MaxInflightMsgs:           256,
		MaxInflightBytes:          h.opts.MaxInflightBytes,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		Logger:                    raftLogger{h},
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
	})
	if err != nil {
		h.peers.updateRefs(nil, r.config)
		return nil, fmt.Errorf("consensus: group %d: %w", g, err)
	}
	st := r.rn.BasicStatus()
	r.term = st.GetTerm()
	r.committed.Store(st.GetCommit())
	return r, nil
}

// checkRunning returns an error if the replica has stopped.
func (r *replica) checkRunning() error {
	switch err := r.failed.Load(); {
	case err != nil:
		return rejected(r.group, fmt.Errorf("%w: %w", ErrClosed, *err))
	case r.stopped:
		return rejected(r.group, ErrNoReplica)
	case r.host.dead.Load():
		return rejected(r.group, ErrClosed)
	}
	return nil
}

// markDirty adds the replica to those that the present pass drains.
func (r *replica) markDirty() {
	if !r.dirty && !r.stopped {
		r.dirty = true
		r.worker.dirty = append(r.worker.dirty, r)
	}
}

// drain does the replica's pending work in a pass: it handles Raft's Ready, proposes the queued
// batches, starts the next read round and sends the commit index.
func (r *replica) drain() {
	if r.stopped || r.host.dead.Load() {
		return
	}
	r.handleReady()
	if r.stopped {
		return
	}
	r.proposeBatches() // handles what it makes ready
	if r.startRead() {
		r.handleReady()
	}
	r.broadcastCommit()
}

// One in timedPasses passes of a worker is timed, for Loads. It is prime, so that the timed passes
// do not align with the ticks.
const timedPasses = 13

// drainTimed runs drain and adds its duration to busyNanos.
func (r *replica) drainTimed() {
	began := time.Now()
	r.drain()
	r.busyNanos.Add(int64(time.Since(began)))
}

// now returns the host's monotonic time.
func (r *replica) now() time.Duration { return r.host.opts.Clock.Mono() }
