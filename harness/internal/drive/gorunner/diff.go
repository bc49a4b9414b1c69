package gorunner

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/change"
)

// ChangedFiles lists the files of the repository that differ between two sides with sources, relative to their directories.
func (w *Workspace) ChangedFiles(ctx context.Context, base, head *Side) ([]string, error) {
	if !base.CheckedOut || head.Rev == "" {
		return compareDirectories(base.Dir, head.Dir)
	}
	commands := [][]string{{"diff", "--name-only", "--no-renames", "--no-relative", "-z", base.Rev, head.Rev, "--"}}
	if !head.CheckedOut {
		commands = [][]string{
			{"diff", "--name-only", "--no-renames", "--no-relative", "-z", base.Rev, "--"},
			{"ls-files", "--others", "--exclude-standard", "-z"},
		}
	}
	names := map[string]bool{}
	for _, args := range commands {
		text, err := Git(ctx, w.repository, args...)
		if err != nil {
			return nil, err
		}
		for _, name := range strings.FieldsFunc(text, func(r rune) bool { return r == 0 }) {
			names[head.nameOf(filepath.Join(head.repository, name))] = true
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}

// compareDirectories lists the files that differ below two directories.
func compareDirectories(base, head string) ([]string, error) {
	sums := map[string][2]string{}
	for side, dir := range []string{base, head} {
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && (d.Name() == ".git" || d.Name() == "_artifacts"):
				return fs.SkipDir
			case !d.Type().IsRegular() || d.Name() == ".git":
				return nil
			}
			both := sums[name]
			both[side], err = hashFile(filepath.Join(dir, name))
			sums[name] = both
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	maps.DeleteFunc(sums, func(_ string, both [2]string) bool { return both[0] == both[1] })
	return slices.Sorted(maps.Keys(sums)), nil
}

// nameOf returns the name of a path in the side: relative to its directory, or absolute if it is outside of the repository and so the
// same for both sides.
func (s *Side) nameOf(path string) string {
	top := s.topSide()
	if name, err := filepath.Rel(top.Dir, path); err == nil && isBelow(top.repository, path) {
		path = name
	}
	return filepath.ToSlash(path)
}

// Tree returns the sources of the side's binaries.
func (s *Side) Tree() change.Tree {
	t := change.Tree{Dir: s.Dir, Checksums: map[string]string{}, ImportPaths: map[string]string{}}
	for _, pkg := range slices.Sorted(maps.Keys(s.Binaries)) {
		b := s.Binaries[pkg]
		for name, sum := range b.Sources {
			if !strings.Contains(t.Checksums[name], sum) {
				t.Checksums[name] += sum // two modules can have different versions of a dependency
			}
		}
		for importPath, dir := range b.Packages {
			t.ImportPaths[s.nameOf(dir)] = importPath
		}
	}
	return t
}
