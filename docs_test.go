package phantomdb_test

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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
