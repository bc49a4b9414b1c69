package gate

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// acceptFlags are the values of --accept.
type acceptFlags []string

func (f *acceptFlags) String() string { return strings.Join(*f, "; ") }

// Set implements flag.Value.
func (f *acceptFlags) Set(text string) error {
	if len(strings.Fields(text)) < 2 {
		return errors.New("expected a benchmark and a reason, such as 'Put allocs/op a checksum is worth it'")
	}
	*f = append(*f, text)
	return nil
}

// An acceptance is a text that accepts regressions. source says where it is from.
type acceptance struct{ source, text string }

// readAcceptances collects those of --accept, and of the messages of the commits between base and head.
func (m *gateRun) readAcceptances(ctx context.Context) error {
	for _, text := range m.spec.accept {
		m.acceptances = append(m.acceptances, acceptance{"--accept", text})
	}
	if m.Sides[0].Rev == "" || m.Sides[1].Rev == "" {
		return nil // folders have no commits between them
	}
	text, err := m.Git(ctx, "log", "--reverse", "--no-show-signature", "--format=%B", m.Sides[0].Rev+".."+m.Sides[1].Rev)
	for _, line := range threshold.AcceptedIn(text) {
		m.acceptances = append(m.acceptances, acceptance{threshold.AcceptKey, line})
	}
	return err
}

// isAccepted reports whether a regression of a row is intended.
func (m *gateRun) isAccepted(r *regression.Row) bool {
	return slices.ContainsFunc(m.acceptances, func(x acceptance) bool {
		q := m.QuantityOf(r)
		a := threshold.ParseAcceptance(x.text, m.ModuleName(), []threshold.Quantity{q})
		return a.Reason != "" && a.Matches(q)
	})
}

// acceptRegressions marks the rows that are accepted.
func (m *gateRun) acceptRegressions(rows []*regression.Row) {
	for _, a := range m.acceptances {
		m.acceptRows(a.source, a.text, rows)
	}
}

// acceptRows sets Accepted in the rows that a text names and that fail the gate, except those of a benchmark that fails. A text without a
// reason accepts nothing. It adds a remark for such a text, and for one that names no row. source says where the text is from.
func (m *gateRun) acceptRows(source, text string, rows []*regression.Row) {
	all := make([]threshold.Quantity, len(rows))
	for i, r := range rows {
		all[i] = m.QuantityOf(r)
	}
	a, named := threshold.ParseAcceptance(text, m.ModuleName(), all), false
	for i, r := range rows {
		if !a.Matches(all[i]) {
			continue
		}
		named = true
		if a.Reason != "" && failsGate(r, m.spec.strict) && (r.Verdict != verdict.Invalid || r.Note == experiment.EditedNote) {
			r.Accepted = a.Reason
		}
	}
	switch {
	case !named:
		m.Remark("%s: %s: no benchmark that was compared has this name, or this unit", source, text)
	case a.Reason == "":
		m.Remark("%s: %s: expected a reason after the name; nothing is accepted", source, text)
	}
}
