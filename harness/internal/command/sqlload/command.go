package sqlload

import (
	"cmp"
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/loadoutput"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

const loadHelp = `Load runs pgbench scripts against any server that speaks PostgreSQL's protocol, in an
open loop: transactions start on schedule, whether or not earlier ones have finished.
Latency counts from the scheduled start, so it includes the wait behind a stalled
transaction (no coordinated omission).

Without --rate it first measures the server's capacity in transactions per second, and then
the latency at 10 % to 90 % of it. A server that falls behind is reported as overloaded.
If the load generator itself was late, there are no results. If the first 50 transactions
all fail, the run ends with their errors.

Examples:

  {program} load checkout.sql 127.0.0.1:5432                            # the curve of latency over load
  {program} load checkout.sql@9 report.sql@1 postgres://me@db1/shop --rate 500 --for 1m
  {program} load -b tpcb-like db1:5432 db2:5432 db3:5432 --rate 500..3000 --level 'p99 < 20ms'
  {program} load -b select-only 127.0.0.1:5432 --rate 1000 --out new.txt    # for benchstat old.txt new.txt

A workload is a file with tables, transactions, levels and checks, or a standard one: orderentry (derived from
TPC-C), smallbank, pgbench/tpcb-like, sysbench/read-write, ycsb/a to ycsb/f, application, queue, retention, and the analytical
queries of decision (derived from TPC-H), star and clicks. Its tables are created and filled if they are missing:

  {program} load smallbank 127.0.0.1:5432                               # checks that money is conserved
  {program} load orderentry -s 10 127.0.0.1:5432 --rate 200 --for 5m    # ten warehouses
  {program} load orderentry/terminals -s 10 127.0.0.1:5432              # with TPC-C's waits and limits, unaudited

The built-in scripts use the tables of pgbench -i. Give the address of each node: clients are
distributed over them, and fail over to the next. Transactions that fail because of a conflict
(40001, 40P01) or a shutdown are retried; the latency includes all tries.

MariaDB, etcd and Redis are reached through the program phantom-adapter, other systems through that of --adapter:

  {program} load ycsb/b redis://db1:6379 --rate 5000

A check verifies, during and after the run, that acknowledged writes are in the database: the result of its
query must have grown by the number of transactions of a script. constant = is for an invariant, such as the
sum of all balances, and empty = for a query that must return no row. The queries add to the measured load;
with --check-every 0 they run only afterwards.

  {program} load order.sql db1:5432 --rate 200 --check 'order = select count(*) from orders'

Rates: 500 is random arrivals with that mean, 500..3000 a ramp, 500,1000,2000 steps, spike:500..5000 a tenth
of the time at the second rate, sine:500..1500x3 three waves, and replay:FILE the start times in a file, one per line.
max measures only the capacity, in a closed loop.
Phases follow each other without a pause; one called warm is not measured:

  {program} load order.sql db1:5432 --phase 'warm 10s 500' --phase 'rush 2m spike:500..5000' --phase 'night 1m 50'

--for scales the phases to that total duration, so that a day fits into an hour. A phase can have faults and nightly jobs:

  {program} load smallbank --nodes 3 --for 1h \
    --phase 'morning 2h 30 with rolling-restart' --phase 'day 16h sine:10..60x2' --phase 'night 6h 10 with backup,analyze,index-build'

--nodes starts PhantomDB on this machine, and --hosts on others, by ssh or in pods. --latency delays the traffic between
those nodes. --generators divides the clients and the rate among machines; their latencies are pooled, and the checks cover all:

  {program} load smallbank --nodes 3 --latency 2ms
  {program} load orderentry --hosts db1,db2,db3 --generators g1,g2 -c 200

A run with faults adds the table phantom_load_lists to the database, also to your own. Four more clients run
transactions on lists in it, whose history checks the isolation level. The table stays if that check fails.

After a spike it reports the longest queue, and whether the server recovers. With --try-timeout clients
time out and retry, as applications do, which can keep a server overloaded long after the spike.

A PostgreSQL log (log_destination = jsonlog or csvlog, log_statement = all) is replayed on a copy of the database. Each session
keeps its order and its pauses. Statements that the log does not record completely are counted.

  {program} load postgresql-Mon.json postgresql-Tue.json.gz postgres://me@copy/shop --speed 2

After a long run it reports the server's memory and disk usage, leaks, and the days until the disk is full.
PhantomDB nodes provide these at their metrics address; other servers provide only the size of the database:

  {program} load order.sql db1:5432 --rate sine:100..1000 --for 1h --metrics db1:7480

With --rate or --phase it also reports the CPU time of those nodes per transaction, in all and on the busiest one.

Service levels: p50, p90, p99, p99.9, avg, max or errors, then < and a time or a share. A prefix limits the level to
a script or a phase: --level 'checkout p99 < 20ms' --level 'rush: errors < 0.1%'. A failed transaction counts as slower
than any limit, so p99 is missed if more than 1 % fail. avg allows 1 % too, and max none.

--stop-on-miss ends the run at a missed level. -r adds the latency of each statement. If the load reaches a limit or wastes
work, the last lines name the bottleneck, the next step, and a command that tests it.

--pgbench takes the rest of the line as pgbench 15 does, with its defaults, and prints its report:

  {program} load --json run.json --pgbench -h db1 -U me -c 8 -T 60 -P 5 shop

--watch shows the run live in a browser: rates, latencies, the queue, errors and checks, with faults on the same time
axis, and an alert as soon as a level is missed. --page saves that page, and --baseline draws a saved run behind this one.

Exit status: 0 if all checks and levels held (for a curve, the levels at one load or more); 1 if one did not, the
server reported an internal error, or it was overloaded at a requested rate; 2 for bad input; 3 if the server cannot
be reached, a requested load or the entire curve has no results, a level had too few transactions, a check had no
answer, a part of a log cannot be replayed, a leak is suspected, a host is lost, or the end of the run prevented or cut
off a fault; 130 after an interrupt. Without faults, a script that has no level for errors has 'errors < 1%'.
`

// Command returns the load command. start starts the nodes that --nodes asks for.
func Command(start faults.Start) *cli.Command {
	return &cli.Command{
		Name: "load", Usage: "SCRIPT...|WORKLOAD[/MIX]|LOG... ADDRESS... [flags]",
		Run: func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
			return runLoad(ctx, c, self, args, start)
		},
		Summary: "load a database with your own transactions, and measure their latency",
		Help:    loadHelp,
	}
}

