package gorunner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/phantomdb/phantomdb/harness/internal/drive/change"
)

// AdoptTests makes a base use the head's version of some test files and test data, so that both sides run the same benchmarks. It must
// precede ListPackages. It changes no directory of the user.
func (s *Side) AdoptTests(head *Side, names []string) error {
	s.headTests, s.headDir = overlay{}, head.Dir
	for _, name := range names {
		from, to := filepath.Join(head.Dir, name), filepath.Join(s.Dir, name)
		info, err := os.Stat(from)
		var content []byte
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		case err != nil:
			return err
		case info.IsDir():
			continue // a submodule
		default:
			if content, err = os.ReadFile(from); err != nil {
				return err
			}
		}
		isData := strings.Contains("/"+name, "/testdata/")
		switch {
		case !isData || !s.CheckedOut:
			s.headTests[to] = content
			s.usesHeadDir = s.usesHeadDir || isData
		default:
			if err = s.removeWithoutFollowing(to); err == nil && content != nil {
				err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o777), os.WriteFile(to, content, info.Mode().Perm()))
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// removeWithoutFollowing removes a path of a checked-out side. If a link or a file is on the way there, it removes that instead: a link
// may lead to files of the user.
func (s *Side) removeWithoutFollowing(path string) error {
	below, err := filepath.Rel(s.repository, path)
	if err != nil || !filepath.IsLocal(below) {
		return fmt.Errorf("%s is outside of the checkout of %s", path, s.Title)
	}
	at := s.repository
	for element := range strings.SplitSeq(below, string(filepath.Separator)) {
		at = filepath.Join(at, element)
		if info, err := os.Lstat(at); err != nil || !info.IsDir() {
			break
		}
	}
	return os.RemoveAll(at)
}

// runDirOf returns the directory in which the binary of a directory runs: the head's, if the side lacks the directory or the test data.
func (s *Side) runDirOf(dir string) string {
	top := s.topSide()
	if _, err := os.Stat(dir); top.headDir != "" && (top.usesHeadDir || err != nil) {
		return filepath.Join(top.headDir, s.nameOf(dir))
	}
	return dir
}

// CompileBase builds a binary of the base with the head's tests. If they do not compile there, it tries what some benchmark functions need
// of them, and then the base's own tests. It returns the functions that differ between the sides then.
func (w *Workspace) CompileBase(ctx context.Context, b, head *Binary, functions []string) (edited []string, _ error) {
	adopted := b.side.topSide().headTests
	own := maps.Clone(adopted)
	maps.DeleteFunc(own, func(path string, _ []byte) bool { return filepath.Dir(path) == b.sourceDir })
	err := w.compile(ctx, b, adopted)
	if err == nil || ctx.Err() != nil || len(own) == len(adopted) {
		return nil, err
	}
	edited = slices.DeleteFunc(slices.Clone(functions), func(function string) bool {
		return benchmarkText(b.sourceDir, function) == benchmarkText(head.sourceDir, function)
	})
	if pruned, err := pruneTests(head.sourceDir, functions); err == nil && len(edited) > 0 {
		needed := overlay{}
		for path, content := range pruned {
			needed[filepath.Join(b.sourceDir, filepath.Base(path))] = content
		}
		for {
			err := w.compile(ctx, b, adopted, needed)
			if err == nil {
				return nil, nil
			}
			if !blankUnusedImports(needed, b.sourceDir, err.Error()) {
				break
			}
		}
	}
	if len(edited) == len(functions) {
		return edited, ctx.Err() // nothing is left to compare
	}
	return edited, w.compile(ctx, b, own)
}

// unusedImport matches the compiler's message for an import that a file does not use.
var unusedImport = regexp.MustCompile(`([^\s/\\]+_test\.go):\d+:\d+: ("[^"]+") imported (?:as \w+ )?and not used`)

// blankUnusedImports gives the blank name to the imports of which the compiler has complained, and reports whether there were any. Names
// alone do not tell whether pruned code still uses an import with a dot.
func blankUnusedImports(files overlay, dir, messages string) (hasChanged bool) {
	for _, match := range unusedImport.FindAllStringSubmatch(messages, -1) {
		path := filepath.Join(dir, match[1])
		spec := regexp.MustCompile(`(?m)^(\s*(?:import\s+)?)(?:\S+\s+)??` + regexp.QuoteMeta(match[2]))
		if edited := spec.ReplaceAll(files[path], []byte("${1}_ "+match[2])); !bytes.Equal(edited, files[path]) {
			files[path], hasChanged = edited, true
		}
	}
	return hasChanged
}

// benchmarkText returns the test code that a benchmark function may run, without comments and formatting.
func benchmarkText(dir, function string) string {
	files, err := pruneTests(dir, []string{function})
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a side without tests has no text
		return dir // it is unlike that of the other side, as tests that do not parse may be
	}
	var texts []string
	for _, source := range files {
		if f, err := change.Parse(source); err == nil {
			for _, d := range f.Declarations {
				texts = append(texts, strings.Join(d.Lines, ""))
			}
		}
	}
	return strings.Join(slices.Sorted(slices.Values(texts)), "\n")
}

// HasOwn reports whether the side's own test files of a binary declare a benchmark function.
func (b *Binary) HasOwn(function string) bool {
	functions, _ := BenchmarksIn(b.sourceDir)
	return slices.Contains(functions, function)
}
