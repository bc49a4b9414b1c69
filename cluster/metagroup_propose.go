package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

const servicePropose = "cluster.propose"

// attemptTimeout bounds one attempt of a request that is retried.
const attemptTimeout = time.Second

// The outcome of a command at a node, and the first byte of its answer.
const (
	outcomeAnswered  = iota // the machine's answer follows
	outcomeNotLeader        // the leader's id follows, 0 if it is unknown
	outcomeRejected         // certainly not applied
	outcomeUnknown          // may have been applied
)

// Propose proposes a command to the meta group, at its current leader. Commands are idempotent, so
// an attempt with an unknown outcome is repeated. Propose returns a *meta.RefusedError if the
// command was refused. If ctx ends first, the error wraps consensus.ErrUnknown if an attempt may
// have been applied, else consensus.ErrRejected.
func (n *Node) Propose(ctx context.Context, c meta.Command) (meta.Answer, error) {
	data, service := meta.Encode(nil, c), proposeService(meta.RequiredFormat(c))
	errKind := consensus.ErrRejected
	var last error
	for i, delay := 0, time.Millisecond; ; i++ {
		var outcome byte
		var answer []byte
		to, ok := n.metaGroupTarget(i)
		switch {
		case !ok:
			outcome, last = outcomeRejected, errors.New("no member of the meta group is known")
		case to == n.id.Node:
			outcome, answer = n.proposeLocally(ctx, data)
		default:
			outcome, answer, last = n.proposeTo(ctx, to, service, data)
		}
		switch outcome {
		case outcomeAnswered:
			n.metaLeader.Store(uint64(to))
			a, err := meta.ParseAnswer(answer)
			if err != nil {
				return a, err
			}
			return a, a.Err()
		case outcomeNotLeader:
			leader, _ := binary.Uvarint(answer)
			n.metaLeader.Store(leader)
			if leader != 0 && i < 3 {
				continue
			}
		case outcomeUnknown:
			errKind = consensus.ErrUnknown
			fallthrough
		default:
			n.metaLeader.CompareAndSwap(uint64(to), 0)
		}
		sleepForOthers(ctx, delay)
		if delay = min(2*delay, 50*time.Millisecond); ctx.Err() != nil || n.ctx.Err() != nil {
			return meta.Answer{}, fmt.Errorf("cluster: node %d: %T: %w: %w", n.id.Node, c, errKind, n.retryError(ctx, last))
		}
	}
}

// proposeLocally proposes an encoded command at this node, which should lead the meta group. It
// returns an outcome and what follows it. It refuses, without proposing it, a command whose format the cluster does
// not admit yet.
func (n *Node) proposeLocally(ctx context.Context, data []byte) (byte, []byte) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	command := consensus.Command{Data: data}
	if c, err := meta.Decode(data); err == nil && meta.RequiredFormat(c) > meta.FirstFormat {
		// Refuse it here: a replica of an older program would stop at the command.
		if m, ok := n.metaMachine(); ok && m.State().Admits(c).Err() != nil {
			if n.host.ReadIndex(ctx, metaGroup) != nil { // this replica may be behind
				return outcomeRejected, nil
			}
			if a := m.State().Admits(c); a.Err() != nil {
				return outcomeAnswered, a.Append(nil)
			}
		}
		command.Format = meta.RequiredFormat(c)
	}
	r, err := n.host.Propose(ctx, metaGroup, command)
	var other *consensus.NotLeaderError
	switch {
	case err == nil:
		n.host.Expedite(metaGroup, 0) // the followers' replicas are their nodes' views
		return outcomeAnswered, r.Data
	case errors.As(err, &other):
		return outcomeNotLeader, binary.AppendUvarint(nil, uint64(other.Node))
	case errors.Is(err, consensus.ErrRejected):
		return outcomeRejected, nil
	}
	return outcomeUnknown, nil
}

// proposeTo proposes an encoded command through another node, and returns the outcome and the bytes
// that follow it.
func (n *Node) proposeTo(ctx context.Context, to consensus.NodeID, service string, data []byte) (byte, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	b, err := n.call(ctx, to, service, data)
	switch {
	case err == nil && len(b) > 0:
		return b[0], b[1:], nil
	case isNotSent(err):
		return outcomeRejected, nil, err
	}
	return outcomeUnknown, nil, err
}

// isNotSent reports whether a call certainly had no effect.
func isNotSent(err error) bool {
	for _, e := range []error{transport.ErrUnreachable, transport.ErrNoService, transport.ErrBusy, transport.ErrClosed} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// servePropose proposes another node's command to the meta group, and replies with the outcome and what follows it.
func (n *Node) servePropose(ctx context.Context, _ consensus.NodeID, req []byte) ([]byte, error) {
	outcome, answer := n.proposeLocally(ctx, req)
	return append([]byte{outcome}, answer...), nil
}

// proposeService returns the name of the service for commands of a format. Nodes whose program does
// not support the format do not have that service, so the sender tries another node.
func proposeService(format uint64) string {
	if format <= meta.FirstFormat {
		return servicePropose
	}
	return fmt.Sprintf("%s.%d", servicePropose, format)
}
