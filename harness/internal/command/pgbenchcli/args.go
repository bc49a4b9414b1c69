package pgbenchcli

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
)

// A option is an option of pgbench 15 to 18. letter is "" if it has only a long form.
type option struct {
	letter, name string
	hasValue     bool
	// refusal says why it is not accepted, or what to use instead.
	refusal string
}

const (
	initRefusal = "make the tables with pgbench -i, or use the workload pgbench, which makes its own"
	logRefusal  = "use --artifacts or --json, before --pgbench"
	noRefusal   = "it has no counterpart"
)

var options = []option{
	{"b", "builtin", true, ""}, {"c", "client", true, ""}, {"C", "connect", false, ""}, {"D", "define", true, ""}, {"f", "file", true, ""},
	{"h", "host", true, ""}, {"j", "jobs", true, ""}, {"L", "latency-limit", true, ""}, {"M", "protocol", true, ""}, {"n", "no-vacuum", false, ""},
	{"N", "skip-some-updates", false, ""}, {"p", "port", true, ""}, {"P", "progress", true, ""}, {"r", "report-per-command", false, ""},
	{"R", "rate", true, ""}, {"s", "scale", true, ""}, {"S", "select-only", false, ""}, {"t", "transactions", true, ""}, {"T", "time", true, ""},
	{"U", "username", true, ""}, {"v", "vacuum-all", false, ""}, {"", "failures-detailed", false, ""}, {"", "max-tries", true, ""},
	{"", "progress-timestamp", false, ""}, {"", "random-seed", true, ""}, {"d", "dbname", true, ""},

	{"i", "initialize", false, initRefusal}, {"I", "init-steps", true, initRefusal}, {"F", "fillfactor", true, initRefusal},
	{"q", "quiet", false, initRefusal}, {"", "foreign-keys", false, initRefusal}, {"", "index-tablespace", true, initRefusal},
	{"", "partition-method", true, initRefusal}, {"", "partitions", true, initRefusal}, {"", "tablespace", true, initRefusal},
	{"", "unlogged-tables", false, initRefusal},
	{"l", "log", false, logRefusal}, {"", "aggregate-interval", true, logRefusal}, {"", "log-prefix", true, logRefusal}, {"", "sampling-rate", true, logRefusal},
	{"", "debug", false, noRefusal}, {"", "exit-on-abort", false, noRefusal}, {"", "show-script", true, noRefusal}, {"", "verbose-errors", false, noRefusal},
	{"V", "version", false, noRefusal}, {"?", "help", false, noRefusal},
}

// findLongOption returns the option with a name, or the only one that begins with it, as getopt does.
func findLongOption(name string) (found *option) {
	matches := 0
	for i := range options {
		if o := &options[i]; o.name == name {
			return o
		} else if strings.HasPrefix(o.name, name) {
			found, matches = o, matches+1
		}
	}
	if matches > 1 {
		return nil
	}
	return found
}

func findShortOption(letter string) *option {
	if i := slices.IndexFunc(options, func(o option) bool { return o.letter == letter }); i >= 0 {
		return &options[i]
	}
	return nil
}

// getopt reads the options into b, and returns the other arguments.
func (b *Command) getopt(args []string) (rest []string, err error) {
	b.values = map[string][]string{}
	for len(args) > 0 {
		arg := args[0]
		if args = args[1:]; arg == "--" {
			break
		}
		if len(arg) < 2 || arg[0] != '-' {
			rest = append(rest, arg)
			continue
		}
		given, value, hasValue := strings.Cut(arg, "=")
		o, isShort := findLongOption(strings.TrimPrefix(given, "--")), arg[1] != '-'
		if isShort {
			o, given, value, hasValue = findShortOption(arg[1:2]), arg[:2], arg[2:], len(arg) > 2
		}
		switch {
		case o == nil:
			return nil, fmt.Errorf("%s: pgbench has no such option; the flags of load go before --pgbench", given)
		case o.refusal != "":
			return nil, fmt.Errorf("%s is not supported: %s", given, o.refusal)
		case given == "-d" && !hasValue && (len(args) == 0 || strings.HasPrefix(args[0], "-")): // -d shop names the database in all versions
			return nil, errors.New("-d: expected the name of a database after it; the debug output of pgbench 16 and earlier is not supported")
		case o.hasValue && !hasValue && len(args) == 0:
			return nil, fmt.Errorf("%s: expected a value after it", given)
		case o.hasValue && !hasValue:
			value, args = args[0], args[1:]
		case !o.hasValue && hasValue && isShort: // as in -nS
			value, args = "", append([]string{"-" + value}, args...)
		case !o.hasValue && hasValue:
			return nil, fmt.Errorf("%s: expected no value", given)
		}
		switch b.values[o.name] = append(b.values[o.name], value); o.name {
		case "file", "builtin":
			b.Scripts = append(b.Scripts, source.Arg{Name: value, IsBuiltin: o.name == "builtin"})
		case "select-only":
			b.Scripts = append(b.Scripts, source.Arg{Name: "select-only", IsBuiltin: true})
		case "skip-some-updates":
			b.Scripts = append(b.Scripts, source.Arg{Name: "simple-update", IsBuiltin: true})
		}
	}
	return append(rest, args...), nil
}

// A Command is a command line of pgbench.
type Command struct {
	// Scripts are in the order of the command line, by which the report numbers them.
	Scripts []source.Arg

	values map[string][]string // by the long names of options
	errs   []error

	perClient    int64         // -t; 0 with -T
	latencyLimit time.Duration // -L
	progress     time.Duration // -P
	threads      int           // -j, which is only printed: each client is a goroutine
}

