package validate

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/bytesize"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

// A modePlan says how a mode spends its time.
type modePlan struct {
	samples  int           // of each timed or counted case
	duration time.Duration // of all samples of a timed case, unless it is given
	brief    time.Duration // of a brief case, and of a run under profiles
	soak     time.Duration // of the search for leaks and drift
}

// Six samples give a confidence interval, and four a significant difference to an earlier run.
var modePlans = map[benchmode.Mode]modePlan{
	benchmode.Quick:       {samples: 4, duration: time.Second},
	benchmode.Standard:    {samples: 6, duration: time.Minute, brief: time.Second},
	benchmode.Stress:      {samples: 1, duration: time.Minute, brief: 10 * time.Second},
	benchmode.LongRunning: {samples: 1, duration: shortDuration, soak: time.Hour, brief: time.Second},
}

// defaultOut is the directory for the files of a validation.
var defaultOut = filepath.Join("_artifacts", "validate")

// options are the flags and arguments of a validation. A number is 0 if the mode decides it.
type options struct {
	json                                             cli.Format
	mode                                             benchmode.Mode
	nodes, clients, transactions, queries, dataBytes int
	duration                                         time.Duration
	out, against, revision                           string
	addresses                                        []string
	only                                             []string     // the benchmarks that --only selects
	layout                                           agent.Layout // without Nodes
	given                                            []string     // the command line
	generators                                       agent.Specs
}

// A parameter is a flag whose default is a variable of the harness.
type parameter struct {
	flag, variable, usage string
	set                   func(text string) error
}

// parameters returns the flags that set o.
func (o *options) parameters() []parameter {
	return []parameter{
		{"mode", "PHANTOM_MODE", "`mode`: quick, standard, stress or long-running; default: standard", o.setMode},
		{"nodes", "PHANTOM_NODES", "`number` of nodes, 3 to 50; default: 20, and with --hosts one on each, or three on a single one; the scaling takes at least 6", count(&o.nodes, 3, LargestCluster)},
		{"clients", "PHANTOM_CLIENTS", "`number` of concurrent clients; default: 20, and 256 under stress", count(&o.clients, 1, 100_000)},
		{"transactions", "PHANTOM_TRANSACTIONS", "`number` of transactions in a sample; default: 5000, and 50000 under stress", count(&o.transactions, 1, 1e9)},
		{"queries", "PHANTOM_QUERIES", "`number` of queries in a sample; default: 5000, and 50000 under stress", count(&o.queries, 1, 1e9)},
		{"duration", "PHANTOM_DURATION", "`time` for which each timed case is measured, over all its samples; default: 60s, 1s if quick; if long-running that of the whole SQL load, default: 1h", o.setDuration},
		{"data-size", "PHANTOM_DATA", "`size` of the tables of queries and of the SQL load; default: 1MB, and 64MB under stress", o.setDataSize},
	}
}

// parseOptions reads the variables and then the command line. It prints the error that it returns.
func parseOptions(c *cli.Console, self *cli.Command, args []string) (*options, error) {
	o := &options{mode: benchmode.Standard}
	fs := flag.NewFlagSet("validate", flag.ContinueOnError)
	for _, p := range o.parameters() {
		fs.Func(p.flag, p.usage+" ("+p.variable+")", p.set)
	}
	fs.StringVar(&o.out, "out", defaultOut, "`directory` for results.txt, report.html and validation.json")
	fs.StringVar(&o.against, "against", "", "results.txt of an earlier run, or its directory: adds the change since that `file`")
	fs.StringVar(&o.revision, "revision", "", "`commit` of this clone to measure, in a temporary checkout; default: the working tree, and with --only or --hosts this binary")
	fs.Func("only", "measure only these `rows`, separated by commas, on processes: "+rowGroupsUsage, o.addOnly)
	o.layout.DefineFlags(fs)
	fs.Var(&o.generators, "generators", "`machines` that divide the SQL clients of the processes, named as for --hosts; default: this process")
	o.json.DefineJSON(fs)
	var err error
	if o.addresses, err = self.Parse(c, fs, args); err != nil {
		return nil, err
	}
	o.given = slices.Clone(args)
	for i, word := range args {
		if slices.Contains(o.addresses, word) {
			o.given[i] = "ADDRESS"
		}
	}
	o.given = publish.Arguments(fs, o.given)
	if len(o.addresses) == 0 && !o.isHosted() && len(o.only) == 0 && o.revision == "" {
		o.addresses = strings.Fields(c.Getenv("PHANTOM_TARGET"))
	}
	given := map[string]bool{}
	fs.Visit(func(f *flag.Flag) { given[f.Name] = true })
	var errs []error
	for _, p := range o.parameters() {
		if text := c.Getenv(p.variable); text != "" && !given[p.flag] {
			if err := p.set(text); err != nil {
				errs = append(errs, fmt.Errorf("%s=%q: %w", p.variable, text, err))
			}
		}
	}
	if o.isDeployed() && given["nodes"] {
		errs = append(errs, errors.New("--nodes is for clusters that validate starts: expected none with addresses"))
	}
	if o.revision != "" && (o.isDeployed() || o.layout.Hosts.HasRemote()) {
		errs = append(errs, errors.New("--revision is for this machine: expected no addresses, and no other --hosts"))
	}
	errs = append(errs, o.applyOnly(), o.checkHosts())
	for _, word := range o.addresses {
		if slices.Contains(benchmode.All(), benchmode.Mode(word)) {
			errs = append(errs, fmt.Errorf("%s: expected --mode %[1]s; an argument is the address of a node", word))
		}
	}
	if o.out == "" {
		errs = append(errs, errors.New(`--out "": expected a directory`))
	}
	if err := errors.Join(errs...); err != nil {
		cli.Complain(c, "validate", err)
		return nil, err
	}
	return o, nil
}

