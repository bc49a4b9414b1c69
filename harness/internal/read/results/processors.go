package results

import (
	"slices"
	"strconv"
	"strings"
)

// processors returns the number of processors for each name of a run. More names make the split less ambiguous, so a run
// that repeats some benchmarks of an earlier run uses the names of that run: widest has them for each package. phantom run
// --precision writes such files.
func (b *rowBuilder) processors(run []*openRow) map[string]int {
	var names []string
	for _, row := range run {
		if row.mode == "" {
			names = append(names, row.name)
		}
	}
	pkg := run[0].pkg
	procs := b.widest[pkg]
	if slices.ContainsFunc(names, func(n string) bool { return procs[n] == 0 }) {
		if procs = processorsOf(names); len(procs) > len(b.widest[pkg]) {
			b.widest[pkg] = procs
		}
	}
	return procs
}

// split splits the number of processors off the name. procs has it for the names of other benchmarks than the harness's.
func (n printedName) split(procs map[string]int) (string, int) {
	if n.mode != "" {
		// The harness refuses names that look as if they ended in a number of processors.
		return splitAtDash(n.name)
	}
	if c := procs[n.name]; c > 1 {
		return strings.TrimSuffix(n.name, "-"+strconv.Itoa(c)), c
	}
	return n.name, 1
}

// splitAtDash splits the suffix -N off a name as the number of processors, which is 1 without such a suffix.
func splitAtDash(full string) (name string, procs int) {
	if i := strings.LastIndexByte(full, '-'); i > 0 {
		if n, ok := parseProcs(full[i+1:]); ok {
			return full[:i], n
		}
	}
	return full, 1
}

// keysOf returns the first part of a name, and the keys of the other parts.
func keysOf(name string) (base string, keys []Key) {
	parts := strings.Split(name, "/")
	for _, part := range parts[1:] {
		if k, v, ok := strings.Cut(part, "="); ok && k != "" {
			keys = append(keys, Key{k, v})
		}
	}
	return parts[0], keys
}

// parseProcs parses a number of processors: at most four digits and no sign.
func parseProcs(s string) (n int, ok bool) {
	if s == "" || len(s) > 4 {
		return 0, false
	}
	for _, c := range s {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int(c-'0')
	}
	return n, n > 0
}

// processorsOf returns the number of processors for each name of a run. Package testing appends -N to a
// name unless N is 1, so Put/batch-64 is either batch on 64 processors or batch-64 on one. A single
// line does not tell. But all benchmarks of a run use the same numbers of processors (-cpu), so all
// names together do: the interpretation with the fewest missing combinations wins.
func processorsOf(names []string) map[string]int {
	r := run{has: map[string]bool{}}
	for _, n := range names {
		if !r.has[n] {
			r.has[n] = true
			r.names = append(r.names, n)
		}
	}
	single := r.assumeOneProcessor()
	if slices.ContainsFunc(r.names, func(n string) bool { _, c := splitProcs(n); return c == 0 }) {
		return single
	}
	usual := map[string]int{}
	for _, n := range r.names {
		_, usual[n] = splitProcs(n)
	}
	if r.completeness(single) > r.completeness(usual) {
		return single
	}
	return usual
}

// A run is the distinct names that a package printed, in their order.
type run struct {
	names []string
	has   map[string]bool
}

// splitProcs splits a name into the benchmark's name and the number of processors. It returns 0 if package
// testing cannot have added the suffix: it never adds -1 or -08.
func splitProcs(full string) (name string, procs int) {
	i := strings.LastIndexByte(full, '-')
	if i <= 0 || full[i+1:] == "" || full[i+1] == '0' {
		return full, 0
	}
	if n, ok := parseProcs(full[i+1:]); ok && n > 1 {
		return full[:i], n
	}
	return full, 0
}

// assumeOneProcessor returns the number of processors for each name, assuming that -cpu included 1. A suffix -N counts
// as processors only if most of the benchmarks also occur with it.
func (r *run) assumeOneProcessor() map[string]int {
	// Names that cannot have a suffix, and how many of them each number of processors is appended to.
	whole, with := map[string]bool{}, map[int]int{}
	for _, n := range r.names {
		if name, procs := splitProcs(n); procs == 0 {
			whole[n] = true
		} else if r.has[name] {
			whole[name] = true
		}
	}
	for _, n := range r.names {
		if name, procs := splitProcs(n); procs > 0 && whole[name] {
			with[procs]++
		}
	}
	all := len(whole)
	if all > 1 && whole[r.names[len(r.names)-1]] {
		all-- // the last one may have been interrupted
	}
	procs := map[string]int{}
	for _, n := range r.names {
		procs[n] = 1
		if name, c := splitProcs(n); c > 0 && 2*with[c] > all && (whole[name] || !whole[n]) {
			procs[n] = c
		}
	}
	return procs
}

// completeness returns the share of all combinations of benchmarks and processors for which an interpretation
// has lines.
func (r *run) completeness(procs map[string]int) float64 {
	benchmarks, counts := map[string]bool{}, map[int]bool{}
	for _, n := range r.names {
		name := n
		if procs[n] > 1 {
			name, _ = splitProcs(n)
		}
		benchmarks[name], counts[procs[n]] = true, true
	}
	return float64(len(r.names)) / float64(len(benchmarks)*len(counts))
}
