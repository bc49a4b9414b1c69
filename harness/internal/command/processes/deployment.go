package processes

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
)

// A deployment is a running database of the user. Only SQL reaches it.
type deployment struct {
	*session

	shop shop
}

const dropTimeout = 30 * time.Second

// measureDeployment measures the load in tables of its own, which it drops even after an interrupt. An error says that it has not begun.
func (s *session) measureDeployment(ctx context.Context, c *cli.Console) error {
	s.begin(validate.ClusterPart)
	d := &deployment{s, shop{name: "phantom_" + strings.ToLower(rand.Text()[:8]), dataBytes: s.DataBytes}}
	cfg, err := configure(d, "transactions")
	if err != nil {
		return err
	}
	server, err := cfg.Inspect(ctx)
	if err != nil {
		return err
	}
	d.shop.isSharded = server.Version == dbserver.PhantomDB
	if cfg, err = configure(d, "transactions"); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dropTimeout)
		defer cancel()
		if err := cfg.DropTables(ctx, cfg.Nodes, cfg.Options); err != nil {
			fmt.Fprintf(c.Err, "if the tables %s_order and %[1]s_customer were created, they remain: %v\n", d.shop.name, err)
		}
	}()
	s.Progress("filling the tables")
	if _, err := cfg.PrepareTables(ctx, quiet, cfg.Nodes, cfg.Options); err != nil {
		return fmt.Errorf("validate needs to create and fill tables: %w", err)
	}
	for i := range cfg.Nodes {
		if err := cfg.Nodes[i:i+1].Exec(ctx, "select 1 from "+d.shop.name+"_order limit 0"); err != nil {
			return fmt.Errorf("address %d cannot read the new tables: %w: expected nodes of one cluster, with the same database", i+1, err)
		}
	}
	if s.results.Failure = s.measureSQL(ctx, d); s.results.Failure == nil {
		s.results.Failure = s.accountForSQL(ctx, d, server)
	}
	return nil
}

func (d *deployment) Addresses() []string { return d.Deployed }

func (d *deployment) tables() shop { return d.shop }

// spreadLeaders cannot see the leaders. With the default --load-window they take up to half a minute, which a short run does not spend.
func (d *deployment) spreadLeaders(ctx context.Context, transactions *sqlCase) error {
	if !d.shop.isSharded || len(d.Deployed) == 1 {
		return nil
	}
	d.Progress("waiting for the leaders to spread")
	_, err := transactions.measureFor(ctx, min(30*time.Second, 10*d.Length))
	return err
}

func (d *deployment) meter(ctx context.Context, l loop) (*loadtest.Result, figures, error) {
	before := machineload.ProcessTime(os.Getpid())
	x, err := l.run(ctx, l.length)
	if err != nil {
		return nil, nil, err
	}
	if x.Done() == 0 {
		return nil, nil, loadresult.NoSuccessError(x.Errors)
	}
	values := loadtext.Figures(x)
	addHostFigures(values, nil, 0, reading{controller: before}, reading{controller: machineload.ProcessTime(os.Getpid())}, x.Elapsed)
	return x, values, nil
}

func (*deployment) takeCensus(context.Context) ([]census, error) { return nil, nil }
