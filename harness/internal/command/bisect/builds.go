package bisect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// maxKeptBuilds bounds the builds on disk, besides those of the ends. One that is needed again is linked from Go's cache.
const maxKeptBuilds = 24

// treeNames name the trees of a bisection. All commits are built in the first one, because the directory is a part of the key of
// Go's build cache. The second one is the working directory of the other side of a pair.
var treeNames = [2]string{"bisect-0", "bisect-1"}

// commitBuilds caches the builds of the commits of a bisection.
type commitBuilds struct {
	*gorunner.Workspace
	store string // the directory of what outlives the process

	latest int            // the tree that was used last
	listed *gorunner.Side // the commit whose sources were listed last, if it is not built

	fingerprints map[[2]string]string // by commit and package
	ends         [2]*gorunner.Side
	built        map[[2]string]*gorunner.Side // by fingerprint and package
	kept         [][2]string                  // keys of built, the most recently used last
}

func newCommitBuilds(w *gorunner.Workspace, store string) *commitBuilds {
	return &commitBuilds{Workspace: w, store: store, fingerprints: map[[2]string]string{}, built: map[[2]string]*gorunner.Side{}}
}

// buildEnds builds both ends as the sides of an experiment, which selects their benchmarks.
func (b *commitBuilds) buildEnds(ctx context.Context, m *experiment.Experiment, good, bad string) (err error) {
	for i, commit := range []string{good, bad} {
		if m.Sides[i], err = b.CheckOut(ctx, treeNames[1-i], commit); err != nil {
			return err
		}
	}
	if err := m.BuildSides(ctx); err != nil {
		return err
	}
	b.ends = m.Sides
	for _, s := range m.Sides {
		for pkg, binary := range s.Binaries {
			b.fingerprints[[2]string{s.Rev, pkg}] = binary.Fingerprint
			b.built[[2]string{binary.Fingerprint, pkg}] = s
		}
	}
	return nil
}

// fingerprint returns the fingerprint of a package's test binary in a commit, without building it.
func (b *commitBuilds) fingerprint(ctx context.Context, commit, pkg string) (string, error) {
	key := [2]string{commit, pkg}
	if known := b.fingerprints[key]; known != "" {
		return known, nil
	}
	fingerprint, err := rememberOf(b, commit, "commit-"+benchio.ShortCommit(commit)+"-"+shortHash(pkg), func() (string, error) {
		x, err := b.listSources(ctx, commit, pkg)
		if err != nil {
			return "", err
		}
		return x.Binaries[pkg].Fingerprint, nil
	})
	b.fingerprints[key] = fingerprint
	return fingerprint, err
}

// listSources checks a commit out for building, and lists the sources of a package.
func (b *commitBuilds) listSources(ctx context.Context, commit, pkg string) (*gorunner.Side, error) {
	if x := b.listed; x != nil && x.Rev == commit && x.Binaries[pkg] != nil && b.CommitIn(treeNames[0]) == commit {
		return x, nil
	}
	b.Progress.SetText("checking out " + benchio.ShortCommit(commit) + ", after")
	s, err := b.CheckOut(ctx, treeNames[0], commit)
	if err != nil {
		return nil, err
	}
	if !benchio.Exists(filepath.Join(s.Dir, "go.mod")) {
		return nil, &bisectsearch.UnusableError{Commit: commit, Why: "lacks the module"}
	}
	if err = b.Configure(ctx, s); err == nil {
		err = s.ListPackages(ctx, b.Console, []string{pkg}, func(string) (bool, error) { return true, nil })
	}
	switch {
	case err != nil:
		return nil, buildFailure(ctx, commit, err)
	case s.Binaries[pkg] == nil:
		return nil, &bisectsearch.UnusableError{Commit: commit, Why: "lacks the benchmark"}
	}
	b.listed, b.latest = s, 0
	return b.listed, nil
}

