package loadrun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/replay"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// A Config says what a load does. It needs nodes, a source or a log, clients, MaxTries and a timeout.
type Config struct {
	Nodes     dbserver.Nodes
	Addresses []string           // of the nodes as they were given, for generators; an adapter has none
	IsAdapter bool               // the only node translates for another system
	Metrics   []serverusage.Node // PhantomDB's nodes whose CPU time and growth are measured

	source.Source
	Options    pgbench.Options
	FindsScale bool              // inspect sets options.Scale from the tables of the built-in scripts
	Recording  *replay.Recording // replaces the source
	Prelude    []string          // statements before the run, which may fail
	// EmptiesHistory truncates pgbench_history before the run, if the workload pgbench has made that table.
	EmptiesHistory bool
	// WritesOrigin lets a generated workload write to the database that it came from.
	WritesOrigin bool

	Clients int
	// Phases are the rates of an open loop. Without them the load is a curve of measurements that each take length.
	Phases       []schedule.Phase
	Length       time.Duration
	OnlyCapacity bool          // a curve ends after its first measurement
	WarmUp       time.Duration // before each measurement
	ClientRules
	// Generators divide the clients and the rate. Without them the clients run in this process.
	Generators agent.Hosts
	part       part // of a generator

	Levels      slo.Levels
	StopsOnMiss bool
	Checks      datacheck.List
	CheckEvery  time.Duration // between two checks during the run; 0: only afterwards
	Faults      faults.Config
	Advises     bool
}

// ClientRules say how the clients behave, wherever they run.
type ClientRules struct {
	SeedOffset  uint64        // is added to Options.Seed for the clients, but not for the data of a workload
	MaxLagShare float64       // of the mean latency that the generator may add
	Timeout     time.Duration // of a transaction with all its tries, and of a check
	TryTimeout  time.Duration // after which a client gives up a try; 0: never
	MaxTries    int
	// Terminals set the pace of the only phase, in place of its schedule. It may be nil.
	Terminals *loadtest.Terminals

	// These make clients behave as those of pgbench. loadtest.Workload describes the first four.
	PerClient        int64
	SkipAfter        time.Duration
	MaxWait          time.Duration
	EndsOnTime       bool          // it also ends retries
	RetryFor         time.Duration // after which a transaction gets no further try; 0: until timeout
	ConnectsEachTime bool
	AbortsOnErrors   bool
}

// Inspect queries the first node for its version and settings. It completes the configuration with the scale of the built-in scripts.
// It fails with a *workload.OriginError if the load must not run there.
func (cfg *Config) Inspect(ctx context.Context) (info dbserver.Info, err error) {
	if cfg.Workload != nil && !cfg.WritesOrigin && !cfg.IsAdapter {
		if err := cfg.Workload.CheckOrigin(ctx, cfg.Scripts, cfg.Nodes); err != nil {
			return info, err
		}
	}
	err = cfg.Nodes.With(ctx, func(conn *pgconn.PgConn) error {
		query := func(sql string) string { return dbserver.QueryValue(ctx, conn, sql) }
		if cfg.FindsScale {
			if cfg.Options.Scale, _ = strconv.ParseInt(query("select count(*) from pgbench_branches"), 10, 64); cfg.Options.Scale == 0 {
				return errors.New("the tables of the built-in scripts are missing or empty: make them with pgbench -i -s 10, or use the workload pgbench")
			}
		}
		info = dbserver.Describe(query, cfg.IsAdapter)
		return nil
	})
	return info, err
}

// TunnelThroughGenerators sends the connections of this process through the first remote generator, if there is one. An address means
// what it means there, and this machine may have no route to it.
func (cfg *Config) TunnelThroughGenerators() {
	if i := slices.IndexFunc(cfg.Generators, func(h *agent.Host) bool { return !h.IsLocal() }); i >= 0 {
		for _, node := range cfg.Nodes {
			sqladdress.Tunnel(node, cfg.Generators[i].Dial)
		}
	}
}

// ReadLog reads the log, if there is one, and completes the configuration with its mix, clients and length. It prefers the statements
// of a database.
func (cfg *Config) ReadLog(ctx context.Context, c *cli.Console, database string) error {
	rec := cfg.Recording
	if rec == nil {
		return nil
	}
	err := rec.Read(ctx, c, database)
	cfg.Mix, cfg.Clients, cfg.Length = rec.Mix, rec.Clients(), rec.Length()
	return err
}

// describe returns what a result says about the load.
func (cfg *Config) describe() loadresult.Load {
	l := loadresult.Load{
		Title: cfg.Title(), BenchmarkName: cfg.BenchmarkName(), Contents: cfg.ScriptNames(), Clients: cfg.Clients, Seed: cfg.Options.Seed, Levels: cfg.Levels,
		HasFaults:  cfg.Faults.IsActive(cfg.Phases),
		CheckEvery: cfg.CheckEvery, AbortsOnErrors: cfg.AbortsOnErrors, SimulatesSyncs: cfg.Faults.Cluster != nil && cfg.Faults.IsActive(cfg.Phases),
	}
	for _, k := range cfg.Kinds() {
		l.Scripts = append(l.Scripts, k.Name)
	}
	l.SQL = map[string]string{}
	for i, s := range cfg.Scripts {
		var statements []string
		for _, sql := range s.Statements() {
			statements = append(statements, sql)
		}
		if len(statements) == 1 && i < len(l.Scripts) {
			l.SQL[l.Scripts[i]] = sqllex.WithoutValues(statements[0])
		}
	}
	switch rec := cfg.Recording; {
	case rec != nil:
		l.Shape, l.Contents, l.BenchmarkName = loadresult.ReplayedLog, rec.String(), source.KindName(strings.TrimSuffix(rec.Paths[0], ".gz"), nil)
	case cfg.Terminals != nil:
		l.Shape = loadresult.Terminals
		l.Terminals, l.CeilingPerMinute = cfg.Terminals.Count, 60*cfg.Terminals.Ceiling(cfg.Mix, 0)
	case cfg.OnlyCapacity:
		l.Shape = loadresult.CapacityOnly
	case len(cfg.Phases) == 0:
		l.Shape = loadresult.LatencyCurve
	}
	return l
}

// CheckAdapter returns an error for flags that do not work through an adapter.
func (cfg *Config) CheckAdapter(system string) error {
	switch {
	case cfg.Options.Protocol != pgbench.Simple:
		return fmt.Errorf("-M %s: the adapter of %s has only the simple protocol", cfg.Options.Protocol, system)
	case cfg.Recording != nil || len(cfg.Faults.Hooks) > 0 || cfg.Faults.IsActive(cfg.Phases):
		return fmt.Errorf("logs and faults need a server that speaks PostgreSQL's protocol, not %s", system)
	}
	return nil
}
