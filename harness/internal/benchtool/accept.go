package benchtool

import (
	"context"
	"strings"

	"github.com/phantomdb/phantomdb/harness/gate"
)

// acceptKey begins the lines at the end of a commit message that accept a regression.
const acceptKey = "Benchmark-Accept"

// An acceptance is a commit trailer that accepts a regression.
type acceptance struct{ text, pkg, name, reason string }

// parseAcceptance parses a benchmark, optionally with its package, and a reason. packages reports whether a
// package was measured.
func parseAcceptance(text string, packages func(name string) bool) acceptance {
	a := acceptance{text: text}
	first, rest, _ := strings.Cut(text, " ")
	if packages(first) {
		a.pkg = first
		first, rest, _ = strings.Cut(strings.TrimSpace(rest), " ")
	}
	a.name, a.reason = strings.TrimPrefix(first, "Benchmark"), strings.TrimSpace(rest)
	return a
}

// matches reports whether the trailer names the benchmark of a row. A name that ends in * is a prefix.
func (a *acceptance) matches(r *gate.Row, module string) bool {
	if a.pkg != "" && !isPackage(a.pkg, r.Package, module) {
		return false
	}
	if below, ok := strings.CutSuffix(a.name, "*"); ok {
		return strings.HasPrefix(r.Benchmark, below)
	}
	return a.name == r.Benchmark
}

// isPackage reports whether a name refers to a package: by import path, by its short form in the table, or by
// folder.
func isPackage(name, pkg, module string) bool {
	return name == pkg || name == shortPackage(pkg) || strings.HasPrefix(name, ".") && strings.TrimSuffix(name, "/") == "."+strings.TrimPrefix(pkg, module)
}

// acceptRegressions marks the rows that trailers of the commits between base and head accept.
func (m *gateRun) acceptRegressions(ctx context.Context, rows []*gate.Row) error {
	if m.sides[0].rev == "" || m.sides[1].rev == "" {
		return nil // folders have no commits between them
	}
	text, err := m.git(ctx, "log", "--reverse", "--format=%(trailers:key="+acceptKey+",valueonly,unfold)", m.sides[0].rev+".."+m.sides[1].rev)
	if err != nil {
		return err
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		a := parseAcceptance(line, func(name string) bool {
			for _, r := range rows {
				if isPackage(name, r.Package, m.moduleName()) {
					return true
				}
			}
			return false
		})
		m.acceptRows(&a, rows)
	}
	return nil
}

// acceptRows sets Accepted in the rows that a trailer names and that fail the gate, except invalid ones. A trailer without a
// reason accepts nothing. It adds a remark for such a trailer, and for one that names no row.
func (m *gateRun) acceptRows(a *acceptance, rows []*gate.Row) {
	named := false
	for _, r := range rows {
		if !a.matches(r, m.moduleName()) {
			continue
		}
		if named = true; a.reason != "" && failsGate(r, m.spec.strict) && r.Verdict != gate.Invalid {
			r.Accepted = a.reason
		}
	}
	switch {
	case !named:
		m.addRemark("%s: %s: no benchmark that was compared has this name", acceptKey, a.text)
	case a.reason == "":
		m.addRemark("%s: %s: expected a reason after the name; nothing is accepted", acceptKey, a.text)
	}
}