// runLoad runs the load command: it starts the processes that it needs, inspects the server, and runs the load. It returns the exit
// status.
func runLoad(ctx context.Context, c *cli.Console, self *cli.Command, args []string, start faults.Start) int {
	p, err := parseArguments(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	defer p.stopProcesses()
	if err := p.startProcesses(ctx, c, start); err != nil {
		return reportFailure(ctx, c, err)
	}
	if p.drop {
		if err := p.DropTables(ctx, p.Nodes, p.Options); err != nil {
			return reportFailure(ctx, c, err)
		}
		return cli.StatusOK
	}
	server, err := p.Inspect(ctx)
	if err == nil {
		err = p.ReadLog(ctx, c, cmp.Or(p.Nodes[0].Database, p.Nodes[0].User))
	}
	if err != nil {
		return reportFailure(ctx, c, err)
	}
	p.Metrics = serverusage.Nodes(p.metricsAddresses, p.Faults.Cluster)
	return p.measure(ctx, c, loadrun.New(p.Config, server))
}

// measure runs a load with its outputs, and returns the exit status.
func (p *arguments) measure(ctx context.Context, c *cli.Console, r *loadrun.Run) int {
	var report func(prints bool) loadoutput.Output
	if p.asPgbench != nil {
		report = func(prints bool) loadoutput.Output { return p.asPgbench.NewReport(&p.Config, prints) }
	}
	r.Result.Load.Setup = p.layout.Describe(p.generators)
	all := p.outputs.List(p.Metrics, p.hosts(), report)
	for _, o := range all {
		if err := o.Start(c, r.Result); err != nil {
			cli.Complain(c, "load", err)
			return cli.StatusBadInput
		}
		defer o.Close()
		r.Observers = append(r.Observers, o.Observe)
	}
	err := r.Connect(ctx, c)
	if err == nil {
		err = r.Measure(ctx)
	}
	if r.Close(); err != nil {
		return reportFailure(ctx, c, err)
	}
	p.addTestCommands(r.Result.Advice)
	for _, o := range all {
		err = errors.Join(err, o.Finish(c, r.Result))
	}
	if err != nil {
		cli.Complain(c, "load", err)
		return cli.StatusBadInput
	}
	return r.Result.Verdict().Status
}

// reportFailure prints why nothing was measured, unless the user interrupted the run, and returns the exit status.
func reportFailure(ctx context.Context, c *cli.Console, err error) int {
	if ctx.Err() != nil {
		return cli.StatusInterrupted
	}
	cli.Complain(c, "load", err)
	return FailureStatus(err)
}

// FailureStatus returns the exit status for an error that has prevented a measurement.
func FailureStatus(err error) int {
	if errors.As(err, new(*workload.OriginError)) {
		return cli.StatusBadInput
	}
	return cli.StatusMissing
}
