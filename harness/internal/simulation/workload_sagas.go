package simulation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/saga"
)

const (
	sagaHome = "saga/"
	// stockKey is in the shard of the sagas, and shippedKey in another one.
	stockKey, shippedKey = "saga0stock", "shipped"
)

// sagas runs orders: each takes an article from the stock, is paid at an external bank, and is shipped or, if that fails,
// compensated. In the end each has taken effect exactly once or not at all, whichever orchestrators have died.
type sagas struct {
	orchestrators map[*process]*orchestrator // nil while one is opened
	orders        int
	paid, booked  map[string]bool // by order, and by the key of a call
}

// An orchestrator runs the sagas of a process.
type orchestrator struct {
	*saga.Orchestrator
	client *txn.Client
}

func (s *sagas) setup(ctx context.Context, c *client) error {
	s.orchestrators, s.paid, s.booked = map[*process]*orchestrator{}, map[string]bool{}, map[string]bool{}
	if err := c.exec(ctx, "create table shop ()"); err != nil { // it creates a shard for all keys
		return err
	}
	_, err := c.process.Cluster().Split(ctx, shippedKey)
	return err
}

func (*sagas) expects(code sqlstate.Code) bool { return code == sqlstate.SerializationFailure }

func (s *sagas) definition(p *process) *saga.Definition {
	add := func(key string, n int64) saga.Action {
		return saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
			if key == shippedKey && string(c.Input) == "nowhere" {
				return nil, saga.Permanent(errors.New("it cannot be shipped"))
			}
			return nil, c.Tx.Add(key, n)
		})
	}
	// The bank books each key once, so a call whose outcome is unknown can be repeated.
	book := func(paid bool) saga.Action {
		call := func(_ context.Context, c *saga.Context) ([]byte, error) {
			if p.dead {
				return nil, errDead
			}
			if !s.booked[c.Key] {
				s.booked[c.Key], s.paid[c.Saga.Name] = true, paid
			}
			return nil, nil
		}
		return saga.Call(call, func(ctx context.Context, c *saga.Context) (saga.Verdict, []byte, error) {
			output, err := call(ctx, c)
			return saga.Happened, output, err
		})
	}
	return &saga.Definition{Name: "order", Version: 1, Steps: []saga.Step{
		{Name: "take", Do: add(stockKey, -1), Undo: add(stockKey, 1)},
		{Name: "pay", After: []string{"take"}, Do: book(true), Undo: book(false)},
		{Name: "ship", After: []string{"pay"}, Do: add(shippedKey, 1), NoUndo: true},
	}}
}

// with calls fn with the orchestrator of the client's process. Sagas have no SQLSTATEs, so all errors count as 40001.
func (s *sagas) with(ctx context.Context, c *client, text string, fn func(context.Context, *orchestrator) error) error {
	return c.do(ctx, text, func(ctx context.Context) error {
		o, err := s.open(ctx, c.process)
		if err == nil {
			err = fn(ctx, o)
		}
		if err != nil {
			return sqlstate.Wrap(sqlstate.SerializationFailure, err, "%v", err)
		}
		return nil
	})
}

// open returns the orchestrator of a process. It opens one at first use, which ends with the process.
func (s *sagas) open(ctx context.Context, p *process) (*orchestrator, error) {
	if o, exists := s.orchestrators[p]; exists && o == nil {
		return nil, saga.ErrBusy
	} else if exists {
		return o, nil
	}
	s.orchestrators[p] = nil
	o := new(orchestrator)
	var err error
	if o.client, err = txn.NewClient(p.Cluster(), p.Participant(), txn.ClientOptions{}); err == nil {
		o.Orchestrator, err = saga.Open(ctx, o.client, saga.Options{
			Name: strings.ReplaceAll(p.m.String(), " ", ""), Homes: []string{sagaHome}, Definitions: []*saga.Definition{s.definition(p)}, Lease: time.Second,
		})
	}
	if err != nil {
		delete(s.orchestrators, p)
		return nil, err
	}
	s.orchestrators[p] = o
	p.m.w.closing.Go(func() {
		<-p.Done()
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = o.Close(ended) // its node has stopped
	})
	return o, nil
}

func (s *sagas) order(ctx context.Context, c *client, destination string) error {
	s.orders++
	id := saga.ID{Home: sagaHome, Name: fmt.Sprint(s.orders)}
	return s.with(ctx, c, fmt.Sprintf("order %s to %s", id.Name, destination), func(ctx context.Context, o *orchestrator) error {
		started, err := o.Start(ctx, id, "order", 1, []byte(destination))
		if err == nil {
			_, err = started.Wait(ctx)
		}
		return err
	})
}

func (s *sagas) step(ctx context.Context, c *client) error {
	return s.order(ctx, c, oneOf(c, "town", "town", "nowhere"))
}

func (s *sagas) touch(ctx context.Context, c *client) error { return s.order(ctx, c, "town") }

func (s *sagas) check(ctx context.Context, c *client) error {
	return s.with(ctx, c, "list the orders", func(ctx context.Context, o *orchestrator) error {
		list, err := o.List(ctx, sagaHome, true, "", s.orders+1)
		if err != nil {
			return err
		}
		var done int64
		for _, info := range list {
			if info.Token > 1 {
				c.w.sometimes("saga is taken over")
			}
			switch {
			case !info.State.Finished():
				return fmt.Errorf("order %s is %v: %+v", info.ID.Name, info.State, info.Steps)
			case s.paid[info.ID.Name] != (info.State == saga.Done):
				c.w.fail("saga", "order %s is %v, and paid: %t", info.ID.Name, info.State, s.paid[info.ID.Name])
			case info.State == saga.Done:
				done++
			}
		}
		var stock, shipped int64
		err = o.client.Run(ctx, txn.TxOptions{Level: txn.Strict, ReadOnly: true}, func(tx *txn.Tx) error {
			var stockErr, shippedErr error
			stock, stockErr = tx.Count(ctx, stockKey)
			shipped, shippedErr = tx.Count(ctx, shippedKey)
			return errors.Join(stockErr, shippedErr)
		})
		if err != nil || stock == -done && shipped == done {
			return err
		}
		// An order whose client has given up can still start, also between the two snapshots.
		again, err := o.List(ctx, sagaHome, true, "", s.orders+1)
		switch {
		case err != nil:
			return err
		case len(again) > len(list):
			return errors.New("an order has started during the check")
		}
		c.w.fail("saga", "%d orders are done, %d articles taken and %d shipped", done, -stock, shipped)
		return nil
	})
}
