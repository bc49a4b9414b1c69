package compare

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A move is a change of the beginning of import paths, as when a module gets a new major version or another host.
type move struct{ from, to string }

// moveBetween returns the move that turns one import path into another, without the elements that both end in.
func moveBetween(from, to string) move {
	for strings.Contains(from, "/") && strings.Contains(to, "/") && path.Base(from) == path.Base(to) {
		from, to = path.Dir(from), path.Dir(to)
	}
	return move{from, to}
}

// majorVersion matches the end of a module path that names its major version.
var majorVersion = regexp.MustCompile(`[/.]v[0-9]+$`)

// sameName reports whether two import paths end in the same name, apart from major versions.
func sameName(a, b string) bool {
	return path.Base(majorVersion.ReplaceAllString(a, "")) == path.Base(majorVersion.ReplaceAllString(b, ""))
}

// Shared returns the name of a benchmark that both tables have, "" if there is none. Its package may have moved, but a
// single pair of packages with different names is no evidence of that.
func Shared(before, after *results.Table) string {
	renamed, _ := findMoves(before.Rows, after.Rows, false)
	index := make(map[key]bool, len(after.Rows))
	for _, r := range after.Rows {
		index[keyOf(r)] = true
	}
	for _, r := range before.Rows {
		if index[key{cmp.Or(renamed[r.Package], r.Package), r.Name, r.Mode, r.Procs}] {
			return r.Name
		}
	}
	return ""
}

// followMoves gives old rows the new path of their package, and returns a notice for each move.
func followMoves(old, fresh []*results.TableRow) []string {
	renamed, notices := findMoves(old, fresh, true)
	for _, r := range old {
		r.Package = cmp.Or(renamed[r.Package], r.Package)
	}
	return notices
}

// findMoves returns the new paths of old packages, and a notice for each move. A package that only the old file has
// became one that only the new file has if they share a benchmark, and if they have the same name or another package
// moved in the same way. If the files are known to be two versions, it is enough that these are their only packages.
func findMoves(old, fresh []*results.TableRow, versions bool) (renamed map[string]string, notices []string) {
	oldPackages, newPackages := packagesOf(old), packagesOf(fresh)
	moves := candidateMoves(old, fresh, oldPackages, newPackages)
	renamed, taken := map[string]string{}, map[string]bool{}
	byEvidence := func(a, b move) int {
		return cmp.Or(len(moves[b])-len(moves[a]), strings.Compare(a.from, b.from), strings.Compare(a.to, b.to))
	}
	for _, m := range slices.SortedStableFunc(maps.Keys(moves), byEvidence) {
		before := len(renamed)
		for from, to := range moves[m] {
			plausible := len(moves[m]) > 1 || sameName(from, to) || versions && len(oldPackages)+len(newPackages) == 2
			if plausible && renamed[from] == "" && !taken[to] {
				renamed[from], taken[to] = to, true
			}
		}
		if len(renamed) > before {
			notices = append(notices, fmt.Sprintf("The import path has changed from %s to %s: benchmarks with the same name are compared.", m.from, m.to))
		}
	}
	return renamed, notices
}

// packagesOf returns the set of the rows' packages.
func packagesOf(rows []*results.TableRow) map[string]bool {
	set := map[string]bool{}
	for _, r := range rows {
		set[r.Package] = true
	}
	return set
}

// candidateMoves returns, for each move, the old and new paths of the packages that it would explain.
func candidateMoves(old, fresh []*results.TableRow, oldPackages, newPackages map[string]bool) map[move]map[string]string {
	gone := map[string][]string{} // packages by the names of their benchmarks
	for _, r := range old {
		if r.Package != "" && !newPackages[r.Package] {
			gone[r.Name] = append(gone[r.Name], r.Package)
		}
	}
	moves := map[move]map[string]string{}
	for _, r := range fresh {
		if r.Package == "" || oldPackages[r.Package] {
			continue
		}
		for _, from := range gone[r.Name] {
			m := moveBetween(from, r.Package)
			if moves[m] == nil {
				moves[m] = map[string]string{}
			}
			moves[m][from] = r.Package
		}
	}
	return moves
}

// matchPackages returns an error if the files have no benchmark in common. If one file names no packages, as with
// copied lines, it sets the package and mode of its rows from the same benchmarks in the other file.
func matchPackages(old, fresh []*results.TableRow) error {
	index := map[key]bool{}
	for _, r := range old {
		index[keyOf(r)] = true
	}
	if slices.ContainsFunc(fresh, func(r *results.TableRow) bool { return index[keyOf(r)] }) {
		return nil
	}
	bare := func(r *results.TableRow) key { return key{name: r.Name, procs: r.Procs} }
	named := func(r *results.TableRow) bool { return r.Package != "" }
	oldLost, freshLost := !slices.ContainsFunc(old, named), !slices.ContainsFunc(fresh, named)
	same, procs := 0, [2]int{}
	packages, other := map[key][]*results.TableRow{}, map[key]int{}
	for _, r := range old {
		packages[bare(r)] = append(packages[bare(r)], r)
		other[key{pkg: r.Package, name: r.Name}] = r.Procs
	}
	for _, r := range fresh {
		list := packages[bare(r)]
		if len(list) == 1 {
			same++
			if oldLost {
				list[0].Package, list[0].Mode = r.Package, r.Mode
			} else if freshLost {
				r.Package, r.Mode = list[0].Package, list[0].Mode
			}
		}
		if was := other[key{pkg: r.Package, name: r.Name}]; was > 0 {
			procs = [2]int{was, r.Procs}
		}
	}
	switch {
	case same > 0 && (oldLost || freshLost):
		return nil
	case same > 0:
		return fmt.Errorf("the old results are of package %s, the new ones of %s: expected the same benchmarks in both", old[0].Package, fresh[0].Package)
	case procs[0] > 0:
		return fmt.Errorf("the old results are of %d CPUs, the new ones of %d: expected the same in both, as -cpu sets it", procs[0], procs[1])
	}
	return fmt.Errorf("no benchmark in common: the old file has %s, the new one %s: expected two versions of the same", title(old[0]), title(fresh[0]))
}
