package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

// simulationDir is relative to the root of the repository.
const simulationDir = "harness/internal/simulation"

// options are the flags.
type options struct {
	seed, seeds, faults, repeat, saved uint64
	fixes                              uint64
	limit, shrink                      time.Duration
	root, file, out, undo, write       string
	logs, all, seedGiven               bool
}

// A simulator runs what the options ask for.
type simulator struct {
	options
	names
	program program
}

var errFailed = errors.New("a run has failed")

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "the seed to replay, or the first one of a search")
	flag.StringVar(&o.file, "scenario", "", "use the scenario in this `file` instead of drawing one; seeds then only choose its schedule")
	flag.StringVar(&o.write, "write", "", "only write the scenario of the seed to this `file`")
	flag.BoolVar(&o.logs, "logs", false, "add the logs of the nodes to the timeline of a replay")
	flag.Uint64Var(&o.seeds, "seeds", 0, "`number` of seeds to search")
	flag.Uint64Var(&o.faults, "faults", 0, "search until this `number` of faults have taken effect")
	flag.DurationVar(&o.limit, "for", 0, "`duration` of the search")
	flag.BoolVar(&o.all, "all", false, "list all seeds that fail, instead of stopping at the first one and shrinking it")
	flag.Uint64Var(&o.repeat, "repeat", 5, "run this `number` of seeds of a search twice, and compare their traces")
	flag.Uint64Var(&o.saved, "saved", 0, "run each scenario of "+savedDir+" with this `number` of seeds, before a search or alone")
	flag.DurationVar(&o.shrink, "shrink", 5*time.Minute, "the time for shrinking a failure")
	flag.StringVar(&o.undo, "undo", "", "undo the past fixes with these `names`, separated by commas; \"each\" expects a search to fail for each of them")
	flag.Uint64Var(&o.fixes, "fixes", 0, "with --undo each, only the first `number` of fixes")
	flag.StringVar(&o.out, "out", filepath.Join("_artifacts", "simulate"), "the `directory` for the program, and for failures")
	flag.StringVar(&o.root, "root", ".", "the `directory` of the repository")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, ".ci/simulate runs a whole cluster under faults in a deterministic simulator: see docs/internals/simulation.md. Flags:")
		flag.PrintDefaults()
	}
	flag.Parse()
	given := map[string]bool{}
	flag.Visit(func(f *flag.Flag) { given[f.Name] = true })
	o.seedGiven = given["seed"]
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.check(given, flag.Args())
	if err == nil {
		err = o.enterRoot(given["out"])
	}
	if err == nil {
		err = (&simulator{options: o}).run(ctx)
	}
	if stop(); errors.Is(err, context.Canceled) {
		err = errors.New("interrupted")
	}
	switch {
	case errors.Is(err, errFailed):
		os.Exit(1)
	case err != nil:
		fmt.Fprintln(os.Stderr, "simulate:", err)
		os.Exit(2)
	}
}

func (o *options) searches() bool { return o.seeds > 0 || o.limit > 0 || o.faults > 0 }

// check refuses flags that would be ignored, so that a mistake does not pass for a search without failures.
func (o *options) check(given map[string]bool, args []string) error {
	switch {
	case len(args) > 0:
		return fmt.Errorf("expected only flags, not %q: see --help", args[0])
	case given["seeds"] && o.seeds == 0, given["faults"] && o.faults == 0, given["for"] && o.limit <= 0:
		return errors.New("expected --seeds, --faults and --for above 0")
	case o.all && !o.searches():
		return errors.New("--all needs a search: add --seeds, --faults or --for")
	case o.logs && o.searches():
		return errors.New("--logs needs a replay, not a search")
	}
	return nil
}

// enterRoot changes to the repository. The paths that the user has given stay relative to where the command was called.
func (o *options) enterRoot(outGiven bool) (err error) {
	for path, given := range map[*string]bool{&o.file: o.file != "", &o.write: o.write != "", &o.out: outGiven} {
		if given && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return errors.Join(err, os.Chdir(o.root))
}

func (s *simulator) run(ctx context.Context) (err error) {
	if s.names, err = findNames("."); err != nil {
		return err
	}
	draw := func(seed uint64) scenario.Scenario { return scenario.Draw(seed, s.points) }
	if s.file != "" {
		saved, err := s.read(s.file)
		if err != nil {
			return err
		}
		if !s.seedGiven {
			s.seed = saved.Seed
		}
		draw = func(seed uint64) scenario.Scenario { return withSeed(saved, seed) }
	}
	if s.write != "" {
		return draw(s.seed).Write(s.write)
	}
	if err := checkUndo(s.undo); err != nil {
		return err
	}
	if s.program, err = build(ctx, s.out, s.undo); err != nil {
		return err
	}
	if s.undo == undoEach {
		return s.findUndoneFixes(ctx, draw)
	}
	if s.saved > 0 {
		if err := s.runSaved(ctx); err != nil || !s.searches() {
			return err
		}
	}
	if s.searches() {
		return s.searchAndReport(ctx, draw)
	}
	r, err := s.program.run(ctx, draw(s.seed), s.logs)
	if fmt.Print(r.output); err == nil && r.failure != "" {
		return errFailed
	}
	return err
}

// read reads a scenario, and checks that the code has the names in it.
func (s *simulator) read(path string) (scenario.Scenario, error) {
	saved, err := scenario.Read(path)
	for _, point := range saved.Points {
		if err == nil && !slices.Contains(s.points, point) {
			err = fmt.Errorf("scenario %s: point %q, expected one of %q", path, point, s.points)
		}
	}
	if err == nil && saved.Reaches != "" && !slices.Contains(s.toReach(), saved.Reaches) {
		err = fmt.Errorf("scenario %s: it reaches %q, expected one of %q", path, saved.Reaches, s.toReach())
	}
	return saved, err
}

func withSeed(s scenario.Scenario, seed uint64) scenario.Scenario {
	s.Seed = seed
	return s
}
