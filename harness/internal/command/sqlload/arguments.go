package sqlload

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/command/loadoutput"
	"github.com/phantomdb/phantomdb/harness/internal/command/pgbenchcli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/adapter"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// arguments are the parsed command line: the configuration of a load, and what the command does around it.
type arguments struct {
	loadrun.Config
	outputs   loadoutput.Options
	asPgbench *pgbenchcli.Command // nil without --pgbench
	drop      bool
	// allowsTerminals is false for the commands that choose the rates themselves.
	allowsTerminals bool
	minLength       time.Duration // of --for; 0: a second

	// As the user has given them.
	files, builtins     []string
	sourceArgs          []string // name the scripts or the workload
	rateText            string
	hasLength, hasScale bool
	metricsAddresses    []string
	stdin               io.Reader // has the script of -f -

	// Processes that the command starts.
	layout     agent.Layout
	generators agent.Specs
	adapters   adapter.Set
	adapted    string   // the server, if it is behind an adapter
	stops      []func() // of those that run, in the order of their starts
}

// newArguments returns the arguments before any flag is parsed: the simple protocol, and debug output to c.Err.
func newArguments(c *cli.Console) *arguments {
	p := &arguments{stdin: c.In, adapters: adapter.Set{}}
	p.Options = pgbench.Options{Protocol: pgbench.Simple, Variables: map[string]string{}, Debug: c.Err, Times: &statementtimes.Table{}}
	p.Faults.Hooks = faults.Hooks{}
	return p
}

// parseArguments parses flags and arguments, and prints errors.
func parseArguments(c *cli.Console, self *cli.Command, args []string) (*arguments, error) {
	p := newArguments(c)
	p.allowsTerminals = true
	fs := flag.NewFlagSet("load", flag.ContinueOnError)
	p.defineSharedFlags(fs)
	p.outputs.DefineOwn(fs)
	log := p.defineLoadFlags(fs)
	fs.BoolVar(&p.Advises, "advice", true, "name the bottleneck; it samples the server over one more connection")
	fs.Func("metrics", "`address` of a node's --http, for its CPU time, memory and disk over the run; several may be given", appendTo(&p.metricsAddresses))
	fs.Func("level", "service `level` that the run must meet, such as 'p99 < 20ms'", func(text string) error {
		l, err := slo.Parse(text)
		p.Levels = append(p.Levels, l)
		return err
	})
	fs.DurationVar(&p.CheckEvery, "check-every", time.Second, "`duration` between two queries of checks during the run; 0: only afterwards")
	fs.BoolVar(&p.drop, "drop", false, "remove the tables of a workload, and measure nothing")
	fs.IntVar(&p.layout.Nodes, "nodes", 0, "`number` of nodes of PhantomDB that are started for the run, up to 50 on a host, instead of an address; default: one on each of --hosts, or three on a single one")
	p.layout.DefineFlags(fs)
	fs.Var(&p.generators, "generators", "`machines` that divide the clients and the rate, named as for --hosts; default: this process")
	p.defineFaultFlags(fs)
	fs.BoolVar(&p.StopsOnMiss, "stop-on-miss", false, "end the run when 10 s miss a service level, and a curve at its first such load")
	fs.Bool("pgbench", false, "read all arguments after it as pgbench does, with its defaults")
	args, err := p.translatePgbench(c, args)
	if err != nil {
		cli.Complain(c, "load", err)
		return nil, err
	}
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return nil, err
	}
	err = p.parseLoad()
	log.Paths, rest = splitLogArgs(rest)
	if len(log.Paths) > 0 {
		p.Recording = log
		err = errors.Join(err, p.checkReplay(rest))
	} else {
		var wrong error
		rest, wrong = p.readScriptsOrWorkload(fs, rest)
		err = errors.Join(err, wrong)
	}
	if err = errors.Join(err, p.parseAddresses(rest), p.checkLoad(log), p.checkGenerators(), p.validate()); err == nil {
		err = p.outputs.Prepare(p.inputFiles(), wholefile.LoadPage)
	}
	if err != nil {
		cli.Complain(c, "load", err)
		return nil, err
	}
	if p.asPgbench != nil {
		p.asPgbench.Configure(&p.Config)
	}
	p.Options.Times.KeepsPercentiles = p.outputs.ShowsStatements || p.outputs.Path("json") != ""
	return p, nil
}

// translatePgbench replaces the arguments after --pgbench by those of load. The others follow, so that they override pgbench's defaults.
func (p *arguments) translatePgbench(c *cli.Console, args []string) (native []string, err error) {
	i := slices.IndexFunc(args, func(arg string) bool { return arg == "--pgbench" || arg == "-pgbench" })
	if i < 0 {
		return args, nil
	}
	p.asPgbench, native, err = pgbenchcli.Parse(args[i+1:], c.Getenv)
	return append(native, args[:i]...), err
}

// defaultClients is the default of -c.
const defaultClients = 20

// defineClientFlags declares the flags of scripts and clients on fs.
func (p *arguments) defineClientFlags(fs *flag.FlagSet) {
	fs.Func("f", "`script`@weight to run, the same as a file argument", appendTo(&p.files))
	fs.Func("b", "built-in `script`@weight of pgbench: tpcb-like, simple-update or select-only", appendTo(&p.builtins))
	fs.Func("D", "`name=value` of a variable", func(text string) error {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return errors.New("expected name=value")
		}
		p.Options.Variables[name] = value
		return nil
	})
	fs.Int64Var(&p.Options.Scale, "s", 0, "`number` for the variable scale; default: that of the tables for built-in scripts, else 1")
	fs.StringVar((*string)(&p.Options.Protocol), "M", "simple", "`protocol`: simple, extended or prepared")
	fs.IntVar(&p.Clients, "c", defaultClients, "number of `clients`, which limits the concurrent transactions")
	fs.Uint64Var(&p.Options.Seed, "random-seed", 1, "`seed` of all random choices, as in pgbench")
	fs.DurationVar(&p.Timeout, "timeout", 30*time.Second, "`duration` after which a transaction has failed, or the query of a check is abandoned")
	fs.IntVar(&p.MaxTries, "max-tries", 10, "maximum `number` of tries per transaction")
}

