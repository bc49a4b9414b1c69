package plan

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

// A catalog query names one table, and reaches its columns, types and indexes through joins. Sideways information passing turns that into
// lookups: before a SystemScan reads rows, it computes the keys that the conditions above it admit. For a join it runs the small part of the
// other side that has these keys once more, which is a semi-join reduction (Bernstein and Chiu, Using Semi-Joins to Solve Relational Queries, 1981).
//
// The plan keeps all its conditions and hash joins. So a scan can read all rows instead whenever the keys turn out to be many, and a query of the
// whole catalog stays linear. Lookup joins would have to choose in advance, and system relations have no statistics.

// A SystemLookup has, for each class of keys, conditions of which a row must satisfy one to affect the result. A list may be empty.
type SystemLookup [virtualtable.KeyClasses][]SystemKey

// A SystemKey is a condition on a key column of a system relation.
type SystemKey struct {
	Column int
	// Value is the value of the column, an array of such values, or a pattern. It is computed for each row of Source, or once if that is nil.
	Value  *Expr
	Source Rel
	// Match is the function that tests a pattern, and nil for an equality.
	Match *function.Scalar
}

// A keyCost orders lookups: by how many objects their keys may match, and then by the number of scans through which the keys pass.
type keyCost struct{ breadth, scans int }

// The breadths.
const (
	byEquality = iota
	byPattern
	byNamespace
	noLookup
)

func (c keyCost) isLess(other keyCost) bool {
	return cmp.Or(c.breadth-other.breadth, c.scans-other.scans) < 0
}

// A lookupChoice is the state of one scan in SystemLookups.
type lookupChoice struct {
	scan    *SystemScan
	options [virtualtable.KeyClasses][][]SystemKey
}

// SystemLookups chooses the lookups for the system scans of a plan, without those of its subqueries. Like Dijkstra's algorithm it settles
// the cheapest scan first. A source has only settled scans, so no lookup depends on itself.
func SystemLookups(ctx context.Context, root Rel) map[*SystemScan]SystemLookup {
	lookups, costs := map[*SystemScan]SystemLookup{}, keyCosts{}
	for open := lookupChoices(root); ; {
		interrupt.Check(ctx)
		best, least := -1, keyCost{breadth: noLookup}
		for i := range open {
			if _, cost := costs.cheapestLookup(&open[i]); cost.isLess(least) {
				best, least = i, cost
			}
		}
		if best < 0 {
			return lookups
		}
		scan := open[best].scan
		lookups[scan], _ = costs.cheapestLookup(&open[best])
		costs[scan] = least
		open = slices.Delete(open, best, best+1)
	}
}

// keyCosts has the costs of the settled scans.
type keyCosts map[*SystemScan]keyCost

// cheapestLookup returns the best lookup that is possible now.
func (c keyCosts) cheapestLookup(choice *lookupChoice) (SystemLookup, keyCost) {
	objects, cost := c.cheapestKeys(choice.options[virtualtable.Object])
	namespaces, ofNamespaces := c.cheapestKeys(choice.options[virtualtable.Namespace])
	switch {
	case objects == nil && namespaces != nil:
		cost = keyCost{byNamespace, ofNamespaces.scans}
	case ofNamespaces.scans > 1: // the source of the objects most likely has them already
		namespaces = nil
	}
	if objects != nil && choice.scan.Name == "pg_namespace" && !hasSource(objects) {
		cost = keyCost{} // first, so that it can restrict a name that each tenant's schema has
	}
	return SystemLookup{objects, namespaces}, cost
}

func hasSource(keys []SystemKey) bool {
	return slices.ContainsFunc(keys, func(k SystemKey) bool { return k.Source != nil })
}

func (c keyCosts) cheapestKeys(options [][]SystemKey) (best []SystemKey, least keyCost) {
	least.breadth = noLookup
	for _, keys := range options {
		cost := keyCost{scans: 1}
		for _, k := range keys {
			if k.Match != nil {
				cost.breadth = max(cost.breadth, byPattern)
			}
			if k.Source != nil {
				cost = c.withSource(cost, k.Source)
			}
		}
		if cost.isLess(least) {
			best, least = keys, cost
		}
	}
	return best, least
}

// withSource adds the costs of the scans in a source.
func (c keyCosts) withSource(sum keyCost, r Rel) keyCost {
	if scan, ok := r.(*SystemScan); ok {
		cost, isSettled := c[scan]
		if !isSettled {
			cost.breadth = noLookup
		}
		return keyCost{max(sum.breadth, cost.breadth), max(sum.scans, cost.scans+1)}
	}
	for _, in := range r.Inputs() {
		sum = c.withSource(sum, in)
	}
	return sum
}

// Prefix returns the characters with which all names begin that match a pattern of k. isWhole says that no longer name matches.
func (k *SystemKey) Prefix(pattern string) (prefix string, isWhole bool) {
	test := patternTest(k.Match)
	switch test {
	case "like":
		isWhole = literalPrefix(pattern+"x", `\`) != literalPrefix(pattern, `\`) && !strings.HasSuffix(pattern, `\`)
	case "~":
		if m := groupedName.FindStringSubmatch(pattern); m != nil {
			return m[1], m[2] == ""
		}
	}
	return prefixTests[test].prefix(pattern, `\`), isWhole
}

// patternTest returns the name of a function in prefixTests. Names have the collation C, whose variant of a function has the same prefix.
func patternTest(f *function.Scalar) string { return strings.TrimPrefix(f.Name, "ascii ") }

// groupedName matches the regular expressions that psql makes of name and name*.
var groupedName = regexp.MustCompile(`^\^\(([^\\.\[\]()*+?{}^$|]+)(\.\*)?\)\$$`)
