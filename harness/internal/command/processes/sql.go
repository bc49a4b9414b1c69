package processes

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

//go:embed shop.load
var shopText string

// A shop describes the tables of shop.load.
type shop struct {
	name      string // begins the name of each table
	dataBytes int
	isSharded bool // only PhantomDB has SHARD BY
}

var shardClause = regexp.MustCompile(`\s+shard by [^;]*`)

// orders returns as many as BenchmarkQueries has.
func (s shop) orders() int {
	const orderBytes, minOrders = 100, 1000
	return max(s.dataBytes/orderBytes, minOrders)
}

// mostClients is the number up to which transfers rarely wait for each other's rows. More would measure conflicts.
func (s shop) mostClients() int { return s.orders() / 50 }

// workload returns shop.load for these tables.
func (s shop) workload() (*workload.Workload, error) {
	text := strings.NewReplacer("shop_", s.name+"_", "orders 10000", fmt.Sprint("orders ", s.orders())).Replace(shopText)
	if !s.isSharded {
		text = shardClause.ReplaceAllString(text, "")
	}
	return workload.Parse(s.name+workload.Ending, text)
}

// A sqlCase has the connected clients of a mix.
type sqlCase struct {
	*loadrun.Run

	isCounted bool // a sample ends after a number of operations
}

// configure returns the load of a mix on a target, without its clients.
func configure(t target, mix string) (*loadrun.Config, error) {
	cfg := &loadrun.Config{
		Addresses:   t.Addresses(),
		Options:     pgbench.Options{Protocol: pgbench.Simple, Seed: 1, Variables: map[string]string{"buckets": fmt.Sprint(bucketsPerNode * len(t.Addresses()))}},
		ClientRules: loadrun.ClientRules{MaxTries: 10, Timeout: 30 * time.Second},
	}
	if mix == "transactions" {
		cfg.Options.Protocol = pgbench.Prepared
	}
	w, err1 := t.tables().workload()
	sum, err2 := datacheck.Parse("constant = select sum(amount) from " + t.tables().name + "_order")
	if err := errors.Join(err1, err2, cfg.Nodes.Add(cfg.Addresses...)); err != nil {
		return nil, err
	}
	cfg.Checks = datacheck.List{sum}
	return cfg, cfg.UseWorkload(w, mix)
}

// connect fills the tables if they are missing, and connects the clients of a mix, spread over all nodes. With a count, each
// measurement ends after about that many operations.
func (s *session) connect(ctx context.Context, t target, mix string, clients, count int) (*sqlCase, error) {
	cfg, err := configure(t, mix)
	if err != nil {
		return nil, err
	}
	return s.connectBy(ctx, cfg, dbserver.Info{}, clients, count)
}

// connectBy is connect for a result of configure.
func (s *session) connectBy(ctx context.Context, cfg *loadrun.Config, server dbserver.Info, clients, count int) (*sqlCase, error) {
	cfg.Clients, cfg.PerClient = clients, int64((count+clients-1)/clients)
	cfg.Generators = s.generators[:min(clients, len(s.generators))]
	cfg.TunnelThroughGenerators()
	c := &sqlCase{loadrun.New(*cfg, server), count > 0}
	if err := c.Connect(ctx, quiet); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// withClients calls f with the connected clients of a mix, and then checks the data.
func (b *bed) withClients(ctx context.Context, mix string, clients int, f func(*sqlCase) error) error {
	c, err := b.connect(ctx, b, mix, clients, 0)
	if err != nil {
		return err
	}
	defer c.Close()
	return errors.Join(f(c), c.check(ctx))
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
