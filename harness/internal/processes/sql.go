package processes

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/sqlload/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/run"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/workload"
)

//go:embed shop.load
var shop string

// A sqlCase has the connected clients of a mix.
type sqlCase struct {
	*run.Run

	isCounted bool // a sample ends after a number of operations
}

// connect fills the tables if they are missing, and connects the clients of a mix, spread over all nodes. With a count, each
// measurement ends after about that many operations.
func (b *bed) connect(ctx context.Context, mix string, clients, count int) (*sqlCase, error) {
	cfg := run.Config{
		Addresses: b.Addresses(), Clients: clients, Generators: b.generators[:min(clients, len(b.generators))],
		Options:     pgbench.Options{Protocol: pgbench.Simple, Seed: 1, Variables: map[string]string{"buckets": fmt.Sprint(bucketsPerNode * len(b.Nodes))}},
		ClientRules: run.ClientRules{MaxTries: 10, Timeout: 30 * time.Second, PerClient: int64((count + clients - 1) / clients)},
	}
	if mix == "transactions" {
		cfg.Options.Protocol = pgbench.Prepared
	}
	w, err1 := workload.Parse("shop.load", shop)
	sum, err2 := datacheck.Parse("constant = select sum(amount) from shop_order")
	if err := errors.Join(err1, err2, cfg.Nodes.Add(cfg.Addresses...)); err != nil {
		return nil, err
	}
	if err := cfg.UseWorkload(w, mix); err != nil {
		return nil, err
	}
	cfg.Checks = datacheck.List{sum}
	cfg.TunnelThroughGenerators()
	c := &sqlCase{run.New(cfg, dbserver.Info{}), count > 0}
	if err := c.Connect(ctx, quiet); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *sqlCase) measureFor(ctx context.Context, length time.Duration) (*loadtest.Result, error) {
	return c.MeasurePhase(ctx, schedule.Phase{Length: length})
}

// loop returns the closed loop of the clients.
func (c *sqlCase) loop(length time.Duration) loop {
	if c.isCounted {
		length = 24 * time.Hour
	}
	return loop{length, c.measureFor}
}

// check returns an error if the sum of the amounts has changed or cannot be read, or if the server has reported an internal error.
func (c *sqlCase) check(ctx context.Context) error {
	c.Finish(ctx)
	if wrong := c.Result.CorrectnessErrors(); len(wrong) > 0 && ctx.Err() == nil {
		return wrongResult(strings.Join(wrong, "; "))
	}
	if open := c.Result.Checks.Unevaluated(); len(open) > 0 && ctx.Err() == nil {
		return errors.New(strings.Join(open, "; "))
	}
	return nil
}

// A wrongResult is the database's fault, whatever else has happened.
type wrongResult string

func (w wrongResult) Error() string { return string(w) }