// defineSharedFlags declares the flags of load and versus on fs.
func (p *arguments) defineSharedFlags(fs *flag.FlagSet) {
	p.defineClientFlags(fs)
	fs.Bool("n", false, "no effect: the command vacuums only with --pgbench")
	fs.DurationVar(&p.Length, "for", 10*time.Second, "`duration` of each measurement")
	fs.DurationVar(&p.WarmUp, "warmup", 2*time.Second, "`duration` of the unmeasured warm-up before each measurement")
	fs.DurationVar(&p.TryTimeout, "try-timeout", 0, "`duration` after which a client abandons a try and retries, as applications do; default: no timeout")
	fs.Float64Var(&p.MaxLagShare, "lag", pace.LagShare, "`share` of the mean latency that the load generator may add; beyond it there are no results")
	fs.Func("check", "`check` of the database's contents, such as 'order = select count(*) from orders'", func(text string) error {
		check, err := datacheck.Parse(text)
		p.Checks = append(p.Checks, check)
		return err
	})
	fs.BoolVar(&p.WritesOrigin, "write-origin", false, "let a workload from pg_stat_statements write to the database that it came from")
	fs.Func("adapter", "`system=command` of a program that translates statements for servers at system://ADDRESS", p.adapters.Add)
	p.outputs.DefineShared(fs)
}

// appendTo returns the parser of a flag that can be given several times.
func appendTo(to *[]string) func(string) error {
	return func(text string) error {
		*to = append(*to, text)
		return nil
	}
}

// parseAddresses sets the nodes, or p.adapted for a server behind an adapter.
func (p *arguments) parseAddresses(addresses []string) error {
	switch starts := p.layout.Size() != 0; {
	case starts && len(addresses) == 0:
		return nil // until they are started
	case starts && p.layout.Nodes == 0:
		return errors.New("--hosts starts a database of its own: expected no address")
	case starts:
		return errors.New("--nodes starts a database of its own: expected no address")
	case len(addresses) == 0:
		return errors.New("no address: expected that of a server, such as 127.0.0.1:5432")
	case p.layout.Latency != 0:
		return errors.New("--latency applies between nodes that the command starts: expected --nodes instead of an address")
	}
	for _, a := range addresses {
		if system := p.adapters.SystemOf(a); system != "" && a != system { // without :// it is the name of a host
			if len(addresses) > 1 {
				return fmt.Errorf("%s and other addresses: expected one address for an adapter", system)
			}
			p.adapted, p.IsAdapter = a, true
			return p.CheckAdapter(system)
		}
	}
	p.Addresses = addresses
	return p.Nodes.Add(addresses...)
}

// validate returns the errors of all flags together.
func (p *arguments) validate() error {
	var errs []error
	if !slices.Contains([]pgbench.Protocol{pgbench.Simple, pgbench.Extended, pgbench.Prepared}, p.Options.Protocol) {
		errs = append(errs, fmt.Errorf("-M is %s, expected simple, extended or prepared", p.Options.Protocol))
	}
	if p.Clients < 1 || p.Clients > maxClients {
		errs = append(errs, fmt.Errorf("-c is %d, expected 1 to %d", p.Clients, maxClients))
	}
	if !(p.MaxLagShare > 0 && p.MaxLagShare <= 1) {
		errs = append(errs, fmt.Errorf("--lag is %g, expected a share above 0, up to 1", p.MaxLagShare))
	}
	errs = append(errs, p.layout.Validate(), p.Faults.Validate(p.Phases, p.Workload, p.layout.Size()), p.outputs.Validate())
	if p.StopsOnMiss && len(p.Levels) == 0 {
		errs = append(errs, errors.New("--stop-on-miss needs a level: expected --level too"))
	}
	if p.CheckEvery < 0 {
		errs = append(errs, fmt.Errorf("--check-every is %v, expected 0 or more", p.CheckEvery))
	}
	if p.MaxTries < 1 {
		errs = append(errs, fmt.Errorf("--max-tries is %d, expected 1 or more", p.MaxTries))
	}
	for _, d := range []struct {
		flag         string
		value, least time.Duration
	}{{"--for", p.Length, cmp.Or(p.minLength, time.Second)}, {"--warmup", p.WarmUp, 0}, {"--timeout", p.Timeout, 1}, {"--try-timeout", p.TryTimeout, 0}} {
		if d.value < d.least {
			errs = append(errs, fmt.Errorf("%s %v: expected %v or more", d.flag, d.value, d.least))
		}
	}
	for _, l := range p.Levels {
		if l.Script != "" && p.Mix.Len() > 0 && p.KindOf(l.Script) < 0 {
			errs = append(errs, fmt.Errorf("--level %q: there is no script %s", l.Text, l.Script))
		}
	}
	for _, check := range p.Checks {
		for _, t := range check.Terms {
			if p.KindOf(t.Script) < 0 && p.Mix.Len() > 0 && p.Workload == nil {
				errs = append(errs, fmt.Errorf("--check %q: there is no script %s", check.Text, t.Script))
			}
		}
	}
	return errors.Join(errs...)
}

// maxClients guards against a typo: each client is a connection.
const maxClients = 10_000
