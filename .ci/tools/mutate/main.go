//go:build unix

// Command mutate finds untested code by mutation testing. It applies one small mutation at a
// time, runs the tests of the package, and lists the mutants that survive:
//
//	mutate [-seed N] [-count N] [-for DURATION] PACKAGE... | FILE:LINE...
//
// The seed selects among all mutants of the packages: a negated comparison, a shifted boundary, a removed
// guard, ! or +1, && for ||. With FILE:LINE it tries all mutants of that line, which shows whether
// a new test covers it. Some mutants are equivalent to the original, so no test can kill them.
//
// The sources are not modified: the compiler gets the mutant through -overlay. The summary, in Markdown,
// goes to standard output and progress to standard error. The status is 0 even if mutants survive. It is 1
// if there is no result, for example because a test fails without a mutation.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	seed := flag.Uint64("seed", 1, "selects the mutants")
	count := flag.Int("count", 100, "number of mutants to try")
	limit := flag.Duration("for", 3*time.Hour, "time after which no further mutant starts")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "mutate: expected packages such as ./txn/..., or places such as txn/mvcc/read.go:20")
		os.Exit(2)
	}
	if err := run(os.Stdout, flag.Args(), *seed, *count, time.Now().Add(*limit)); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

// A pkg is a package with tests.
type pkg struct {
	Dir, ImportPath string
	Module          struct{ Dir string }
	GoFiles         []string
	TestGoFiles     []string
	XTestGoFiles    []string

	limit time.Duration // timeout of the tests of a mutant

	facade *pkg // its tests must pass too; nil for most packages
}

// testedByFacade matches the packages whose tests with a cluster are two directories above them.
var testedByFacade = regexp.MustCompile(`^(.*/txn)/internal/(?:server|clock|protocol)$`)

// run tries up to count mutants of args in the order that seed selects, and writes the summary to out. It starts no
// mutant after until. Mutants that do not compile do not count.
func run(out io.Writer, args []string, seed uint64, count int, until time.Time) error {
	work, err := os.MkdirTemp("", "m") // short, for tests that put sockets there
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	all, err := find(args)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return fmt.Errorf("%s: found nothing to change in packages that have tests", strings.Join(args, " "))
	}
	random := rand.New(rand.NewPCG(seed, 0))
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })

	var survivors []*mutant
	tried := 0
	for i := range all {
		if tried == count || time.Now().After(until) {
			break
		}
		m := &all[i]
		if m.pkg.limit == 0 {
			if err := m.pkg.measure(work); err != nil {
				return err
			}
		}
		result, err := m.try(work)
		if err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "%s: %s\n", m, result)
		if result == invalid {
			continue
		}
		tried++
		if result == survived {
			survivors = append(survivors, m)
		}
	}
	if tried == 0 {
		return errors.New("nothing was tried: no mutant compiles, or the time is too short")
	}
	report(out, seed, len(all), tried, survivors)
	return nil
}

// report writes the summary.
func report(out io.Writer, seed uint64, all, tried int, survivors []*mutant) {
	fmt.Fprintf(out, "## Surviving mutants\n\nSeed %d selected %d of %d mutants. The tests of their packages killed %d, and %d survived.\n",
		seed, tried, all, tried-len(survivors), len(survivors))
	if len(survivors) == 0 {
		return
	}
	slices.SortFunc(survivors, func(a, b *mutant) int { return cmp.Or(strings.Compare(a.file, b.file), a.line-b.line) })
	fmt.Fprint(out, "\n| Location | Mutation | Line |\n|---|---|---|\n")
	cell := strings.NewReplacer("|", `\|`)
	for _, m := range survivors {
		fmt.Fprintf(out, "| %s:%d | %s | ``%s`` |\n", m.file, m.line, cell.Replace(m.what), cell.Replace(m.source))
	}
}

// place is how an argument names a line.
var place = regexp.MustCompile(`^(.+\.go):(\d+)$`)

