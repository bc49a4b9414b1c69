package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

// savedDir has the scenarios of past failures.
const savedDir = simulationDir + "/testdata"

// runSaved runs the regression tests. A schedule only holds for one commit, so each gets several seeds.
func (s *simulator) runSaved(ctx context.Context) error {
	paths, err := filepath.Glob(filepath.Join(savedDir, "*.json"))
	if err != nil {
		return err
	}
	for _, path := range paths {
		saved, err := s.read(path)
		if err != nil {
			return err
		}
		t, err := s.program.search(ctx, options{seed: saved.Seed, seeds: s.saved}, func(seed uint64) scenario.Scenario { return withSeed(saved, seed) })
		switch {
		case err != nil:
			return err
		case len(t.failed) > 0:
			fmt.Printf("%s\nReplay it: .ci/simulate --scenario %s --seed %d\n", t.failed[0].reason, path, t.failed[0].seed)
			return errFailed
		case saved.Reaches != "" && t.reached[saved.Reaches] == 0:
			fmt.Printf("%s no longer reaches %q\n", path, saved.Reaches)
			return errFailed
		}
	}
	fmt.Printf("%d saved scenarios pass with %d seeds each\n", len(paths), s.saved)
	return nil
}
