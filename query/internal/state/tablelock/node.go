package tablelock

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A gateRequest tells a node of a gate.
type gateRequest struct {
	Database uint32
	Keys     []string // in the catalog
	At       hlc.Timestamp
	// Gate is the gate at the only key, which the catalog has at At. If it is nil, the gates were removed by then.
	Gate *gate
}

const (
	// gateTopic answers whether transactions of the node have weak locks that conflict with the gate.
	gateTopic runner.Topic[gateRequest, bool] = "table gate"
	// openTopic answers whether a transaction of the node is open.
	openTopic runner.Topic[id.Key, bool] = "open transaction"

	// gatePatience is how long a node that sends heartbeats has to answer before its writers are aborted.
	gatePatience = 10 * time.Second
	// noticePatience is how long a node has for a request that it need not receive.
	noticePatience = 250 * time.Millisecond
)

// Serve makes a node answer the requests of holders. gatesOf returns the gates of a database, none if no session has opened it on this node.
func Serve(r *runner.Runner, gatesOf func(database uint32) []*Gates) {
	gateTopic.Handle(r, func(ctx context.Context, q gateRequest) (conflicts bool, err error) {
		for _, g := range gatesOf(q.Database) {
			g.change(q.apply)
		}
		if q.Gate == nil {
			return false, nil
		}
		for _, l := range q.Gate.Locks {
			found, err := r.Client.TransferLocks(ctx, l, q.Gate.Owner)
			if conflicts = conflicts || found; err != nil {
				return false, err
			}
		}
		return conflicts, nil
	})
	openTopic.Handle(r, func(_ context.Context, owner id.Key) (bool, error) {
		return slices.ContainsFunc(r.Client.OpenTransactions(), func(t txn.OpenTransaction) bool { return t.ID == owner }), nil
	})
}

func (q gateRequest) apply(s *gateState) {
	for _, key := range q.Keys {
		if q.Gate == nil {
			s.remove(key, q.At)
		} else {
			s.gates[key] = gate{q.Gate.Owner, q.Gate.Locks, q.At}
		}
	}
}

// sweepAge is the age from which Sweep asks about a gate.
const sweepAge = 10 * time.Second

// Sweep removes the gates of a database whose holders have ended without doing so, as when their node has died.
func (d *Database) Sweep(ctx context.Context) error {
	s := d.Gates.state.Load()
	if s == nil || len(s.gates) == 0 {
		return nil
	}
	now, err := d.Runner.Now(ctx)
	if err != nil {
		return err
	}
	var ended []string
	for key, open := range s.gates {
		if now.Sub(open.known) > sweepAge && d.hasEnded(ctx, open.Owner) {
			ended = append(ended, key)
		}
	}
	slices.Sort(ended)
	return d.removeGates(ctx, ended)
}

// hasEnded reports whether a transaction certainly cannot commit any more.
func (d *Database) hasEnded(ctx context.Context, owner id.Key) bool {
	view, _ := d.Runner.Node.View()
	node := txn.NodeID(owner.Node)
	if n, ok := view.Node(node); !ok || n.Condition == meta.Dead {
		return true
	}
	open, silent, err := openTopic.Ask(ctx, d.Runner, []txn.NodeID{node}, noticePatience, owner)
	return err == nil && len(silent) == 0 && !slices.Contains(open, true)
}

// removeGates deletes gates from the catalog, and tells the nodes. Those that miss it read that with their next schema lease.
func (d *Database) removeGates(ctx context.Context, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	err := d.Runner.Run(runner.WithLease(ctx, nil), txn.TxOptions{Level: txn.Snapshot, Set: true}, func(tx *txn.Tx) (err error) {
		for _, key := range keys {
			err = errors.Join(err, tx.Delete(key))
		}
		return err
	})
	if err != nil {
		return err
	}
	now, err := d.Runner.Now(ctx)
	if err != nil {
		return err
	}
	view, _ := d.Runner.Node.View()
	q := gateRequest{Database: d.Root().ID(), Keys: keys, At: now}
	d.Gates.change(q.apply)
	_, _, err = gateTopic.Ask(ctx, d.Runner, d.Runner.LiveNodes(view), noticePatience, q)
	return err
}
