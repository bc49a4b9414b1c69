package harness

import (
	"cmp"
	"flag"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// A params has the parameters of a run. It does not change after Main has read it.
type params struct {
	mode        Mode
	full        bool
	dir         string // "" selects the benchmark's temporary directory
	diskUnsafe  bool
	strict      bool
	list        bool
	seed        uint64
	watchdog    time.Duration // 0 disables it
	metrics     string        // address of live metrics; "" disables them
	profiles    []string      // of each benchmark
	numbers     map[string]int
	words       map[string]string
	targets     []*url.URL      // nil: benchmarks start the measured system
	timedLength time.Duration   // of a timed case, if given
	given       map[string]bool // the parameters that the user set
	flagErr     error           // error of a flag whose value package flag must not print, because it has a password
}

// currentParams is set by Main. Packages without it see the environment alone.
var currentParams atomic.Pointer[params]

// settings returns the parameters. If Main has not run it reads them from the environment, and panics if they
// are invalid, as it has no caller to return an error to.
func settings() *params {
	if p := currentParams.Load(); p != nil {
		return p
	}
	p, err := paramsFromEnvironment(os.LookupEnv)
	if err != nil {
		panic(err)
	}
	currentParams.CompareAndSwap(nil, p)
	return currentParams.Load()
}

// CurrentMode returns the mode of this run.
func CurrentMode() Mode { return settings().mode }

// Quick reports whether cases should be few and short: the quick mode without
// the full matrix.
func Quick() bool { return settings().mode == ModeQuick && !settings().full }

// Full reports whether a benchmark should run the whole product of its axes
// rather than a centre case and variations of one axis (PHANTOM_MATRIX=full).
func Full() bool { return settings().full }

// Points returns the points of an axis, or of a product of axes, that a benchmark should measure: the few most
// informative ones, or all with the full matrix.
func Points[T any](few, all []T) []T {
	if Full() {
		return all
	}
	return few
}

// Seed returns the seed of this run. Runs with equal seeds have equal workloads and faults, but not the same
// interleaving. Default: 1.
func Seed() uint64 {
	// go test caches results by the variables that a test reads, but does not track reads in Main. Without this read, it
	// would return a cached result for another seed.
	_ = os.Getenv("PHANTOM_SEED")
	return settings().seed
}

// Nodes returns the number of nodes of a standard case. Default: 20.
func Nodes() int { return settings().number("nodes") }

// Clients returns the number of clients of a standard case. Default: 20, and
// 256 in the stress mode.
func Clients() int { return settings().number("clients") }

// DataBytes returns the data size of a standard case. Default: 1 MB, and 64 MB in the stress mode.
func DataBytes() int { return settings().number("data") }

// Targets returns the addresses of the server or cluster that SQL benchmarks measure, if they support that, instead of
// one that they start (PHANTOM_TARGET). All are addresses of the same database. Default: none.
func Targets() []string {
	var list []string
	for _, u := range settings().targets {
		list = append(list, u.String())
	}
	return list
}

// targetsWithoutPasswords returns the target addresses without passwords, which can also be among the options
// of an address.
func (p *params) targetsWithoutPasswords() string {
	var list []string
	for _, u := range p.targets {
		bare := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}
		if u.User != nil {
			bare.User = url.User(u.User.Username())
		}
		list = append(list, bare.String())
	}
	return orNone(strings.Join(list, ","))
}

// Axis returns the values a benchmark should take along an axis: those given,
// or the single one the user pinned (PHANTOM_CLIENTS=8 pins clients). The keys
// that can be pinned are nodes, groups, clients, size and data for numbers,
// disk and net for words. Any other key names an axis of the benchmark's own.
func Axis[T int | string](key string, values ...T) []T {
	p := settings()
	if !p.given[key] {
		return values
	}
	switch pinned := any(new(T)).(type) {
	case *int:
		if numberParameters[key].axis {
			*pinned = p.numbers[key]
			return []T{any(*pinned).(T)}
		}
	case *string:
		if _, ok := wordParameters[key]; ok {
			*pinned = p.words[key]
			return []T{any(*pinned).(T)}
		}
	}
	return values
}

// number returns the value of a numeric parameter: as given, or else the default of the mode. It panics for a parameter that
// has neither.
func (p *params) number(key string) int {
	if p.given[key] {
		return p.numbers[key]
	}
	m := p.preset()
	switch key {
	case "nodes":
		return m.nodes
	case "clients":
		return m.clients
	case "data":
		return m.dataBytes
	case "transactions":
		return m.transactions
	case "queries":
		return m.queries
	}
	panic(fmt.Sprintf("harness: parameter %q has no default", key))
}

// transactions and queries return the parameters of these names: as given, or else the defaults of the mode.
func (p *params) transactions() int { return p.number("transactions") }
func (p *params) queries() int      { return p.number("queries") }

