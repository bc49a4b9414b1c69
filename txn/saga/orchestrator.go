package saga

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/txn"
)

// A txRunner runs transactions as a txn.Client does.
type txRunner interface {
	Run(ctx context.Context, o txn.TxOptions, fn func(*txn.Tx) error) error
}

// An Orchestrator runs sagas. It is safe for concurrent use.
type Orchestrator struct {
	client      txRunner
	opts        Options
	graphs      map[definitionKey]*graph
	lease       string // key of its lease
	incarnation uint64 // of its lease

	ctx      context.Context // for transactions and calls; outlives stop until the running steps end
	cancel   context.CancelFunc
	stop     chan struct{} // closed when no further step may begin
	slots    chan struct{} // one element for each saga that counts towards Options.Limit
	waiting  chan struct{} // one element for each saga that counts towards Options.Waiting
	slotSwap chan struct{} // a waiting saga sends here to take the slot of one that has a slot but waits
	workers  sync.WaitGroup

	mu     sync.Mutex
	closed error // why no further step may begin, nil if one may
	runs   map[ID]*run
}

// Open opens an orchestrator and takes its lease. In the background it renews the lease and, as the options select, takes
// over abandoned sagas and deletes expired ones. The caller must close it.
func Open(ctx context.Context, client *txn.Client, o Options) (*Orchestrator, error) {
	orc, err := open(ctx, client, o)
	if err != nil {
		return nil, err
	}
	orc.workers.Go(orc.renewLeasePeriodically)
	if orc.opts.Scan > 0 {
		orc.workers.Go(orc.pollAbandoned)
	}
	if orc.opts.Retention > 0 {
		orc.workers.Go(orc.sweepPeriodically)
	}
	return orc, nil
}

// open compiles the definitions and takes the lease, like Open, but starts no background work.
func open(ctx context.Context, client txRunner, o Options) (*Orchestrator, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	graphs, err := compileDefinitions(o.Definitions)
	if err != nil {
		return nil, err
	}
	orc := &Orchestrator{
		client: client, opts: o, graphs: graphs, lease: leaseKey(o.Homes[0], o.Name),
		stop: make(chan struct{}), slots: make(chan struct{}, o.Limit), waiting: make(chan struct{}, max(o.Waiting, 0)),
		slotSwap: make(chan struct{}), runs: map[ID]*run{},
	}
	if err := orc.takeLease(ctx); err != nil {
		return nil, fmt.Errorf("saga: open %q: %w", o.Name, err)
	}
	orc.ctx, orc.cancel = context.WithCancel(context.Background())
	return orc, nil
}

// Close waits for the running steps, releases the lease, and returns. Other orchestrators continue the
// unfinished sagas. If ctx ends first, Close cancels the contexts of the steps; the outcome of their calls
// may then be unknown.
func (o *Orchestrator) Close(ctx context.Context) error {
	o.stopSteps(ErrClosed)
	ended := context.AfterFunc(ctx, o.cancel)
	defer ended()
	o.mu.Lock()
	runs := make([]*run, 0, len(o.runs))
	for _, r := range o.runs {
		runs = append(runs, r)
	}
	o.mu.Unlock()
	for _, r := range runs {
		<-r.released
	}
	err := ctx.Err()
	if o.ctx.Err() == nil {
		err = errors.Join(err, o.releaseLease(ctx))
	}
	o.cancel()
	o.workers.Wait()
	return err
}

// stopSteps prevents further steps from starting, and records why for closeReason. Only the first call has an effect.
func (o *Orchestrator) stopSteps(why error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed == nil {
		o.closed = why
		close(o.stop)
	}
}

// closeReason returns the reason given to stopSteps, nil if it was not called.
func (o *Orchestrator) closeReason() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.closed
}

// graph returns the graph of a definition, or an error if it is unknown or its steps have changed.
func (o *Orchestrator) graph(name string, ver uint32, shape uint64) (*graph, error) {
	g := o.graphs[definitionKey{name, ver}]
	switch {
	case g == nil:
		return nil, &UnknownDefinitionError{Name: name, Version: ver}
	case g.fingerprint != shape:
		return nil, &UnknownDefinitionError{Name: name, Version: ver, Changed: true}
	}
	return g, nil
}

// runPeriodically calls fn at an interval until the orchestrator is closed.
func (o *Orchestrator) runPeriodically(d time.Duration, fn func(ctx context.Context)) {
	t := time.NewTicker(d)
	defer t.Stop()
	for {
		select {
		case <-o.stop:
			return
		case <-o.ctx.Done():
			return
		case <-t.C:
			fn(o.ctx)
		}
	}
}
