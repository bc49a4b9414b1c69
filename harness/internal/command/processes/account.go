package processes

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/explain/bottleneck"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// The account of a case comes from a run of its own after the samples, because profiles and the observer's queries cost time.

// accountForSQL finds where the time of each mix goes. A server that is neither PhantomDB nor PostgreSQL cannot tell.
func (s *session) accountForSQL(ctx context.Context, t target, server dbserver.Info) error {
	if server.Version != dbserver.PhantomDB && !server.IsPostgreSQL() {
		return nil
	}
	for _, function := range slices.Sorted(maps.Keys(sqlMixes)) {
		if s.results.Errors[s.CaseName(function)] != "" { // they explain the case
			continue
		}
		s.Progress(s.CaseName(function) + ", profiling")
		cfg, err := configure(t, sqlMixes[function])
		if err != nil {
			return err
		}
		cfg.Options.Times = &statementtimes.Table{}
		c, err := s.connectBy(ctx, cfg, server, s.Clients, 0)
		if err != nil {
			return err
		}
		e, err := c.MeasureAccount(ctx, s.AccountLength())
		err = errors.Join(err, c.check(ctx))
		c.Close()
		if err != nil {
			return err
		}
		s.results.Accounts[function] = validate.Explained{Account: e.Account, Profile: e.Profile}
	}
	return nil
}

// accountOnBed is accountForSQL on a cluster whose statistics no user needs. The samples have left thousands of statements there, and
// reading them would take seconds.
func (b *bed) accountOnBed(ctx context.Context) error {
	cfg, err := b.configureOwn()
	if err != nil {
		return err
	}
	for i := range cfg.Nodes {
		_ = cfg.Nodes[i:i+1].Exec(ctx, "select pg_stat_statements_reset()") // it only saves time, and an old --revision lacks it
	}
	return b.accountForSQL(ctx, b, dbserver.Info{Version: dbserver.PhantomDB})
}

// configureOwn returns a load whose Nodes this process can reach.
func (b *bed) configureOwn() (*loadrun.Config, error) {
	cfg, err := configure(b, "transactions")
	if err == nil {
		cfg.Generators = b.generators
		cfg.TunnelThroughGenerators()
	}
	return cfg, err
}

// accountInNodes finds where the time of a case inside the nodes goes. Its clients have the parts, and SQL has the resources and the profile.
func (b *bed) accountInNodes(ctx context.Context, function string, kind nodeload.Kind) error {
	b.Progress(b.CaseName(function) + ", profiling")
	cfg, err := b.configureOwn()
	if err != nil {
		return err
	}
	request := b.request(kind, b.AccountLength())
	request.IsMetered = true
	observer := bottleneck.Observe(ctx, bottleneck.Server{Nodes: cfg.Nodes, AlwaysProfiles: true, ShortLength: request.Length})
	replies, err := b.askNodes(ctx, request, b.Clients)
	e := observer.Finish(ctx, bottleneck.Load{Clients: b.Clients, Elapsed: request.Length})
	if err != nil || e.Account == nil {
		return err
	}
	e.Account.Parts = nil // no SQL is part of the case
	for _, r := range replies {
		latencies, err := r.Histogram()
		if err != nil {
			return err
		}
		e.Account.Operations += latencies.Count()
		for _, p := range r.Parts {
			e.Account.Add(p)
		}
	}
	b.results.Accounts[function] = validate.Explained{Account: e.Account, Profile: e.Profile}
	return nil
}
