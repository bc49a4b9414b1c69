package query

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

func formatMillis(d time.Duration) string { return fmt.Sprintf("%.3f ms", float64(d)/1e6) }

// maxRejected is the number of rejected join methods that the text format lists.
const maxRejected = 3

// joinMethods returns the join methods that the optimizer has compared. The first is the chosen one.
func joinMethods(r plan.Rel) []plan.Alternative {
	if j, ok := r.(interface{ Alternatives() []plan.Alternative }); ok {
		return j.Alternatives()
	}
	return nil
}

// formatAlternatives lists join methods with their costs.
func formatAlternatives(list []plan.Alternative) string {
	text := make([]string, len(list))
	for i, a := range list {
		text[i] = fmt.Sprintf("%v %.0f", a.Way, a.Cost)
	}
	return strings.Join(text, ", ")
}

// lines returns the rows of the result of EXPLAIN.
func (x *explanation) lines() ([]string, error) {
	switch {
	case x.plan == nil && x.json:
		return []string{"[{}]"}, nil
	case x.plan == nil:
		return []string{"the statement runs no plan"}, nil
	case x.json:
		b, err := json.MarshalIndent([]any{x.document()}, "", "  ")
		if err != nil {
			return nil, fmt.Errorf("query: explain: %w", err)
		}
		return []string{string(b)}, nil
	}
	text := x.operatorText()
	for _, part := range x.parts {
		text += strings.TrimSpace(fmt.Sprintf("with %s: %s %s", part.name, strings.ToLower(part.plan.command), targetOf(part.plan).Name)) + "\n"
		for line := range strings.Lines(part.operatorText()) {
			text += "  " + line
		}
	}
	return strings.Split(strings.TrimSuffix(text+x.summary(), "\n"), "\n"), nil
}

// operatorText returns the operators in text format.
func (x *explanation) operatorText() string {
	q := x.plan.query
	rows := q.estimates()
	text := plan.Explain(q.Rel, func(r plan.Rel) string {
		var notes []string
		if rows != nil {
			notes = append(notes, fmt.Sprintf("about %.0f rows", rows(r)))
		}
		if ways := joinMethods(r); len(ways) > 0 {
			notes = append(notes, fmt.Sprintf("%v costs %.0f", ways[0].Way, ways[0].Cost))
			if ways = ways[1:]; len(ways) > 0 {
				notes = append(notes, "rejected: "+formatAlternatives(ways[:min(len(ways), maxRejected)]))
			}
		}
		if x.report != nil {
			if c, ok := x.report.Of(r); ok {
				notes = append(notes, fmt.Sprintf("%d rows in %d batches, %s", c.Rows, c.Batches, formatMillis(c.Time)))
				if s, ok := r.(*plan.BloomProbe); ok {
					input, _ := x.report.Of(s.Input)
					notes = append(notes, fmt.Sprintf("%d rows left out", input.Rows-c.Rows))
				}
				if c.Spilled > 0 {
					notes = append(notes, fmt.Sprintf("%d bytes spilled to disk", c.Spilled))
				}
			}
		}
		if len(notes) == 0 {
			return ""
		}
		return "  (" + strings.Join(notes, "; ") + ")"
	})
	if x.dist {
		text += x.bucketText(q)
	}
	return text
}

// summary returns the last lines of the text format.
func (x *explanation) summary() (text string) {
	q, run := x.plan.query, x.run
	if x.analyze {
		text += fmt.Sprintf("round trips: %d\n", run.RoundTrips)
		if run.LockWaits > 0 {
			text += fmt.Sprintf("lock waits: %d, %s\n", run.LockWaits, formatMillis(run.LockWait))
		}
		if len(x.earlierTries) > 0 {
			text += "earlier tries: " + describeParts(x.earlierTries) + "\n"
		}
		text += "time: " + describeParts(run.parts) + "\n"
		text += "execution: " + formatMillis(run.took) + "\n"
	}
	if x.verify && !isVerifiable(q) {
		text += "not verified: it calls volatile functions, so the reference evaluator has another answer\n"
	} else if x.undecided {
		text += undecidedVerification + "\n"
	} else if x.verify {
		text += "verified: the reference evaluator has the same answer at the same timestamp\n"
	}
	return text
}

