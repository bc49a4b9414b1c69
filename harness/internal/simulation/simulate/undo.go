package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/overlay"
	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

const (
	// undoEach stands for all past fixes, one at a time.
	undoEach = "each"
	// undoSeeds is how many seeds the search for an undone fix gets by default.
	undoSeeds = 1000
)

func checkUndo(names string) error {
	for name := range strings.SplitSeq(names, ",") {
		if names != "" && names != undoEach && !slices.Contains(overlay.Fixes(), name) {
			return fmt.Errorf("--undo %s: expected %s or some of %v", name, undoEach, overlay.Fixes())
		}
	}
	return nil
}

// findUndoneFixes checks the simulator itself: an ordinary search must find the fault behind each past fix.
func (s *simulator) findUndoneFixes(ctx context.Context, draw func(uint64) scenario.Scenario) (verdict error) {
	o := options{seed: s.seed, seeds: cmp.Or(s.seeds, undoSeeds)}
	fixes := overlay.Fixes()
	if s.fixes > 0 {
		fixes = fixes[:min(s.fixes, uint64(len(fixes)))]
	}
	for _, fix := range fixes {
		t, err := program{s.program.path, fix}.search(ctx, o, draw)
		if err != nil {
			return err
		}
		if len(t.failed) == 0 {
			fmt.Printf("%s: NOT FOUND in %d seeds\n", fix, t.seeds)
			verdict = errFailed
			continue
		}
		f := t.failed[0]
		fixed, err := program{s.program.path, ""}.run(ctx, f.scenario, false)
		if err != nil {
			return err
		}
		if fixed.failure != "" {
			fmt.Printf("%s: seed %d also FAILS with the fix: %.200s\n", fix, f.seed, fixed.reason)
			verdict = errFailed
			continue
		}
		fmt.Printf("%s: found by seed %d: %.200s\n", fix, f.seed, f.reason)
	}
	return verdict
}