// commandLine returns the arguments for a report.
func (o *options) commandLine() string { return textfmt.ShellWords(o.given...) }

// isIndicative reports whether the baselines were set for another load than that of the mode. A running cluster is noisy at first.
func (o *options) isIndicative() bool {
	if o.mode == benchmode.Quick {
		return o.isDeployed()
	}
	return o.mode != benchmode.Standard && (len(o.only) == 0 || o.selectsEndToEnd())
}

// isDeployed reports whether a running cluster is validated.
func (o *options) isDeployed() bool { return len(o.addresses) > 0 }

// isHosted reports whether all rows are measured on processes.
func (o *options) isHosted() bool { return len(o.layout.Hosts) > 0 }

// checkHosts returns the errors of the flags for processes.
func (o *options) checkHosts() error {
	l := o.layout
	switch l.Nodes = o.nodes; {
	case o.isDeployed() && (o.isHosted() || l.Latency != 0 || len(o.generators) > 0):
		return errors.New("--hosts, --latency and --generators are for clusters that validate starts: expected none with addresses")
	case !o.isHosted() && o.generators.HasRemote():
		return errors.New("remote --generators need --hosts")
	case o.clients > 0 && o.clients < len(o.generators):
		return fmt.Errorf("--clients is %d, expected at least one for each of the %d generators", o.clients, len(o.generators))
	case !o.isHosted():
		l.Nodes = endToEndNodes
	case l.Size() < 3:
		return errors.New("two hosts: expected three or more, or --nodes")
	}
	return l.Validate()
}

// runsSuites reports whether test binaries measure the layers.
func (o *options) runsSuites() bool { return !o.isHosted() && !o.isDeployed() }

// needsSource reports whether anything is built.
func (o *options) needsSource() bool { return o.runsSuites() || o.revision != "" }

// suites returns the suites of test binaries to run. Those of the quick mode have only the cases with a baseline.
func (o *options) suites() (all []suite) {
	if !o.runsSuites() {
		return nil
	}
	for _, s := range localSuites {
		s.cases = slices.DeleteFunc(slices.Clone(s.cases), func(b benchmark) bool { return o.mode == benchmode.Quick && !hasBaseline(b) })
		if len(s.cases) > 0 {
			all = append(all, s)
		}
	}
	return all
}

// plan returns the plan of the mode, with the given duration.
func (o *options) plan() modePlan {
	p := modePlans[o.mode]
	if p.soak > 0 {
		p.soak = cmp.Or(o.duration, p.soak)
		p.duration = min(p.duration, p.soak/10)
		return p
	}
	p.duration = cmp.Or(o.duration, p.duration)
	return p
}

// environment returns the variables that pass the options to a test binary. An empty one counts as unset.
func (o *options) environment() []string {
	env := []string{"PHANTOM_MODE=" + string(o.mode), "PHANTOM_LIST=", "PHANTOM_DURATION="}
	for name, n := range map[string]int{"NODES": o.nodes, "CLIENTS": o.clients, "TRANSACTIONS": o.transactions, "QUERIES": o.queries, "DATA": o.dataBytes} {
		if n > 0 {
			env = append(env, fmt.Sprintf("PHANTOM_%s=%d", name, n))
		}
	}
	slices.Sort(env)
	return env
}

func (o *options) setMode(text string) error {
	o.mode = benchmode.Mode(strings.ReplaceAll(strings.ToLower(text), "_", "-"))
	if !slices.Contains(benchmode.All(), o.mode) {
		return errors.New("expected quick, standard, stress or long-running")
	}
	return nil
}

func (o *options) setDuration(text string) (err error) {
	const least, most = 10 * time.Millisecond, 7 * 24 * time.Hour
	if o.duration, err = time.ParseDuration(text); err != nil || o.duration < least || o.duration > most {
		return errors.New("expected a time with its unit from 10ms to 168h, such as 60s")
	}
	return nil
}

func (o *options) setDataSize(text string) (err error) {
	if o.dataBytes, err = bytesize.Parse(text); err != nil || o.dataBytes < 1 || int64(o.dataBytes) > 1<<40 {
		return errors.New("expected a whole number with a unit, such as 1MB, 500kB or 64MiB")
	}
	return nil
}

// count returns the parser of a number within bounds.
func count(to *int, least, most int) func(string) error {
	return func(text string) (err error) {
		if *to, err = strconv.Atoi(text); err != nil || *to < least || *to > most {
			return fmt.Errorf("expected a whole number from %d to %d, without separators", least, most)
		}
		return nil
	}
}