// find lists the mutants of packages or lines, in the same order each time. It skips packages without tests, and
// generated files.
func find(args []string) (all []mutant, err error) {
	lines := map[string]bool{}
	var patterns []string
	for _, a := range args {
		if p := place.FindStringSubmatch(a); p != nil {
			line, err := strconv.Atoi(p[2])
			if err != nil {
				return nil, err
			}
			lines[fmt.Sprintf("%s:%d", filepath.ToSlash(filepath.Clean(p[1])), line)] = true
			a = "./" + filepath.Dir(p[1])
		}
		patterns = append(patterns, a)
	}
	list := exec.Command("go", append([]string{"list", "-json=Dir,ImportPath,Module,GoFiles,TestGoFiles,XTestGoFiles"}, patterns...)...)
	list.Stderr = os.Stderr
	text, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	for d := json.NewDecoder(strings.NewReader(string(text))); ; {
		p := &pkg{}
		if err := d.Decode(p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		if len(p.TestGoFiles)+len(p.XTestGoFiles) == 0 {
			continue
		}
		if m := testedByFacade.FindStringSubmatch(p.ImportPath); m != nil {
			p.facade = &pkg{Dir: filepath.Dir(filepath.Dir(p.Dir)), ImportPath: m[1]}
		}
		for _, f := range p.GoFiles {
			path := filepath.Join(p.Dir, f)
			name, err := filepath.Rel(p.Module.Dir, path)
			if err != nil {
				return nil, err
			}
			found, err := mutants(path, filepath.ToSlash(name))
			if err != nil {
				return nil, err
			}
			for _, m := range found {
				if len(lines) == 0 || lines[fmt.Sprintf("%s:%d", m.file, m.line)] {
					m.pkg = p
					all = append(all, m)
				}
			}
		}
	}
}

// measure runs the tests without a mutation, and sets the timeout to three times their duration: a mutant
// may be slower without failing.
func (p *pkg) measure(work string) error {
	start := time.Now()
	result, text, err := p.test(work, "", 30*time.Minute)
	if err != nil {
		return err
	}
	if result != survived {
		return fmt.Errorf("the tests of %s fail without a mutation:\n%s", p.ImportPath, text)
	}
	p.limit = 3*time.Since(start) + 30*time.Second
	fmt.Fprintf(os.Stderr, "%s: tests take %v\n", p.ImportPath, time.Since(start).Round(time.Second))
	return nil
}

// The results for a mutant.
const (
	survived = "SURVIVED"
	killed   = "killed"
	invalid  = "does not compile"
)

// try runs the tests with the mutant, and returns survived, killed or invalid. work is a folder for temporary files.
func (m *mutant) try(work string) (string, error) {
	path := filepath.Join(m.pkg.Module.Dir, filepath.FromSlash(m.file))
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	changed, overlay := filepath.Join(work, "changed.go"), filepath.Join(work, "overlay.json")
	text, err := json.Marshal(map[string]map[string]string{"Replace": {path: changed}})
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.WriteFile(changed, m.apply(source), 0o600), os.WriteFile(overlay, text, 0o600)); err != nil {
		return "", err
	}
	result, _, err := m.pkg.test(work, overlay, m.pkg.limit)
	return result, err
}

// test compiles and runs the tests of a package. result is survived if they pass, killed if they fail or exceed limit, and
// invalid if they do not compile. text is their output, or the compiler's.
func (p *pkg) test(work, overlay string, limit time.Duration) (result string, text []byte, err error) {
	// Here the tests leave their files, also if they are killed.
	temp := filepath.Join(work, "t")
	if err := errors.Join(os.RemoveAll(temp), os.Mkdir(temp, 0o700)); err != nil {
		return "", nil, err
	}
	env := os.Environ()
	if overlay != "" {
		// In the environment, so that programs which the tests build are mutated too.
		env = append(env, "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+" -overlay="+overlay))
	}
	binary := filepath.Join(work, "package.test")
	build := exec.Command("go", "test", "-c", "-o", binary, p.ImportPath)
	build.Dir, build.Env = p.Dir, env
	if text, err := build.CombinedOutput(); err != nil {
		return invalid, text, nil
	}

	// The tests end by themselves at the limit; a little later they are killed, with all that they started.
	ctx, cancel := context.WithTimeout(context.Background(), limit+10*time.Second)
	defer cancel()
	// -run includes the tests of .ci/slow.
	test := exec.CommandContext(ctx, binary, "-test.run=.", "-test.failfast", "-test.timeout="+limit.String())
	test.Dir, test.Env = p.Dir, append(env, "TMPDIR="+temp)
	test.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	kill := func() error { return syscall.Kill(-test.Process.Pid, syscall.SIGKILL) }
	test.Cancel, test.WaitDelay = kill, time.Second
	text, err = test.CombinedOutput()
	if test.Process == nil {
		return "", nil, err
	}
	_ = kill() // processes that they left running
	if err != nil {
		return killed, text, nil
	}
	if p.facade != nil {
		return p.facade.test(work, overlay, limit)
	}
	return survived, text, nil
}
