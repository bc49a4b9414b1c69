package loadtool

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// go test passes if its pattern matches no test, so a renamed test would silently empty a row of the table of bugs.
func TestTableOfBugsNamesExistingTests(t *testing.T) {
	const root = "../../.."
	page, err := os.ReadFile(filepath.Join(root, "docs", "load.md"))
	require.NoError(t, err)
	commands := regexp.MustCompile(`go test -run (Test\w+) (\./[\w/]+)`).FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, commands)
	for _, m := range commands {
		files, err := filepath.Glob(filepath.Join(root, m[2], "*_test.go"))
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(files, func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(text), "func "+m[1]+"(")
		}), "docs/load.md: %s matches no test", m[0])
	}
}
