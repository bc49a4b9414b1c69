package results

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// module is the path of this module. A package path without a domain is relative to it.
const module = "github.com/phantomdb/phantomdb"

// A Command is a call of the go command.
type Command struct {
	Env  []string // NAME=value, in addition to the current environment
	Args []string
}

// unrelatedParams are parameters that do not change what is measured, or that a command sets in another
// way.
var unrelatedParams = []string{"mode", "seed", "dir", "metrics", "profile", "strict", "list", "watchdog"}

// nameKeys are the keys of benchmark names that a parameter of the harness can set.
var nameKeys = []string{"nodes", "groups", "clients", "size", "data", "disk", "net"}

// RerunCommand returns the command that measures a row again, with as many samples and the same parameters.
// seed is "" if it is unknown.
//
// changes measure something else. The key "cpu" sets the number of processors, a key in capitals an
// environment variable, and any other key that part of the benchmark's name. If the harness has a
// parameter for the key, the command sets it; otherwise the benchmark must have such a case.
func (r *Row) RerunCommand(seed string, changes ...Key) Command {
	var c Command
	set := func(name, value string) { c.Env = append(c.Env, name+"="+value) }
	if r.Mode != "" && r.Mode != "quick" {
		set("PHANTOM_MODE", r.Mode)
	}
	if seed != "" {
		set("PHANTOM_SEED", seed)
	}
	given := func(k Key) { set("PHANTOM_"+strings.ReplaceAll(strings.ToUpper(k.Name), "-", "_"), k.Value) }
	for _, k := range r.Samples[0].Given {
		if k.Name == "seed" && seed == "" {
			set("PHANTOM_SEED", k.Value)
		}
		if k.Name == "target" {
			k.Value = "ADDRESSES" // results do not record them, as they can contain passwords
		}
		changed := slices.ContainsFunc(changes, func(x Key) bool { return x.Name == k.Name })
		if !slices.Contains(unrelatedParams, k.Name) && plainName.MatchString(k.Name) && !changed {
			given(k)
		}
	}
	procs, name := fmt.Sprint(r.Procs), r.Name
	for _, k := range changes {
		switch {
		case k.Name == "cpu":
			procs = k.Value
		case k.Name == strings.ToUpper(k.Name):
			set(k.Name, k.Value)
		default:
			name = setKey(name, k)
			if slices.Contains(nameKeys, k.Name) {
				given(k)
			}
		}
	}
	c.Args = []string{"test", "-run=^$", "-bench=" + benchPattern(name)}
	if n := len(r.Samples); n > 1 {
		c.Args = append(c.Args, fmt.Sprintf("-count=%d", n))
	}
	c.Args = append(c.Args, "-cpu="+procs, packageArgument(r.Package))
	return c
}

// Gate returns the command that compares a benchmark between two revisions, and looks for the cause of
// a difference.
func Gate(base, head, pkg, name, mode string) Command {
	c := Command{Args: program.Args("gate", base, head, "--packages="+packageArgument(pkg), "--bench="+benchPattern(name))}
	if mode != "" && mode != "quick" {
		c.Env = []string{"PHANTOM_MODE=" + mode}
	}
	return c
}

// A Case is a benchmark of a package.
type Case struct{ Package, Name string }

// GateOf returns the command that compares benchmarks between the work tree and its base revision.
func GateOf(cases []Case) Command {
	var packages, patterns []string
	for _, c := range cases {
		packages, patterns = append(packages, packageArgument(c.Package)), append(patterns, benchPattern(c.Name))
	}
	slices.Sort(packages)
	slices.Sort(patterns)
	return Command{Args: program.Args("gate",
		"--packages="+strings.Join(slices.Compact(packages), ","), "--bench="+strings.Join(slices.Compact(patterns), "|"))}
}

// setKey returns a benchmark's name with the value of one key=value part replaced.
func setKey(name string, to Key) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		if strings.HasPrefix(part, to.Name+"=") {
			parts[i] = to.Name + "=" + to.Value
		}
	}
	return strings.Join(parts, "/")
}

// String returns the command for a shell. It quotes all names, since they can come from untrusted files
// and users paste the command.
func (c Command) String() string {
	var words []string
	for _, v := range c.Env {
		name, value, _ := strings.Cut(v, "=")
		words = append(words, name+"="+textfmt.ShellWords(value))
	}
	start, args := program.Shell(c.Args)
	words = append(words, start)
	for _, a := range args {
		if name, value, ok := strings.Cut(a, "="); ok && strings.HasPrefix(a, "-") {
			words = append(words, name+"="+textfmt.ShellWords(value))
		} else {
			words = append(words, textfmt.ShellWords(a))
		}
	}
	return strings.Join(words, " ")
}

// benchPattern returns the -bench pattern that only matches the benchmark with a name. It leaves out
// kind=..., which is a kind of operation within a run.
func benchPattern(name string) string {
	parts := strings.Split(name, "/")
	if last := len(parts) - 1; last > 0 && strings.HasPrefix(parts[last], "kind=") {
		parts = parts[:last]
	}
	for i, part := range parts {
		if i == 0 {
			part = "Benchmark" + part
		}
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

// packageArgument returns the argument of go test for a package, relative to the module's root.
func packageArgument(pkg string) string {
	switch rest, ok := strings.CutPrefix(pkg, module+"/"); {
	case ok:
		return "./" + rest
	case pkg == module:
		return "."
	case pkg == "":
		return "./..."
	case strings.HasPrefix(pkg, "-"):
		return "./" + pkg // so that an untrusted path cannot be a flag
	}
	return pkg
}

// plainName matches the names of parameters. Untrusted text may have others.
var plainName = regexp.MustCompile(`^[a-z][a-z-]*$`)
