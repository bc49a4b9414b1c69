package phantomdb_test

import (
	"go/ast"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

var (
	linked  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	dropped = regexp.MustCompile("[^a-z0-9 _-]")
)

// Links in the documentation lead to existing files and headings.
func TestDocumentationLinks(t *testing.T) {
	pages, err := filepath.Glob("docs/*.md")
	require.NoError(t, err)
	more, err := filepath.Glob("docs/*/*.md")
	require.NoError(t, err)
	seen := 0
	for _, page := range append(append(pages, more...), "README.md") {
		for _, m := range linked.FindAllStringSubmatch(read(t, page), -1) {
			to, err := url.Parse(m[1])
			require.NoError(t, err)
			if to.IsAbs() {
				continue
			}
			seen++
			file := page
			if to.Path != "" {
				file = filepath.Join(filepath.Dir(page), to.Path)
			}
			if _, err := os.Stat(file); err != nil {
				t.Errorf("%s links to %s, which is not there", page, m[1])
				continue
			}
			if to.Fragment != "" && !hasAnchor(read(t, file), to.Fragment) {
				t.Errorf("%s links to %s, and no heading has that name", page, m[1])
			}
		}
	}
	require.Greater(t, seen, 50)
}

// docs/benchmarks.md names each benchmark of the database in a row with its package.
func TestBenchmarksAreDocumented(t *testing.T) {
	rows := strings.Split(read(t, "docs/benchmarks.md"), "\n")
	for _, s := range parseTree(t) {
		if layer := mustLayerOf(s.dir); layer == "harness" || s.role() == code {
			continue
		}
		pkg := "`" + s.dir + "`"
		if s.dir == "." {
			pkg = "the root"
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Recv != nil || !strings.HasPrefix(f.Name.Name, "Benchmark") {
				continue
			}
			name := "`" + strings.TrimPrefix(f.Name.Name, "Benchmark") + "`"
			if !slices.ContainsFunc(rows, func(row string) bool { return strings.Contains(row, pkg) && strings.Contains(row, name) }) {
				t.Errorf("docs/benchmarks.md has no row with %s and %s", pkg, name)
			}
		}
	}
}

// docs/benchmarks.md names each variable of the harness.
func TestVariablesAreDocumented(t *testing.T) {
	page := read(t, "docs/benchmarks.md")
	for _, s := range harness.Settings() {
		require.Contains(t, page, "`PHANTOM_"+strings.ToUpper(strings.ReplaceAll(s.Name, "-", "_"))+"`")
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(b)
}

// hasAnchor reports whether a page has a heading to which GitHub gives a name.
func hasAnchor(page, name string) bool {
	for _, m := range heading.FindAllStringSubmatch(page, -1) {
		if strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(strings.TrimSpace(m[1])), ""), " ", "-") == name {
			return true
		}
	}
	return false
}