func (b *Command) has(name string) bool { return b.values[name] != nil }

// value returns the last value of an option.
func (b *Command) value(name, otherwise string) string {
	if all := b.values[name]; all != nil {
		return all[len(all)-1]
	}
	return otherwise
}

// number returns the value of an option, which must be above 0.
func (b *Command) number(name string, isWhole bool, otherwise float64) float64 {
	if !b.has(name) {
		return otherwise
	}
	v, err := strconv.ParseFloat(strings.TrimSpace(b.value(name, "")), 64)
	if err != nil || !(v > 0 && v <= math.MaxInt32) || isWhole && v != math.Trunc(v) {
		kind := map[bool]string{true: "a whole number", false: "a number"}[isWhole]
		b.errs = append(b.errs, fmt.Errorf("-%s %s: expected %s above 0", findLongOption(name).letter, b.value(name, ""), kind))
		return 1
	}
	return v
}

// endless is the length of a run that only its number of transactions ends, and the timeout of pgbench, which has none.
const endless = 100 * 365 * 24 * time.Hour

// Parse reads a command line of pgbench, and returns the arguments of load that mean the same, with pgbench's defaults.
func Parse(args []string, getenv func(string) string) (b *Command, native []string, err error) {
	b = &Command{}
	var rest []string
	if rest, err = b.getopt(args); err != nil {
		return nil, nil, err
	}
	if b.has("dbname") {
		rest = append(rest, b.value("dbname", ""))
	}
	if b.Scripts == nil {
		b.Scripts = []source.Arg{{Name: "tpcb-like", IsBuiltin: true}}
	}
	if len(rest) > 1 {
		return nil, nil, fmt.Errorf("%d arguments: expected only the name of a database", len(rest))
	}
	if b.has("time") && b.has("transactions") {
		return nil, nil, errors.New("-t and -T: expected one of them")
	}
	length, clients, rate := time.Duration(b.number("time", true, 0))*time.Second, b.number("client", true, 1), "max"
	if length == 0 {
		length, b.perClient = endless, int64(b.number("transactions", true, 10))
	}
	if b.has("rate") {
		rate = strconv.FormatFloat(b.number("rate", false, 0), 'f', -1, 64)
	}
	b.latencyLimit, b.progress = time.Duration(b.number("latency-limit", false, 0)*1e6), time.Duration(b.number("progress", true, 0))*time.Second
	b.threads = int(min(b.number("jobs", true, 1), clients))
	native = []string{
		"-c", fmt.Sprint(int(clients)), "--for", length.String(), "--rate", rate, "--warmup", "0s", "--timeout", endless.String(), "--lag", "1", "--advice=false",
		"-M", b.value("protocol", "simple"), "--max-tries", b.maxTries(), "--random-seed", b.seed(getenv), b.address(strings.Join(rest, ""), getenv),
	}
	return b, append(native, b.scriptFlags()...), errors.Join(b.errs...)
}

// scriptFlags returns the flags for the variables of the scripts. With a built-in script the scale is that of the tables.
func (b *Command) scriptFlags() (flags []string) {
	for _, v := range b.values["define"] {
		flags = append(flags, "-D", v)
	}
	if scale := b.number("scale", true, 1); !slices.ContainsFunc(b.Scripts, func(a source.Arg) bool { return a.IsBuiltin }) {
		flags = append(flags, "-s", fmt.Sprint(int(scale)))
	}
	if b.has("report-per-command") {
		flags = append(flags, "-r")
	}
	return flags
}

// maxTries translates 0, which means no limit.
func (b *Command) maxTries() string {
	tries := b.value("max-tries", "1")
	if tries != "0" {
		return tries
	}
	if !b.has("time") && !b.has("latency-limit") {
		b.errs = append(b.errs, errors.New("--max-tries 0: expected -T or -L too"))
	}
	return fmt.Sprint(math.MaxInt32)
}

func (b *Command) seed(getenv func(string) string) string {
	switch seed := b.value("random-seed", cmp.Or(getenv("PGBENCH_RANDOM_SEED"), "time")); seed {
	case "time":
		return fmt.Sprint(time.Now().UnixMicro())
	case "rand":
		return fmt.Sprint(rand.Uint64())
	default:
		return seed
	}
}

// address returns the address for -h, -p, -U and the database, which may be a connection string and then overrides them. pgconn adds
// libpq's variables.
func (b *Command) address(database string, getenv func(string) string) string {
	if database = cmp.Or(database, getenv("PGDATABASE"), getenv("PGUSER")); database == "" {
		if u, err := user.Current(); err == nil { // pgbench 15 ignores -U here
			database = u.Username
		}
	}
	given := [][2]string{{"host", b.value("host", "")}, {"port", b.value("port", "")}, {"user", b.value("username", "")}}
	if u, err := url.Parse(database); err == nil && strings.Contains(database, "://") {
		query := u.Query()
		for i, own := range []string{u.Hostname(), u.Port(), u.User.Username()} {
			if own == "" && given[i][1] != "" && !query.Has(given[i][0]) {
				query.Set(given[i][0], given[i][1])
			}
		}
		u.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
		return u.String()
	}
	if !strings.Contains(database, "=") {
		given, database = append(given, [2]string{"dbname", database}), ""
	}
	address := ""
	for _, pair := range given {
		if pair[1] != "" {
			address += fmt.Sprintf("%s='%s' ", pair[0], strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(pair[1]))
		}
	}
	return address + database
}
