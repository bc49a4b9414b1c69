package repocheck_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

const buildTimeAdvice = "see docs/contributing.md#build-time"

// Go compiles the methods of a generic type again in each package that can reach the type, even through unexported fields and
// methods. With Pebble and the B-trees that is 13 MB and seconds for each of ninety compilations.
func TestImportersCompileLittle(t *testing.T) {
	const importers = "./testdata/importer/..."
	maxBytes := map[string]int64{"testdata/importer": 950_000, "testdata/importer/catalog": 1_150_000, "testdata/importer/query": 2_600_000}
	// With debug information, as without .ci/env.
	archives := listArchives(t, "-gcflags="+importers+"=-dwarf=true", importers)
	require.Len(t, archives, len(maxBytes))
	for pkg, archive := range archives {
		info, err := os.Stat(archive)
		require.NoError(t, err)
		t.Logf("%s: %d bytes", pkg, info.Size())
		if info.Size() >= maxBytes[pkg] {
			t.Errorf("%s compiles to %d bytes, the limit is %d. A field or a method leads to a large generic type: %s\n%s",
				pkg, info.Size(), maxBytes[pkg], buildTimeAdvice, commonestOrigins(listFunctions(t, map[string]string{pkg: archive})))
		}
	}
}

// A function that several packages compile is an instance of a generic, a wrapper or a comparison. The linker keeps one copy.
func TestFewFunctionsAreCompiledAgain(t *testing.T) {
	slowtest.Mark(t)
	const maxShare = 0.195
	functions := listFunctions(t, listArchives(t, "-deps", "./query")) // this test binary has them, so they are compiled already
	functions = withoutShapeOfReflectType(functions)
	seen := map[string]bool{}
	var repeats []compiledFunction
	for _, f := range functions {
		if seen[f.name] {
			repeats = append(repeats, f)
		}
		seen[f.name] = true
	}
	t.Logf("%d of %d functions are repeats", len(repeats), len(functions))
	require.NotEmpty(t, repeats, "go tool nm prints functions in another form")
	require.Less(t, float64(len(repeats))/float64(len(functions)), maxShare, "%s\n%s", buildTimeAdvice, commonestOrigins(repeats))
}

// withoutShapeOfReflectType leaves out the wrappers for the methods of reflect.Type, which the standard library's own generics put into
// half of our packages.
func withoutShapeOfReflectType(functions []compiledFunction) []compiledFunction {
	for _, f := range functions {
		if shape, ok := strings.CutSuffix(f.name, ".reflect.uncommon"); ok && strings.HasPrefix(shape, "go.shape.") {
			return slices.DeleteFunc(functions, func(f compiledFunction) bool { return strings.HasPrefix(f.name, shape+".") })
		}
	}
	return functions
}

// A layer cannot import another one's internal packages, and these are not worth a public API. So each layer has the same files.
func TestCopiesOfBuildTimePackagesAreEqual(t *testing.T) {
	copyOf := regexp.MustCompile(`/internal/(?:base/)?((?:atomicptr|sorting)/.*)`)
	first := map[string]string{}
	for _, name := range repositoryFiles(t, ".") {
		if match := copyOf.FindStringSubmatch(name); match != nil {
			first[match[1]] = cmp.Or(first[match[1]], name)
			require.Equal(t, read(t, first[match[1]]), read(t, name), "%s differs from %s", name, first[match[1]])
		}
	}
	require.Contains(t, first, "sorting/sorting.go")
}

// listArchives runs go list, and returns the archive of each package of this module by its directory.
func listArchives(t *testing.T, args ...string) map[string]string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, args...)...).Output()
	require.NoError(t, err)
	archives := map[string]string{}
	for line := range strings.Lines(string(out)) {
		pkg, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		if dir, ours := strings.CutPrefix(pkg, module+"/"); ours {
			archives[dir] = archive
		}
	}
	return archives
}

type compiledFunction struct{ pkg, name string }

// listFunctions returns the functions in the archives of some packages.
func listFunctions(t *testing.T, archives map[string]string) (list []compiledFunction) {
	t.Helper()
	nm, err := exec.CommandContext(t.Context(), "go", "tool", "-n", "nm").Output()
	require.NoError(t, err)
	for _, pkg := range slices.Sorted(maps.Keys(archives)) {
		out, err := exec.CommandContext(t.Context(), strings.TrimSpace(string(nm)), "-sort=none", archives[pkg]).Output()
		require.NoError(t, err)
		for line := range strings.Lines(string(out)) {
			if _, name, ok := strings.Cut(strings.TrimSpace(line), " T "); ok {
				list = append(list, compiledFunction{pkg, name})
			}
		}
	}
	return list
}

// commonestOrigins describes the generics that most of the functions come from, each with the package that has most of them.
func commonestOrigins(functions []compiledFunction) string {
	afterOrigin := regexp.MustCompile(`\[.*| \{.*|\.\w+$|\(\*`)
	totals, counts := map[string]int{}, map[compiledFunction]int{}
	largest := map[string]compiledFunction{}
	for _, f := range functions {
		origin := afterOrigin.ReplaceAllString(f.name, "")
		key := compiledFunction{f.pkg, origin}
		totals[origin]++
		counts[key]++
		if counts[key] > counts[largest[origin]] {
			largest[origin] = key
		}
	}
	origins := slices.SortedFunc(maps.Keys(totals), func(a, b string) int { return cmp.Or(totals[b]-totals[a], strings.Compare(a, b)) })
	var text strings.Builder
	for _, origin := range origins[:min(len(origins), 12)] {
		fmt.Fprintf(&text, "%6d functions of %s, %d of them in %s\n", totals[origin], origin, counts[largest[origin]], largest[origin].pkg)
	}
	return text.String()
}
