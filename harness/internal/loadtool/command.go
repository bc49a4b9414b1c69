package loadtool

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/internal/livepage"
)

const loadHelp = `Load runs scripts in the language of pgbench against any server that speaks PostgreSQL's
protocol. Transactions begin when they are due, whether those before are over or not, and
their latency counts from there: one that waits behind a stalled one is charged for it,
and none is left out.

Without --rate it first finds how many transactions a second the server can do, and then
measures at a tenth to nine tenths of that. A server that falls behind is said to be
overloaded; if this program was late itself, there are no figures.

Examples:

  {program} load checkout.sql 127.0.0.1:5432                            # the curve of latency over load
  {program} load checkout.sql@9 report.sql@1 postgres://me@db1/shop --rate 500 --for 1m
  {program} load -b tpcb-like db1:5432 db2:5432 db3:5432 --rate 500..3000 --level 'p99 < 20ms'
  {program} load -b select-only 127.0.0.1:5432 --rate 1000 --out new.txt    # for benchstat old.txt new.txt

A workload is a file with tables, transactions, levels and checks, or a standard one: orderentry (derived from
TPC-C), smallbank, pgbench/tpcb-like, sysbench/read-write, ycsb/a to ycsb/f, and the questions of decision (derived from
TPC-H), star and clicks. Its tables are made and filled if they are missing:

  {program} load smallbank 127.0.0.1:5432                               # money is neither lost nor made
  {program} load orderentry -s 10 127.0.0.1:5432 --rate 200 --for 5m    # ten warehouses

The tables of the built-in scripts are those of pgbench -i. Give the address of each node: clients are
divided among them, and go to the next when one fails. Transactions that the server refused because
of a conflict (40001, 40P01) or a shutdown begin anew; the latency is that of all tries.

MariaDB, etcd and Redis are reached through the program phantom-adapter, other systems through that of --adapter:

  {program} load ycsb/b redis://db1:6379 --rate 5000

A check proves that what was acknowledged is there, while the load goes on and afterwards: since the begin the
number must have grown by the transactions of a script. constant = is for what never changes, such as the
sum of all balances, and empty = for a question that must find nothing.

  {program} load order.sql db1:5432 --rate 200 --check 'order = select count(*) from orders'

Rates: 500 is random arrivals with that mean, 500..3000 a ramp, 500,1000,2000 steps, spike:500..5000 a tenth
of the time at the second rate, sine:500..1500x3 three waves, and replay:FILE the moments in a file, one a line.
Phases follow each other without a pause; one called warm is not measured:

  {program} load order.sql db1:5432 --phase 'warm 10s 500' --phase 'rush 2m spike:500..5000' --phase 'night 1m 50'

With --for they take that long together, so that a day fits into an hour. A phase can have faults and nightly jobs:

  {program} load smallbank --nodes 3 --for 1h \
    --phase 'morning 2h 30 with rolling-restart' --phase 'day 16h sine:10..60x2' --phase 'night 6h 10 with backup,analyze,index-build'

After a spike it tells how long the queue was, and whether the server recovers. With --try-timeout clients
give up and ask again, as applications do, which can keep a server overloaded when the spike is long over.

A log of PostgreSQL (log_destination = jsonlog, log_statement = all) is replayed on a copy of the database: sessions
stay sessions, with their order and gaps. What the log lacks is counted.

  {program} load postgresql-Mon.json postgresql-Tue.json.gz postgres://me@copy/shop --speed 2

After a long run it tells how much memory and disk the server takes, what leaks, and in how many days the disk is full.
Nodes of PhantomDB tell it at their address for metrics, others the size of the database alone:

  {program} load order.sql db1:5432 --rate sine:100..1000 --for 1h --metrics db1:7480

Levels: p50, p90, p99, p99.9, avg, max or errors, with < and a time or a share, and in front of it the name of
a script if it is about one, and that of a phase: --level 'checkout p99 < 20ms' --level 'rush: errors < 0.1%'.

With --watch a browser shows the run while it goes on: rates, latencies, what waits, errors and checks, with faults on the
same time axis, and levels that are lost at once. --page keeps that page, and --baseline shows a later run in front of it.

Exit status: 0 if all checks and levels held, of a curve the levels at its lowest load at least; 1 if one did not,
or the server was overloaded at a rate that was asked for; 2 for bad input; 3 if nothing could be measured; 130 after
an interrupt.
`

