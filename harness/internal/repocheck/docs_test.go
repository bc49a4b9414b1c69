package repocheck_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

const manualIndex = "docs/README.md"

var (
	linked    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	dropped   = regexp.MustCompile("[^a-z0-9 _-]")
	codeBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	namedPage = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
)

// Relative links in the documentation lead to existing files and headings.
func TestDocumentationLinks(t *testing.T) {
	seen := 0
	for _, page := range append(manualPages(t), "README.md") {
		for _, l := range relativeLinks(t, page) {
			seen++
			checkLink(t, page, l)
		}
	}
	require.Greater(t, seen, 50)
}

// The index links to each page of the manual.
func TestIndexListsAllPages(t *testing.T) {
	links := relativeLinks(t, manualIndex)
	for _, page := range manualPages(t) {
		if page != manualIndex && !slices.ContainsFunc(links, func(l pageLink) bool { return l.file == page }) {
			t.Errorf("%s has no link to %s", manualIndex, page)
		}
	}
}

// A reader finds the same parts in the guide of each command.
func TestGuidesHaveFourParts(t *testing.T) {
	results, part := []string{"accuracy.md", "performance.md", "scalability.md"}, regexp.MustCompile(`(?m)^## [^\r\n]*`)
	seen := 0
	for _, page := range manualPages(t) {
		if path.Dir(page) == "docs/benchmarking" && !slices.Contains(results, path.Base(page)) {
			seen++
			require.Equal(t, []string{"## Run it", "## Output", "## Reading the output", "## Next steps"}, part.FindAllString(prose(t, page), -1), page)
		}
	}
	require.Greater(t, seen, 10)
}

// Pages and headings that comments, messages, scripts and workflows name exist.
func TestSourcesNameExistingPages(t *testing.T) {
	names, err := exec.Command("git", "ls-files", "-z").Output()
	if err != nil {
		t.Skip("this test reads the index of the repository")
	}
	for name := range strings.SplitSeq(strings.TrimRight(string(names), "\x00"), "\x00") {
		text, err := os.ReadFile(name)
		if os.IsNotExist(err) {
			continue // it is being removed
		}
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, "docs/") {
				continue // much faster than the regular expression
			}
			for _, m := range namedPage.FindAllStringSubmatch(line, -1) {
				checkLink(t, name, pageLink{file: m[1], anchor: m[2]})
			}
		}
	}
}

// The Go API page shows each function of example_test.go unchanged, and the tutorial shows the retry loop.
func TestManualShowsTheExamples(t *testing.T) {
	const api, tutorial = "docs/applications/go.md", "docs/start/tutorial.md"
	examples := functionSources(t, read(t, "example_test.go"))

	program := functionSources(t, goCode(t, tutorial))
	for _, name := range []string{"inTransaction", "isConflict"} {
		require.Contains(t, examples, name)
		require.Equal(t, examples[name], program[name], "%s in %s", name, tutorial)
		delete(examples, name)
	}
	require.Equal(t, examples, functionSources(t, "package page\n"+goCode(t, api)), api)
}

// The page of suites names each benchmark of the database in a row with its package.
func TestBenchmarksAreDocumented(t *testing.T) {
	const page = "docs/reference/suites.md"
	rows := strings.Split(read(t, page), "\n")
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
				t.Errorf("%s has no row with %s and %s", page, pkg, name)
			}
		}
	}
}

// The reference names each variable of the harness.
func TestVariablesAreDocumented(t *testing.T) {
	page := read(t, "docs/reference/variables.md")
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

// manualPages returns the paths of all Markdown files under docs, with slashes.
func manualPages(t *testing.T) (pages []string) {
	t.Helper()
	require.NoError(t, fs.WalkDir(os.DirFS("."), "docs", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" {
			pages = append(pages, name)
		}
		return err
	}))
	return pages
}

// A pageLink is the target of a link: a path from the root of the repository, and optionally a heading.
type pageLink struct{ file, anchor string }

// relativeLinks returns the links of a page that point into the repository.
func relativeLinks(t *testing.T, page string) (links []pageLink) {
	t.Helper()
	for _, m := range linked.FindAllStringSubmatch(prose(t, page), -1) {
		to, err := url.Parse(m[1])
		require.NoError(t, err, page)
		switch {
		case to.IsAbs():
		case to.Path == "":
			links = append(links, pageLink{page, to.Fragment})
		default:
			links = append(links, pageLink{path.Join(path.Dir(page), to.Path), to.Fragment})
		}
	}
	return links
}

func checkLink(t *testing.T, from string, l pageLink) {
	t.Helper()
	if _, err := os.Stat(filepath.FromSlash(l.file)); err != nil {
		t.Errorf("%s refers to %s, which does not exist", from, l.file)
	} else if l.anchor != "" && !hasAnchor(prose(t, l.file), l.anchor) {
		t.Errorf("%s refers to %s#%s, but no heading has that name", from, l.file, l.anchor)
	}
}

// prose returns a page without its code blocks, in which a comment can look like a heading.
func prose(t *testing.T, page string) string {
	t.Helper()
	return codeBlock.ReplaceAllString(read(t, page), "")
}

// goCode concatenates the Go code blocks of a page.
func goCode(t *testing.T, page string) string {
	t.Helper()
	var code strings.Builder
	for _, m := range codeBlock.FindAllStringSubmatch(read(t, page), -1) {
		if m[1] == "go" {
			code.WriteString(m[2])
		}
	}
	return code.String()
}

// functionSources returns the source of each function of a Go file by name, without its doc comment.
func functionSources(t *testing.T, code string) map[string]string {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", code, parser.SkipObjectResolution)
	require.NoError(t, err)
	sources := map[string]string{}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			sources[f.Name.Name] = code[files.Position(f.Pos()).Offset:files.Position(f.End()).Offset]
		}
	}
	return sources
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