// bucketText returns the lines of EXPLAIN (DIST): for each Gather how many buckets it asked, and what each did.
func (x *explanation) bucketText(q *plannedQuery) string {
	var b strings.Builder
	n := 0
	var visit func(plan.Rel)
	visit = func(r plan.Rel) {
		if g, ok := r.(*plan.Gather); ok {
			n++
			buckets := map[int]bool{} // a lookup join can read a bucket several times
			var lines strings.Builder
			for _, f := range x.report.Fragments {
				if f.Gather != g {
					continue
				}
				buckets[f.Bucket] = true
				fmt.Fprintf(&lines, "  bucket %d: %d rows read, %d returned, %d bytes, %s", f.Bucket, f.Scan.Rows, f.Rows, f.Bytes, formatMillis(f.Time))
				if f.Scan.Columns+f.Scan.Skipped > 0 {
					lines.WriteString(", as columns")
				}
				if f.Scan.Skipped > 0 {
					fmt.Fprintf(&lines, ", %d groups left out", f.Scan.Skipped)
				}
				for _, r := range slices.Compact(slices.Clone(f.Replicas)) {
					fmt.Fprintf(&lines, ", on node %d (%s)", r.Node, map[bool]string{true: "leader", false: "follower"}[r.Leads])
				}
				switch {
				case f.Parts == 0:
					lines.WriteString(", rows were read by the gateway node")
				case f.Parts > 1:
					fmt.Fprintf(&lines, ", in %d parts", f.Parts)
				}
				lines.WriteString("\n")
			}
			queried := len(buckets)
			fmt.Fprintf(&b, "gather %d: %d of %d buckets were asked", n, queried, g.Group.Buckets)
			if queried == 0 && len(g.Sent) > 0 {
				b.WriteString(": joined on the gateway node")
			} else if queried == 0 {
				b.WriteString(": rows were read by their keys")
			} else if queried < g.Group.Buckets {
				b.WriteString(": a predicate excludes the others")
			}
			b.WriteString("\n" + lines.String())
		}
		for _, input := range r.Inputs() {
			visit(input)
		}
	}
	visit(q.Rel)
	return b.String()
}

// An operatorDocument is an operator in JSON, with its inputs.
type operatorDocument struct {
	Operator  string              `json:"operator"`
	Estimated float64             `json:"estimatedRows,omitempty"`
	Ways      []plan.Alternative  `json:"ways,omitempty"` // see joinMethods
	Actual    *exec.Counts        `json:"actual,omitempty"`
	Buckets   []exec.Fragment     `json:"buckets,omitempty"`
	SQL       plan.OperatorSQL    `json:"sql,omitzero"`
	Inputs    []*operatorDocument `json:"inputs,omitempty"`
}

// A relationDocument names a relation by PostgreSQL's keys. Applications search a plan for them, to check which tables a query reads.
type relationDocument struct {
	Name   string `json:"Relation Name"`
	Schema string
}

// targetOf returns the table that a statement changes, if any.
func targetOf(p *compiled) relationDocument {
	if p.change == nil {
		return relationDocument{}
	}
	return relationDocument{p.change.Table.Name, p.change.Table.SchemaName()}
}

// relationsIn returns all tables that a statement reads or changes, also through views.
func relationsIn(q *plan.Query) (list []relationDocument) {
	add := func(r relationDocument) {
		if !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	for _, t := range q.Tables {
		if !t.IsView() {
			add(relationDocument{t.Name, t.SchemaName()})
		}
	}
	for _, r := range q.SystemTables {
		add(relationDocument{r.Name, r.Schema})
	}
	return list
}

// describePlan returns the operators of a query. report is nil unless it has run.
func describePlan(q *plannedQuery, report *exec.Report, x explainOptions) *operatorDocument {
	var names *plan.Names
	if x.verbose {
		names = plan.NamesOf(q.Rel)
	}
	rows := q.estimates()
	var describe func(r plan.Rel) *operatorDocument
	describe = func(r plan.Rel) *operatorDocument {
		d, inputs := &operatorDocument{Operator: plan.Line(r), Ways: joinMethods(r)}, r.Inputs()
		if rows != nil {
			d.Estimated = rows(r)
		}
		if x.verbose {
			d.SQL, inputs = names.Describe(r, q.bound), plan.InputsAndSubqueries(r)
		}
		if report != nil {
			if c, ok := report.Of(r); ok {
				d.Actual = &c
			}
			for _, f := range report.Fragments {
				if x.dist && plan.Rel(f.Gather) == r {
					d.Buckets = append(d.Buckets, f)
				}
			}
		}
		for _, input := range inputs {
			d.Inputs = append(d.Inputs, describe(input))
		}
		return d
	}
	return describe(q.Rel)
}

// document returns the plan of an EXPLAIN with FORMAT JSON, which like PostgreSQL's is the only element of an array.
func (x *explanation) document() any {
	p, run := x.plan, x.run
	q, target := p.query, relationDocument{}
	if x.verbose {
		target = targetOf(p)
	}
	return struct {
		Plan           *operatorDocument  `json:"plan"`
		Target         relationDocument   `json:"target,omitzero"`
		Nested         []nestedDocument   `json:"nested,omitempty"`
		Relations      []relationDocument `json:"relations,omitempty"`
		Millis         float64            `json:"executionMillis,omitempty"`
		Verified       bool               `json:"verified,omitempty"`
		RoundTrips     int64              `json:"roundTrips,omitempty"`
		LockWaits      int64              `json:"lockWaits,omitempty"`
		LockWaitMillis float64            `json:"lockWaitMillis,omitempty"`
		Time           []partDocument     `json:"time,omitempty"`
		EarlierTries   []partDocument     `json:"earlierTries,omitempty"`
	}{
		describePlan(q, x.report, x.explainOptions), target, x.nested.documents(x.explainOptions), relationsIn(q.bound), float64(run.took) / 1e6, x.verify && isVerifiable(q) && !x.undecided,
		run.RoundTrips, run.LockWaits, float64(run.LockWait) / 1e6, partDocuments(run.parts), partDocuments(x.earlierTries),
	}
}
