//go:build race || seeded || shortcuts

package shortcuts_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/shortcuts"
)

// The table names the limits that the code adjusts, and witnesses that exist.
func TestTableAgreesWithSources(t *testing.T) {
	module := os.DirFS("../..")
	limitCall, benchmark := regexp.MustCompile(`shortcut\.(\w+)\.Limit(?:Bytes)?\((?:protocol\.|server\.|virtualtable\.)?(\w+)`), regexp.MustCompile(`func ((?:Benchmark|Test)\w+)`)
	limits, witnesses := map[string][]string{}, map[string]bool{}
	for _, dir := range []string{"txn", "query"} {
		require.NoError(t, fs.WalkDir(module, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") {
				return err
			}
			source, err := fs.ReadFile(module, path)
			for _, m := range limitCall.FindAllStringSubmatch(string(source), -1) {
				limits[m[1]] = append(limits[m[1]], m[2])
			}
			for _, m := range benchmark.FindAllStringSubmatch(string(source), -1) {
				witnesses[m[1]] = true
			}
			return err
		}))
	}
	budgets, err := fs.ReadFile(module, "testdata/budgets.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(budgets)) {
		if fields := strings.Fields(line); len(fields) > 2 {
			witnesses[fields[0]+" "+fields[1]] = true
		}
	}
	for _, s := range shortcuts.Table {
		slices.Sort(limits[string(s.ID)])
		require.Equal(t, strings.Join(slices.Compact(limits[string(s.ID)]), " "), s.Limits, "the limits of %s", s.ID)
		function, _, _ := strings.Cut(s.Witness, "/")
		require.True(t, witnesses[s.Witness] || witnesses[function], "the witness of %s does not exist: %q", s.ID, s.Witness)
	}
}
