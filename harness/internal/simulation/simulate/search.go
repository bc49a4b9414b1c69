package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

const (
	progressInterval = 10 * time.Second
	// unrepeatable is the failure of a seed whose runs differ.
	unrepeatable = "determinism"
	// longSearch is the number of seeds from which on a search must reach each rare state.
	longSearch = 2000
)

// A finding is the result of a seed.
type finding struct {
	result
	seed     uint64
	scenario scenario.Scenario
}

// A tally sums up a search.
type tally struct {
	began                             time.Time
	seeds, faults, rarePaths, commits uint64
	reached                           map[string]int // seeds, by name
	failed                            []finding
}

func (t *tally) add(f finding) {
	t.seeds, t.faults, t.rarePaths, t.commits = t.seeds+1, t.faults+f.faults, t.rarePaths+f.rarePaths, t.commits+f.commits
	for _, name := range f.reached {
		t.reached[name]++
	}
	if f.failure != "" {
		t.failed = append(t.failed, f)
	}
}

func (t *tally) String() string {
	return fmt.Sprintf("%v: %d seeds, %d faults, %d rare paths, %d commits", time.Since(t.began).Round(time.Second), t.seeds, t.faults, t.rarePaths, t.commits)
}

// search runs seeds on all processors, up to the limits of the options. The failures of its tally are sorted by seed.
func (p program) search(ctx context.Context, o options, draw func(seed uint64) scenario.Scenario) (t *tally, err error) {
	t = &tally{began: time.Now(), reached: map[string]int{}}
	var next atomic.Uint64
	var mu sync.Mutex // for t, err and printed
	printed := t.began
	goesOn := func(f finding, runErr error) bool {
		mu.Lock()
		defer mu.Unlock()
		if err = cmp.Or(err, runErr); err != nil {
			return false
		}
		if t.add(f); f.failure != "" && o.all {
			fmt.Printf("seed %d: %.300s\n", f.seed, f.reason)
		}
		if time.Since(printed) > progressInterval {
			fmt.Println(t)
			printed = time.Now()
		}
		return (o.all || len(t.failed) == 0) && (o.faults == 0 || t.faults < o.faults) && (o.limit == 0 || time.Since(t.began) < o.limit)
	}
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := next.Add(1) - 1; (o.seeds == 0 || i < o.seeds) && goesOn(p.try(ctx, o.seed+i, draw(o.seed+i), i < o.repeat)); {
				i = next.Add(1) - 1
			}
		})
	}
	workers.Wait()
	slices.SortFunc(t.failed, func(a, b finding) int { return cmp.Compare(a.seed, b.seed) })
	return t, err
}

// try runs a seed. With twice it does so again with another pace of garbage collection, and compares the traces.
func (p program) try(ctx context.Context, seed uint64, s scenario.Scenario, twice bool) (finding, error) {
	r, err := p.run(ctx, s, false)
	if twice && err == nil && r.failure == "" {
		var again result
		if again, err = p.run(ctx, s, false, "GOGC=50"); again.trace != r.trace {
			r.failure, r.reason = unrepeatable, fmt.Sprintf("%s: the traces are %s and %s", unrepeatable, r.trace, again.trace)
		}
	}
	return finding{r, seed, s}, err
}

// searchAndReport searches, and then shrinks the first failure or checks the coverage.
func (s *simulator) searchAndReport(ctx context.Context, draw func(uint64) scenario.Scenario) error {
	t, err := s.program.search(ctx, s.options, draw)
	fmt.Println(t)
	if err != nil {
		return err
	}
	if len(t.failed) > 0 && !s.all {
		return cmp.Or(s.save(ctx, t.failed[0]), errFailed)
	}
	unreached := 0
	if state := draw(s.seed).Reaches; state != "" && t.reached[state] == 0 {
		fmt.Printf("no seed has reached %q\n", state)
		unreached++
	}
	if t.seeds >= longSearch && s.file == "" || s.all {
		fmt.Println("seeds that have reached each state:")
		for _, name := range s.toReach() {
			if fmt.Printf("%7d  %s\n", t.reached[name], name); t.reached[name] == 0 && t.seeds >= longSearch && s.file == "" {
				unreached++
			}
		}
	}
	if len(t.failed)+unreached > 0 {
		fmt.Printf("%d seeds have failed, and %d states were never reached\n", len(t.failed), unreached)
		return errFailed
	}
	return nil
}

// save shrinks a failure, and writes its scenario and its timeline.
func (s *simulator) save(ctx context.Context, f finding) error {
	fmt.Printf("seed %d fails: %s\n", f.seed, f.reason)
	small, timeline := f.scenario, f.output
	if f.failure != unrepeatable && s.shrink > 0 {
		fmt.Printf("shrinking %d faults and %d clients, for up to %v\n", len(small.Faults), len(small.Clients), s.shrink)
		ctx, cancel := context.WithTimeout(ctx, s.shrink)
		defer cancel()
		small = scenario.Shrink(small, func(c scenario.Scenario) bool {
			r, err := s.program.run(ctx, c, false)
			same := err == nil && r.failure == f.failure
			if same {
				timeline = r.output
			}
			return same
		})
	}
	name, undo := filepath.Join(s.out, fmt.Sprint("seed-", f.seed)), ""
	if s.undo != "" {
		undo = " --undo " + s.undo
	}
	fmt.Printf("With %d faults and %d clients: .ci/simulate%s --scenario %s.json\nIts timeline: %[4]s.txt\n", len(small.Faults), len(small.Clients), undo, name)
	return errors.Join(small.Write(name+".json"), os.WriteFile(name+".txt", []byte(timeline), 0o600))
}