var (
	// machineFailure matches failures that are not those of a commit, and so must not be remembered.
	machineFailure = regexp.MustCompile(`no space left on device|disk quota exceeded|not enough space on the disk|cannot allocate memory|signal: (killed|interrupt|terminated)|dial tcp`)
)

// buildFailure returns the error of a failed build: an UnusableError unless the machine or an interrupt is to blame.
func buildFailure(ctx context.Context, commit string, err error) error {
	if ctx.Err() != nil || machineFailure.MatchString(err.Error()) {
		return err
	}
	return &bisectsearch.UnusableError{Commit: commit, Why: "does not build: " + gorunner.CompilerMessage(err)}
}

// build returns a side that has the test binary of a package in a commit. It may be that of another commit with the
// same sources.
func (b *commitBuilds) build(ctx context.Context, commit, pkg string) (*gorunner.Side, error) {
	fingerprint, err := b.fingerprint(ctx, commit, pkg)
	if err != nil {
		return nil, err
	}
	key := [2]string{fingerprint, pkg}
	x := b.built[key]
	if x == nil {
		if x, err = b.listSources(ctx, commit, pkg); err != nil {
			return nil, err
		}
		b.listed = nil
		b.Progress.SetText("building " + x.Title + ", after")
		if err := b.Compile(ctx, x, &gorunner.Side{}); err != nil {
			return nil, errors.Join(buildFailure(ctx, commit, err), os.RemoveAll(x.BuildDir))
		}
		b.built[key] = x
	}
	if slices.Contains(b.ends[:], x) {
		return x, nil
	}
	b.kept = append(slices.DeleteFunc(b.kept, func(k [2]string) bool { return k == key }), key)
	if len(b.kept) > maxKeptBuilds {
		err = os.RemoveAll(b.built[b.kept[0]].BuildDir)
		delete(b.built, b.kept[0])
		b.kept = b.kept[1:]
	}
	return x, err
}

// placeSides gives each of one or two sides a tree at its commit.
func (b *commitBuilds) placeSides(ctx context.Context, sides ...*gorunner.Side) error {
	treeOf := func(s *gorunner.Side) int {
		return slices.IndexFunc(treeNames[:], func(name string) bool { return b.CommitIn(name) == s.Rev })
	}
	for _, s := range sides {
		if i := treeOf(s); i >= 0 {
			b.latest = i // not to be replaced
		}
	}
	for _, s := range sides {
		if b.latest = 1 - b.latest; treeOf(s) >= 0 {
			b.latest = treeOf(s)
		}
		if err := b.Place(ctx, s, treeNames[b.latest]); err != nil {
			return err
		}
	}
	return nil
}

// remember reads a value from the store. If the store lacks it, it calls fill and stores the value.
func (b *commitBuilds) remember(name string, value any, fill func() error) error {
	file := filepath.Join(b.store, name+".json")
	text, err := os.ReadFile(file)
	if err == nil && json.Unmarshal(text, value) == nil {
		return nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--out: %w", err)
	}
	if err := fill(); err != nil {
		return err
	}
	// A file that an interrupt cuts short is no JSON, and is filled again.
	if text, err = json.Marshal(value); err == nil {
		err = os.WriteFile(file, text, 0o666)
	}
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	return nil
}

// rememberOf is remember for a value of a commit. It also stores that the commit is unusable.
func rememberOf[T any](b *commitBuilds, commit, name string, get func() (T, error)) (T, error) {
	var r struct {
		Value    T
		Unusable string
	}
	err := b.remember(name, &r, func() (err error) {
		r.Value, err = get()
		if unusable, ok := errors.AsType[*bisectsearch.UnusableError](err); ok {
			r.Unusable, err = unusable.Why, nil
		}
		return err
	})
	if err == nil && r.Unusable != "" {
		err = &bisectsearch.UnusableError{Commit: commit, Why: r.Unusable}
	}
	return r.Value, err
}