// duration returns the given length of timed cases, or else the mode's length of a case that draws a series.
func (p *params) duration() time.Duration {
	if p.given["duration"] {
		return p.timedLength
	}
	return p.preset().duration
}

// paramsFromEnvironment reads the parameters from the environment. An error has the name of the variable, its value
// unless it is secret, and what is valid. An empty variable counts as unset, because shells and workflows pass
// unset values in this way.
func paramsFromEnvironment(lookup func(string) (string, bool)) (*params, error) {
	p := defaultParams()
	for _, k := range parameters() {
		text, ok := lookup(k.variable())
		if !ok || text == "" {
			continue
		}
		err := k.apply(p, text)
		if err != nil && k.isSecret() {
			return nil, fmt.Errorf("harness: %s: %w", k.variable(), err)
		}
		if err != nil {
			return nil, fmt.Errorf("harness: %s=%q: %w", k.variable(), text, err)
		}
	}
	return p, nil
}

// defaultParams returns the default parameters.
func defaultParams() *params {
	return &params{
		mode: ModeQuick, seed: 1, watchdog: 2 * time.Minute,
		numbers: map[string]int{}, words: map[string]string{}, given: map[string]bool{},
	}
}

// registerFlags declares the flags on fs. Parsing them changes p; the error of a secret flag is in p.flagErr.
func registerFlags(fs *flag.FlagSet, p *params) {
	for _, k := range parameters() {
		name, usage := "phantom."+k.name, k.usage+" ("+k.variable()+")"
		set := func(text string) error {
			err := k.apply(p, text)
			if err != nil && k.isSecret() {
				p.flagErr = fmt.Errorf("harness: -%s: %w", name, err)
				return nil
			}
			return err
		}
		if k.bool {
			fs.BoolFunc(name, usage, set)
		} else {
			fs.Func(name, usage, set)
		}
	}
}

// A Setting is one parameter as it applies to a run.
type Setting struct {
	// Name is the parameter's, without the prefix of its flag or variable.
	Name string
	// Value is the value that the user or the mode has set; "any" for an axis whose values each benchmark chooses.
	Value string
	// Given reports whether the user set it.
	Given bool
}

// Settings returns every parameter of this run with its value, in the order of the help text.
// Programs that store results record them.
func Settings() []Setting { return settings().settingList() }

// settingList returns every parameter with its value, in the order of the help text.
func (p *params) settingList() []Setting {
	values := map[string]string{
		"mode": string(p.mode), "matrix": "quick", "seed": strconv.FormatUint(p.seed, 10),
		"duration": p.duration().String(), "watchdog": p.watchdog.String(), "dir": p.dataDir(),
		"disk-unsafe": strconv.FormatBool(p.diskUnsafe), "strict": strconv.FormatBool(p.strict),
		"list": strconv.FormatBool(p.list), "metrics": orNone(p.metrics), "profile": orNone(strings.Join(p.profiles, ",")),
		"target": p.targetsWithoutPasswords(),
	}
	if p.full {
		values["matrix"] = "full"
	}
	for _, key := range []string{"nodes", "clients", "transactions", "queries", "data"} {
		values[key] = strconv.Itoa(p.number(key))
	}
	var table []Setting
	for _, k := range parameters() {
		v, ok := values[k.name]
		switch {
		case ok:
		case !p.given[k.name]:
			v = "any"
		case p.words[k.name] != "":
			v = p.words[k.name]
		default:
			v = strconv.Itoa(p.numbers[k.name])
		}
		table = append(table, Setting{Name: k.name, Value: v, Given: p.given[k.name]})
	}
	return table
}

// orNone returns "none" for an empty setting.
func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}

// String returns all parameters as name=value, for the remark before the results. An exclamation mark follows the name of
// those that the user gave.
func (p *params) String() string {
	var s strings.Builder
	for i, t := range p.settingList() {
		if i > 0 {
			s.WriteByte(' ')
		}
		s.WriteString(t.Name)
		if t.Given {
			s.WriteByte('!')
		}
		s.WriteString("=" + t.Value)
	}
	return s.String()
}

// unknownVariables returns the PHANTOM_ variables of an environment that are no parameters. A misspelled
// variable would otherwise have no effect, without a message.
func unknownVariables(environ []string) []string {
	known := map[string]bool{}
	for _, k := range parameters() {
		known[k.variable()] = true
	}
	var unknown []string
	for _, kv := range environ {
		name, _, _ := strings.Cut(kv, "=")
		if strings.HasPrefix(name, "PHANTOM_") && !known[name] {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// dataDir returns the parent directory for durable data: the one given by the user, or that of temporary
// directories.
func (p *params) dataDir() string { return cmp.Or(p.dir, os.Getenv("GOTMPDIR"), os.TempDir()) }