// Command returns the command. start starts the nodes that --nodes asks for.
func Command(start Start) *cli.Command {
	return &cli.Command{
		Name: "load", Usage: "SCRIPT...|WORKLOAD[/MIX]|LOG... ADDRESS... [flags]",
		Run: func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
			return run(ctx, c, self, args, start)
		},
		Summary: "load a database with your own transactions, and tell how long they take",
		Help:    loadHelp,
	}
}

func run(ctx context.Context, c *cli.Console, self *cli.Command, args []string, start Start) int {
	p, err := parsePlan(c, self, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	stop, err := p.startProcesses(ctx, start)
	if err != nil {
		return fail(ctx, c, err)
	}
	defer stop()
	server, err := p.inspect(ctx)
	if err == nil && p.recording != nil {
		err = p.readLog(ctx, c)
	}
	if err != nil {
		return fail(ctx, c, err)
	}
	r := &summary{plan: p, server: server}
	if err := p.openPage(c, r); err != nil {
		cli.Complain(c, "load", err)
		return cli.StatusBadInput
	}
	defer p.watcher.finish(livepage.Status{State: "open", Sentence: "Nothing was measured."}, nil)
	if err := p.prepareAndMeasure(ctx, c, r); err != nil {
		return fail(ctx, c, err)
	}
	if p.drop {
		return cli.StatusOK
	}
	p.watcher.finish(r.verdict(ctx.Err() != nil), r.faultTable())
	if err := p.writeFiles(c, r); err != nil {
		cli.Complain(c, "load", err)
		return cli.StatusBadInput
	}
	if p.out != "-" {
		p.printResults(c, r)
	}
	if ctx.Err() != nil {
		return cli.StatusInterrupted
	}
	return r.status()
}

// startProcesses starts the nodes of --nodes, or the adapter of the server.
func (p *plan) startProcesses(ctx context.Context, start Start) (stop func(), err error) {
	switch {
	case p.adapted != "":
		return p.connectThroughAdapter(ctx, p.adapted)
	case p.localNodes == 0:
		return func() {}, nil
	}
	if p.cluster, err = start(p.localNodes, p.faultPlan() != nil); err != nil {
		return nil, err
	}
	if err := p.addNodes(p.cluster.Addresses()); err != nil {
		p.cluster.Close()
		return nil, err
	}
	return p.cluster.Close, nil
}

// fail says why nothing was measured, unless the user interrupted it.
func fail(ctx context.Context, c *cli.Console, err error) int {
	if ctx.Err() != nil {
		return cli.StatusInterrupted
	}
	cli.Complain(c, "load", err)
	return cli.StatusMissing
}

// prepareAndMeasure fills or removes the tables of a workload, and measures.
func (p *plan) prepareAndMeasure(ctx context.Context, c *cli.Console, r *summary) error {
	if p.recording != nil {
		return p.measureWithChecks(ctx, c, &clientPool{plan: p}, r)
	}
	shared, err := p.prepareTables(ctx, c)
	if err != nil || p.drop {
		return err
	}
	clients, err := p.connect(ctx, shared)
	if err != nil {
		return err
	}
	defer clients.close()
	return p.measureWithChecks(ctx, c, clients, r)
}

// printResults prints the results for people.
func (p *plan) printResults(c *cli.Console, r *summary) {
	r.writeTable(c)
	r.writeSpikes(c)
	if p.recording != nil {
		p.recording.write(c)
	}
	r.writeFaults(c)
	r.writeHistoryResult(c)
	p.growth.write(c)
	p.writeChecks(c)
}

// writeFiles writes the forms of the results that the user asked for.
func (p *plan) writeFiles(c *cli.Console, r *summary) error {
	var errs []error
	if p.out != "" {
		errs = append(errs, r.writeText(c, p.out))
	}
	if p.artifacts != "" {
		errs = append(errs, r.writeArtifacts(p.artifacts))
	}
	if p.page != "" {
		errs = append(errs, p.watcher.writePage(p.page))
	}
	return errors.Join(errs...)
}
