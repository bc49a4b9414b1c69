package sqlload

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/command/loadoutput"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
	"github.com/phantomdb/phantomdb/harness/internal/study/versus"
)

// VersusCommand returns the command that compares servers.
func VersusCommand(servers versus.Servers, newGate func() Gate) *cli.Command {
	return &cli.Command{
		Name: "versus", Usage: "SCRIPT...|WORKLOAD[/MIX] SERVER... [flags]",
		Run: func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
			return runVersus(ctx, c, self, args, servers, newGate())
		},
		Summary: "compare servers under the same load, or judge a migration on copies of a database",
		Help: `Versus runs the same transactions on several servers in alternating rounds, and prints their latencies at the
same rates. First it measures the capacity of each server; the rates are fractions of the highest capacity.

A server is an address, as in load, with an optional name in front: old=127.0.0.1:5432. Commas separate the nodes of one
database. Or a server is started for the comparison and removed afterwards: postgres is the PostgreSQL that is installed,
phantomdb a node of this binary, phantomdb:3 a database of three. These have their defaults, but the same --cache.
--latency delays the traffic between those three.

mariadb, etcd and redis are started too, or are addresses such as redis://db1:6379. The program phantom-adapter translates
statements for them, and that of --adapter for other systems. etcd and Redis run only statements by primary key, as those of
ycsb, and these are serializable. Since an adapter adds a hop, the other servers of such a comparison get one too.

Connections have the same isolation level on all servers, and wait for durable commits where a server lets them choose.
Remaining differences are printed. Where servers differ in durability, isolation or copies, there is no ratio. --assume
states what a server does not report.

With --change, --after or --gate, versus is a gate for SQL on PostgreSQL or PhantomDB. It measures two sides in pairs, and
gives a verdict for each statement, with its counts and the difference of its plans. --change compares two copies of the
database at one address, and also runs the migration under the load. Without a workload it takes that of
pg_stat_statements. --after gives the second side other scripts. --gate compares two running servers. Its runs last 0.5 s,
unless --for says otherwise. --migrate is like --change, but your own tool runs the migration.

Examples:

  {program} versus checkout.sql postgres://me@db1/shop --change migration.sql
  {program} versus postgres://me@db1/shop --migrate 'python manage.py migrate' --migrate-env DATABASE_URL
  {program} versus old/checkout.sql postgres://me@db1/shop --after new/checkout.sql
  {program} versus checkout.sql old=127.0.0.1:5432 new=127.0.0.1:5433 --gate
  {program} versus smallbank postgres phantomdb phantomdb:3 --page versus.html
  {program} versus checkout.sql old=127.0.0.1:5432 new=127.0.0.1:5433 --rounds 5
  {program} versus ycsb/a phantomdb postgres mariadb etcd redis --isolation serializable
  {program} versus ycsb/b phantomdb:3 crdb=postgres://root@127.0.0.1:26257/defaultdb --assume 'crdb copies=3'

A server is not run at a rate above its capacity. For a rate of --rate the output says so, and --out has an invalid sample.
Checks run after the last round.

Exit status: 0 if all checks held; 1 if one did not, or a server reported an internal error; 2 for bad input; 3 if a
measurement has no results, a check had no answer, 1 % of a script failed at a server's capacity, or a rate of --rate
overloaded a server in every round or was above the capacity of all; 130 after an interrupt. The gate has 1 for a
regression, 2 also if the migration fails, and 3 if something may have regressed or could not be measured.
`,
	}
}

// runVersus measures one workload on several servers, writes the comparison, and returns the exit status.
func runVersus(ctx context.Context, c *cli.Console, self *cli.Command, args []string, servers versus.Servers, gate Gate) int {
	v, o, gated, err := parseVersus(c, self, args, gate)
	if err != nil {
		return cli.StatusOf(err)
	}
	if gated != nil {
		return gate.Run(ctx, c, *gated)
	}
	defer v.Close()
	if err := v.Measure(ctx, c, servers); err != nil {
		if ctx.Err() != nil {
			return cli.StatusInterrupted
		}
		wrong := v.WrongResults()
		cli.Complain(c, "versus", errors.New(strings.Join(append([]string{err.Error()}, wrong...), "\n")))
		if len(wrong) > 0 {
			return cli.StatusMiss
		}
		return FailureStatus(err)
	}
	if err := showComparison(c, v, o.Path("out"), o.Page); err != nil {
		cli.Complain(c, "versus", err)
		return cli.StatusBadInput
	}
	return v.Status()
}

