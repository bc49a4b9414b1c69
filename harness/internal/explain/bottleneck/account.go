package bottleneck

import (
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// statementNames has the names of a load's statements in findings, by their statementtimes.Shape.
type statementNames map[string]string

func (l *Load) statementNames() statementNames {
	names := statementNames{}
	for _, s := range statementtimes.ByTime(l.Statements) {
		name := s.Short(shownCharacters)
		if place := s.Place(); place != "" {
			name += " (" + place + ")"
		}
		for _, sql := range append(splitStatements(s.Example.SQL), s.Example.SQL) {
			if shape := statementtimes.Shape(sql); shape != "" && names[shape] == "" {
				names[shape] = name
			}
		}
	}
	return names
}

// splitStatements returns the statements of a query string.
func splitStatements(sql string) []string {
	parts := []string{""}
	for kind, text := range sqllex.All(sql) {
		if text == ";" && kind != sqllex.String {
			parts = append(parts, "")
		} else {
			parts[len(parts)-1] += text
		}
	}
	return parts
}

// of returns the name of a statement that the server has shown.
func (n statementNames) of(sql string) string {
	if name := n[statementtimes.Shape(sql)]; name != "" {
		return name
	}
	return short(statementtimes.Normalize(sql))
}

const (
	// minRecognized is the share of the load's calls that must be found by their texts for all other statements to be another program's.
	minRecognized = 0.9
	// minSeen is the share of them that an account needs.
	minSeen = 0.6
	// maxListedBytes is the length beyond which PhantomDB may not list a statement.
	maxListedBytes = 4 << 10
)

// fillFromNodes fills an account with the statements that PhantomDB's nodes have run. It reports false if they have not seen the load.
func (e *Evidence) fillFromNodes(a *accounting.Account, all []serverStatement) bool {
	names, calls := e.statementNames(), float64(e.calls())
	isOurs := func(s serverStatement) bool { return names[statementtimes.Shape(s.query)] != "" }
	var seen, recognized float64
	var unlisted time.Duration
	for _, s := range all {
		seen += s.calls
		if isOurs(s) {
			recognized += s.calls
		} else if s.query == "" {
			unlisted += (&accounting.Account{Parts: s.parts}).Total()
		}
	}
	// A long statement is unlisted, and may have most of the time with few of the calls.
	hasUnlisted := slices.ContainsFunc(e.Statements, func(s statementtimes.Statement) bool { return len(s.Example.SQL) > maxListedBytes })
	for _, s := range all {
		isForeign := calls > 0 && recognized >= minRecognized*calls && !isOurs(s)
		if isForeign && (s.query != "" || !hasUnlisted) {
			continue
		}
		name := names.of(s.query)
		for _, p := range s.parts {
			p.Statement = name
			a.Add(p)
		}
	}
	return seen >= minSeen*calls || unlisted >= e.clientTime()/10
}

// calls returns the number of SQL statements that the clients have sent.
func (l *Load) calls() (n int64) {
	for _, s := range l.Statements {
		if s.Example.SQL != "" {
			n += s.Count
		}
	}
	return n
}

// addClientTime adds the time of the clients that the server has not seen. roundTrip is the least time of an empty request.
func (e *Evidence) addClientTime(a *accounting.Account, roundTrip time.Duration) {
	for _, s := range e.Statements {
		if isPause(s.Text) {
			a.Add(accounting.Part{Statement: s.Short(shownCharacters), State: accounting.Client, Time: s.Total})
		}
	}
	rest := e.clientTime() - a.Total()
	// On full CPUs the clients wait for them too, and so do requests to PostgreSQL, which cannot tell when they have arrived.
	if a.Generator != nil && a.Generator.IsMachineSaturated() {
		queued := max(0, rest-roundTrip*time.Duration(max(e.calls(), e.Transactions)))
		a.Add(accounting.Part{State: accounting.CPUWait, Time: queued})
		rest -= queued
	}
	a.Add(accounting.Part{State: accounting.Client, Time: rest})
}
