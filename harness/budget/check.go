package budget

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// Check fails t unless each count of an operation equals its budget. With -budget.update it records the counts instead, but
// fails for a rise without a reason. The name of the operation has no spaces.
func (f *File) Check(t testing.TB, operation string, counts Counts) {
	t.Helper()
	f.check(t, operation, counts, nil)
}

// CheckSizes is Check for an operation whose cost must not depend on the size of the data. small and large are its counts
// at two sizes. They must be equal, except for the known violations in the file, which have budgets of their own.
func (f *File) CheckSizes(t testing.TB, operation string, small, large Counts) {
	t.Helper()
	if a, b := slices.Sorted(maps.Keys(small)), slices.Sorted(maps.Keys(large)); !slices.Equal(a, b) {
		t.Errorf("%s: the two sizes have different counters: %v and %v", operation, a, b)
		return
	}
	f.check(t, operation, small, large)
}

func (f *File) check(t testing.TB, operation string, small, large Counts) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	report := func(problem string) {
		if t.Helper(); problem != "" {
			t.Error(problem)
		}
	}
	if len(small) == 0 {
		report(operation + ": there are no counts to check")
	}
	for _, counter := range slices.Sorted(maps.Keys(small)) {
		switch {
		case !isName(operation) || !isName(counter):
			report(fmt.Sprintf("operation %q, counter %q: expected names without spaces, # and @", operation, counter))
		case small[counter] < 0 || large[counter] < 0:
			report(fmt.Sprintf("%s %s: the count is negative: a counter must only grow", operation, counter))
		case !f.checksMemory && isMemory(counter):
			f.ignore(operation, counter)
		default:
			report(f.checkCount(operation, counter, small[counter]))
			if large != nil {
				report(f.checkGrowth(operation, counter, small[counter], large[counter]))
			}
		}
	}
}

func isName(s string) bool {
	return s != "" && !strings.ContainsAny(s, "#@") && !strings.ContainsFunc(s, unicode.IsSpace)
}

// ignore keeps the lines of a counter that this build cannot check.
func (f *File) ignore(operation, counter string) {
	for _, name := range []string{counter, counter + largeSuffix} {
		if l := f.find(operation, name); l != nil {
			l.checked = true
		}
	}
}

// tinyBlockBytes is the size of the blocks into which the runtime packs small objects. Where one block ends differs
// between runs.
const tinyBlockBytes = 16

// matches reports whether two counts are equal within the tolerance of their counter.
func matches(counter string, want, got int64) bool {
	if strings.TrimSuffix(counter, largeSuffix) == Bytes {
		return max(want-got, got-want) <= max(want/100, tinyBlockBytes)
	}
	return want == got
}

// checkCount returns the problem with a count, or "".
func (f *File) checkCount(operation, counter string, got int64) string {
	l := f.find(operation, counter)
	switch {
	case l == nil:
		l = &line{operation: operation, counter: counter, budget: got, release: unreleased, checked: true}
		if !f.update {
			return f.describe(l, "%d has no budget: record it with -%s", got, updateFlag)
		}
		f.add(l)
		return ""
	case l.checked:
		return f.describe(l, "is checked twice: each operation needs a name of its own")
	}
	return f.compare(l, got)
}

// checkGrowth returns the problem with the counts of two sizes, or "".
func (f *File) checkGrowth(operation, counter string, small, large int64) string {
	base, known := f.find(operation, counter), f.find(operation, counter+largeSuffix)
	if base == nil {
		base = &line{operation: operation, counter: counter, release: unreleased}
	}
	switch equal := matches(counter, small, large); {
	case known == nil && equal:
		return ""
	case known == nil:
		return f.describe(base, "%d at the smaller size and %d at the larger one: the cost must not depend on the size", small, large)
	case equal && f.update:
		f.remove(known)
		return ""
	case equal:
		return f.describe(known, "is %d at both sizes now: remove the known violation with -%s", small, updateFlag)
	case base.release != unreleased && (known.release == unreleased || matches(counter, base.release, known.release)):
		return f.describe(known, "the release had equal counts at both sizes, and the known violations may only shrink")
	}
	return f.compare(known, large)
}

// compare returns the problem with a count that has a budget, or "". An update records the count if the rules allow it.
func (f *File) compare(l *line, got int64) string {
	l.checked = true
	if matches(l.counter, l.budget, got) {
		got = l.budget
	}
	switch {
	case got > l.budget && !l.hasNewReason():
		return f.describe(l, "rose from %d to %d: remove the additional work, or end the line with a new reason and use -%s", l.budget, got, updateFlag)
	case f.update:
		l.record(got)
	case got > l.budget:
		return f.describe(l, "rose from %d to %d: record that and its reason with -%s", l.budget, got, updateFlag)
	case got < l.budget:
		return f.describe(l, "fell from %d to %d: lower the budget with -%s", l.budget, got, updateFlag)
	}
	if !l.isJustified() {
		return f.describe(l, "the budget of %d is above the release's %d: end the line with a reason", l.budget, l.release)
	}
	return ""
}

// record sets the budget. It marks a new reason as used, and drops one that a fall has made unnecessary.
func (l *line) record(count int64) {
	fell := count < l.budget
	l.budget = count
	switch {
	case fell && count <= l.release:
		l.reason = ""
	case l.hasNewReason():
		l.reason += fmt.Sprintf(" [%d]", count)
	}
}
