package loadrun

import (
	"context"
	"errors"
	"io"
	"net/rpc"
	"net/rpc/jsonrpc"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// GeneratorJob is the name under which an agent runs Generate.
const GeneratorJob = "generate"

// Generate runs a part of the clients of another process, which calls the methods of a generator over standard input and output.
func Generate(ctx context.Context, c *cli.Console) error {
	calls := rpc.NewServer()
	if err := calls.RegisterName("generator", &generator{ctx: ctx, debug: c.Err}); err != nil {
		return err
	}
	calls.ServeCodec(jsonrpc.NewServerCodec(pipes{c.In, c.Out}))
	return nil
}

// pipes are the standard input and output of a generator. Its end closes them.
type pipes struct {
	io.Reader
	io.Writer
}

func (pipes) Close() error { return nil }

// A generator has a part of the clients of a load. It runs no checks: it cannot know what the other parts have written.
type generator struct {
	ctx   context.Context //nolint:containedctx // the calls have none
	debug io.Writer
	run   *Run
	stop  context.CancelCauseFunc // ends the current measurement
	steps chan *Step

	mu   sync.Mutex
	step Step // grows until the end of the slice; guarded by mu
}

// A Setup describes the whole load, and a generator's part. It is exported for package rpc, as are the other messages.
type Setup struct {
	Part    part
	Clients int
	Rules   ClientRules
	Nodes   []nodeAddress
	Scripts []*pgbench.Script
	Kinds   []load.Kind
	Options pgbench.Options
	Shared  pgbench.Variables
}

// A nodeAddress is an address with what the controller has found in its own files and variables.
type nodeAddress struct {
	Address, User, Password, Database string
	Settings                          map[string]string
}

// An Offer is a measurement that all generators begin at the same time.
type Offer struct {
	At            time.Time // on the generator's clock
	Phases        []schedule.Phase
	MaxWait       time.Duration
	WantsOutcomes bool
}

// A Step is what has happened since the one before: a slice, or the end of the measurement.
type Step struct {
	Result   []byte // an encoded result with that slice, or with all measurements
	IsLast   bool
	Errors   errorkinds.Counts
	Outcomes []outcome
}

// An outcome is the end of a transaction, for the effects of faults.
type outcome struct {
	Due, End          time.Duration
	Failed, IsUnknown bool `json:",omitempty"`
}

// Totals are a generator's counts since its start.
type Totals struct {
	Result    []byte // encoded
	Conflicts int64
	CPU       time.Duration
}

// Connect connects the generator's clients.
func (g *generator) Connect(s *Setup, _ *struct{}) (err error) {
	cfg := Config{Clients: s.Clients, ClientRules: s.Rules, Options: s.Options, part: s.Part}
	cfg.Scripts, cfg.Options.Debug = s.Scripts, g.debug
	if cfg.Mix, err = load.NewMix(s.Kinds...); err != nil {
		return err
	}
	for _, a := range s.Nodes {
		node, err := sqladdress.Parse(a.Address)
		if err != nil {
			return err
		}
		node.User, node.Password, node.Database, node.RuntimeParams = a.User, a.Password, a.Database, a.Settings
		cfg.Nodes = append(cfg.Nodes, node)
	}
	g.run = New(cfg, dbserver.Info{})
	g.run.pool.failed = func(err error) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.step.Errors.Add(err)
	}
	return g.run.pool.connect(g.ctx, s.Shared)
}

// maxWaitingSteps lets a controller fall behind without delaying the slices. An agent gives a silent one up long before.
const maxWaitingSteps = 1024

// Begin starts a measurement, whose steps Next returns.
func (g *generator) Begin(o *Offer, _ *struct{}) error {
	w := g.run.newWorkload()
	w.MaxWait = o.MaxWait
	w.Watch = func(s loadtest.Slice) {
		g.send(&loadresult.Result{Measurements: []loadresult.Measurement{{Result: &loadtest.Result{Slices: []loadtest.Slice{s}}}}}, false)
	}
	if o.WantsOutcomes {
		w.Ended = func(due, end time.Duration, err error) {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.step.Outcomes = append(g.step.Outcomes, outcome{due, end, err != nil, errors.Is(err, dbserver.ErrUnknown)})
		}
	}
	ctx, stop := g.run.pool.arm(g.ctx)
	g.stop, g.steps = stop, make(chan *Step, maxWaitingSteps)
	go func() {
		defer stop(nil)
		pace.Sleep(ctx, time.Until(o.At))
		r, begin := &loadresult.Result{Load: g.run.Result.Load}, time.Now()
		for _, x := range g.run.pool.offer(ctx, w, o.Phases...) {
			r.Measurements = append(r.Measurements, loadresult.Measurement{Begin: begin, Result: x})
		}
		r.Stopped, _ = errors.AsType[*loadresult.EarlyStop](context.Cause(ctx))
		g.send(r, true)
	}()
	return nil
}

func (g *generator) send(r *loadresult.Result, isLast bool) {
	g.mu.Lock()
	s := g.step
	g.step = Step{}
	g.mu.Unlock()
	s.Result, _ = r.Encode() // the controller cannot decode what is missing
	s.IsLast = isLast
	g.steps <- &s
}

// Next waits for the next step.
func (g *generator) Next(_ struct{}, s *Step) error {
	*s = *<-g.steps
	return nil
}

// Stop ends the measurement, as a first interrupt does: running transactions end, so that their outcomes are known.
func (g *generator) Stop(struct{}, *struct{}) error {
	g.stop(nil)
	return nil
}

// Count returns the totals, and on request the times of the statements since the last request.
func (g *generator) Count(takesStatements bool, t *Totals) (err error) {
	r := &loadresult.Result{Load: g.run.Result.Load}
	if g.run.pool.report(r); takesStatements {
		r.Statements = g.run.pool.takeStatements()
	}
	user, system, _ := measure.CPU()
	t.Conflicts, t.CPU = g.run.pool.conflicts.Load(), user+system
	t.Result, err = r.Encode()
	return err
}

// Close closes the connections, so that the server does not log them as broken.
func (g *generator) Close(struct{}, *struct{}) error {
	if g.run != nil {
		g.run.pool.close()
	}
	return nil
}