// showComparison prints the results, and writes the files that the user asked for.
func showComparison(c *cli.Console, v *versus.Comparison, out, page string) error {
	err := cli.Show(c, func() {
		if out == "-" {
			v.WriteBenchmarkText(c.Out)
		} else {
			v.Document().Print(c)
		}
	}, cli.JSON(&v.JSON, v.Record()))
	if out != "" && out != "-" {
		err = errors.Join(err, wholefile.Write(out, func(w io.Writer) error {
			v.WriteBenchmarkText(w)
			return nil
		}))
	}
	if page != "" {
		err = errors.Join(err, wholefile.Write(page, v.PublishedDocument().WriteHTML))
	}
	return err
}

// parseVersus parses and validates the arguments of the versus command, and reads its workload. It also prints any error. If a flag
// of the gate is given, it returns only that one's input.
func parseVersus(c *cli.Console, self *cli.Command, args []string, gate Gate) (*versus.Comparison, *loadoutput.Options, *GateInput, error) {
	v, p := &versus.Comparison{}, newArguments(c)
	fs := flag.NewFlagSet("versus", flag.ContinueOnError)
	p.defineSharedFlags(fs)
	fs.StringVar(&v.Isolation, "isolation", "read committed", "`level` of all transactions: read committed, repeatable read or serializable")
	fs.Func("rate", "comma-separated `rates` in transactions per second; default: fractions of the fastest server's capacity", func(text string) error {
		for one := range strings.SplitSeq(text, ",") {
			rate, err := strconv.ParseFloat(strings.TrimSpace(one), 64)
			if err != nil || !(rate >= loadrun.MinCurveRate && rate <= 1e7) {
				return fmt.Errorf("%s: expected a rate such as 500", one)
			}
			v.Rates, v.HasRates = append(v.Rates, rate), true
		}
		return nil
	})
	p.layout.DefineLatency(fs)
	v.JSON.DefineJSON(fs)
	fs.IntVar(&v.Rounds, "rounds", 3, "`number` of rounds, each with one run per server")
	fs.Int64Var(&v.CacheMiB, "cache", 1024, "`MiB` for the cache of data in each server that is started")
	fs.Func("assume", "`guarantee` of a server that does not report it, such as 'crdb copies=3' or 'crdb fsync=on'", func(text string) error {
		a, err := versus.ParseAssumption(text)
		v.Assumptions = append(v.Assumptions, a)
		return err
	})
	gateFlags := flag.NewFlagSet("", flag.ContinueOnError)
	gate.DefineFlags(gateFlags)
	gateFlags.VisitAll(func(f *flag.Flag) { fs.Var(f.Value, f.Name, f.Usage) })
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return nil, nil, nil, err
	}
	isGate := false
	fs.Visit(func(f *flag.Flag) { isGate = isGate || gateFlags.Lookup(f.Name) != nil })
	if isGate {
		in, err := p.gateInput(fs, rest, v)
		if err != nil {
			cli.Complain(c, "versus", err)
		}
		return nil, nil, in, err
	}
	v.Servers, err = p.readScriptsOrWorkload(fs, rest)
	if v.JSON.Prints() && p.outputs.Path("out") == "-" {
		err = errors.Join(err, errors.New("--json and --out -: expected one of them"))
	}
	v.Config, v.Adapters, v.Latency = p.Config, p.adapters, p.layout.Latency
	v.Config.Options.Times = nil // to time each statement costs the clients a lock
	if err = errors.Join(err, p.validate(), v.Validate()); err == nil {
		err = p.outputs.Prepare(p.inputFiles(), wholefile.Page)
	}
	if err != nil {
		cli.Complain(c, "versus", err)
		return nil, nil, nil, err
	}
	return v, &p.outputs, nil, nil
}
