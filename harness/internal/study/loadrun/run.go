package loadrun

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// A Run runs one load: connect, then measure or any number of MeasureOnce, then close.
type Run struct {
	// Result grows during the run. It is complete after measure or finish.
	Result *loadresult.Result
	// Observers get each event, from several goroutines. They must be set before connect.
	Observers []func(loadresult.Event)

	config  Config
	pool    *clientPool
	clients clients // the pool, or the generators
	checker *datacheck.Checker
	shared  pgbench.Variables // of the workload's start
}

// New returns a run on a server, which is not connected yet.
func New(cfg Config, server dbserver.Info) *Run {
	r := &Run{config: cfg, Result: &loadresult.Result{Load: cfg.describe(), Server: server, Checks: cfg.Checks.Clone()}}
	r.pool = &clientPool{config: &r.config, counts: make([]scriptCounters, len(cfg.Scripts)), failed: func(err error) { r.emit(loadresult.TransactionFailed{Err: err}) }}
	if r.clients = r.pool; len(cfg.Generators) > 0 {
		r.clients = &generators{config: &r.config, load: r.Result.Load, emit: r.emit}
	}
	r.checker = &datacheck.Checker{Checks: r.Result.Checks, Nodes: cfg.Nodes, Timeout: cfg.Timeout, Counts: r.clients.countsOf, Evaluated: func(c datacheck.Check) { r.emit(loadresult.CheckEvaluated{Check: c}) }}
	return r
}

func (r *Run) emit(e loadresult.Event) {
	for _, observe := range r.Observers {
		observe(e)
	}
}

// Connect prepares the tables of a workload, connects the clients, and reads the initial values of the checks. The sessions of a log
// connect in their own time.
func (r *Run) Connect(ctx context.Context, c *cli.Console) (err error) {
	cfg := &r.config
	if r.shared, err = cfg.PrepareTables(ctx, c, cfg.Nodes, cfg.Options); err != nil {
		return err
	}
	for _, sql := range cfg.Prelude {
		if err := cfg.Nodes.Exec(ctx, sql); err != nil && ctx.Err() == nil {
			c.Remark("load", "%s: %s; going on (-n skips it)", sql, errorkinds.Printable(err.Error()))
		}
	}
	if cfg.EmptiesHistory {
		_ = cfg.Nodes.With(ctx, func(conn *pgconn.PgConn) error { return emptyHistory(ctx, conn) }) // no transaction reads its rows
	}
	if cfg.Recording == nil {
		if err := r.clients.connect(ctx, r.shared); err != nil {
			return err
		}
	}
	return r.checker.Begin(ctx)
}

func emptyHistory(ctx context.Context, conn *pgconn.PgConn) error {
	if exists, err := workload.Mark("pgbench").Check(ctx, conn, sqlmark.Table("pgbench_history")); !exists || err != nil {
		return err
	}
	return conn.Exec(ctx, "truncate pgbench_history").Close()
}

// Close closes all connections.
func (r *Run) Close() {
	r.clients.close()
	r.checker.Close()
}

// Measure runs the load and completes the result. Meanwhile it evaluates the checks, and samples the servers' sizes. It stops early if
// ctx ends, if the first transactions all fail, or at a missed level.
func (r *Run) Measure(ctx context.Context) error {
	cfg := &r.config
	growth := serverusage.NewGrowth(ctx, cfg.Metrics, cfg.Nodes)
	running, stopEarly := r.clients.arm(ctx)
	defer stopEarly(nil)
	if cfg.StopsOnMiss && !r.Result.Load.IsCurve() {
		r.Observers = append(r.Observers, (&levelGuard{load: &r.Result.Load, stop: stopEarly}).observe)
	}
	measuring, stop := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() { r.checker.EvaluateUntilDone(measuring, cfg.CheckEvery) })
	following.Go(func() { growth.SampleUntilDone(measuring, cmp.Or(schedule.SumDurations(cfg.Phases), cfg.Length)) })
	err := r.RunLoad(running)
	stop()
	following.Wait()
	r.Finish(cli.UntilSecondInterrupt(ctx))
	r.Result.Growth = growth.Reports(slices.ContainsFunc(r.Result.Measurements, func(m loadresult.Measurement) bool { return m.Result.Overloaded != "" }))
	if r.Result.Stopped, _ = errors.AsType[*loadresult.EarlyStop](context.Cause(running)); ctx.Err() != nil {
		r.Result.Stopped = &loadresult.EarlyStop{Cause: loadresult.Interrupted, Text: "interrupted"}
	} else if cfg.Faults.Cluster != nil {
		r.checkCluster(ctx, cfg.Faults.Cluster)
	}
	return err
}

// checkCluster notes what the nodes that the command has started have lost. The clients of a node go to another one, and would hide it.
func (r *Run) checkCluster(ctx context.Context, c faults.Cluster) {
	if err := c.Agents().Lost(ctx); err != nil {
		r.Result.Stopped, r.Result.Faults.Errors = &loadresult.EarlyStop{Cause: loadresult.LostHost, Text: err.Error()}, nil // that explains them
	} else if err := c.Exited(); err != nil {
		r.Result.Faults.Errors = append(r.Result.Faults.Errors, err.Error())
	}
}

// MeasureOnce measures a load after a warm-up, and returns it instead of adding it to the result. A rate of 0 means a closed loop.
// It fails if ctx ends, or if the first transactions of the run all fail.
func (r *Run) MeasureOnce(ctx context.Context, rate float64) (*loadtest.Result, error) {
	ctx, release := r.clients.arm(ctx)
	defer release(nil)
	w := r.newWorkload()
	r.warmUp(ctx, w, schedule.Poisson(rate, r.config.WarmUp))
	r.clients.takeStatements()
	x := r.clients.offer(ctx, w, schedule.Poisson(rate, r.config.Length))[0]
	r.Result.Statements = r.clients.takeStatements()
	r.clients.report(r.Result)
	return x, context.Cause(ctx)
}

// MeasurePhase is like MeasureOnce, for any phase and without a warm-up.
func (r *Run) MeasurePhase(ctx context.Context, ph schedule.Phase) (*loadtest.Result, error) {
	results, err := r.MeasurePhases(ctx, ph)
	return results[0], err
}

// MeasurePhases is MeasurePhase for consecutive phases. It returns a result for each one that has begun.
func (r *Run) MeasurePhases(ctx context.Context, phases ...schedule.Phase) ([]*loadtest.Result, error) {
	ctx, release := r.clients.arm(ctx)
	defer release(nil)
	results := r.clients.offer(ctx, r.newWorkload(), phases...)
	return results, context.Cause(ctx)
}

// Finish evaluates the checks a last time, and adds the counts of the clients to the result.
func (r *Run) Finish(ctx context.Context) {
	r.checker.EvaluateFinal(ctx)
	r.clients.report(r.Result)
}

// Client returns a client whose variables and values of next_id go on from those of the run, for its caller to Fork. It needs Connect.
func (r *Run) Client() *pgbench.Client {
	if len(r.pool.all) > 0 {
		return r.pool.all[0].Client
	}
	c := pgbench.NewClients(1, r.config.Options)[0] // the run's own are in other processes
	c.Share(r.shared)
	return c
}
