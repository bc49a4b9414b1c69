package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn"
)

// A Topic is a kind of request between the engines of a cluster, with its answer. Both are sent as JSON.
type Topic[Request, Answer any] string

// Handle makes fn answer the requests for the topic on r's node.
//
//go:noinline
func (t Topic[Request, Answer]) Handle(r *Runner, fn func(context.Context, Request) (Answer, error)) {
	r.Client.OnCall(string(t), func(ctx context.Context, b []byte) ([]byte, error) {
		var q Request
		if err := json.Unmarshal(b, &q); err != nil {
			return nil, fmt.Errorf("query: request for %s: %w", t, err)
		}
		a, err := fn(ctx, q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(a)
	})
}

// Ask sends a request to some nodes at once. It returns the answers, one for each engine, and the nodes that gave none. It waits for a
// node for at most patience, and only while that sends heartbeats.
func (t Topic[Request, Answer]) Ask(ctx context.Context, r *Runner, nodes []txn.NodeID, patience time.Duration, q Request) (answers []Answer, silent []txn.NodeID, err error) {
	silent, err = r.ask(ctx, nodes, patience, string(t), q, func() any {
		answers = append(answers, *new(Answer))
		return &answers[len(answers)-1]
	})
	return answers, silent, err
}

// ask is the part of Topic.Ask that compiles once for all topics. It decodes each answer into the pointer that nextAnswer returns.
func (r *Runner) ask(ctx context.Context, nodes []txn.NodeID, patience time.Duration, topic string, q any, nextAnswer func() any) (silent []txn.NodeID, err error) {
	request, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	encoded, errs := make([][][]byte, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() { encoded[i], errs[i] = r.callWhileAlive(ctx, node, patience, topic, request) })
	}
	calls.Wait()
	if own := slices.Index(nodes, r.Node.ID()); own >= 0 && errs[own] != nil {
		return nil, errs[own]
	}
	for i, node := range nodes {
		if errs[i] != nil {
			silent = append(silent, node)
		}
		for _, b := range encoded[i] {
			err = errors.Join(err, json.Unmarshal(b, nextAnswer()))
		}
	}
	return silent, errors.Join(err, context.Cause(ctx))
}

// silenceCheck is the interval at which a call looks for the heartbeats of its node, and the pause before it is repeated.
const silenceCheck = 50 * time.Millisecond

// callWhileAlive calls a node, and repeats that after an error, as long as the node's heartbeats arrive in time.
func (r *Runner) callWhileAlive(ctx context.Context, node txn.NodeID, patience time.Duration, topic string, request []byte) ([][]byte, error) {
	if node == r.Node.ID() {
		return r.Client.CallNode(ctx, node, topic, request)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		for Sleep(ctx, silenceCheck) == nil {
			if _, _, silent := r.Node.Silence(node); silent {
				cancel()
			}
		}
	})
	for {
		answers, err := r.Client.CallNode(ctx, node, topic, request)
		if err == nil || Sleep(ctx, silenceCheck) != nil {
			return answers, err
		}
	}
}

// LiveNodes returns the nodes that are live in a state of the cluster, and this one.
func (r *Runner) LiveNodes(s *meta.State) []txn.NodeID { return r.nodesIn(s, meta.Live) }

// CommittingNodes is LiveNodes with the suspected ones, whose commits the shards still accept.
func (r *Runner) CommittingNodes(s *meta.State) []txn.NodeID {
	return r.nodesIn(s, meta.Live, meta.Suspect)
}

func (r *Runner) nodesIn(s *meta.State, conditions ...meta.Condition) []txn.NodeID {
	list := []txn.NodeID{r.Node.ID()}
	for _, n := range s.Nodes() {
		if slices.Contains(conditions, n.Condition) && n.ID != r.Node.ID() {
			list = append(list, n.ID)
		}
	}
	return list
}

// Sleep waits for some time, and returns the cause if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
