package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// nestedPlans collects the queries that run inside a statement of EXPLAIN (ANALYZE, VERBOSE, FORMAT JSON): those of its functions, triggers
// and foreign keys.
type nestedPlans struct {
	list []*nestedPlan
	// Only a superuser sees the queries that run as another role than the statement's: their conditions can have secrets.
	role        uint32
	isSuperuser bool
}

// A nestedPlan has the sums over all runs of a query.
type nestedPlan struct {
	query        *plannedQuery
	sql          string
	isForeignKey bool
	calls        int
	report       exec.Report
}

// These bound the memory for a function that builds its statements at run time, or calls one very often.
const maxNestedPlans, maxNestedFragments = 100, 1000

// reportFor counts a run of a query, and returns the report for its operators. That is nil if the query is not collected.
func (all *nestedPlans) reportFor(st *statement, q *plannedQuery) *exec.Report {
	// The query of a foreign key runs as its table's owner, but has only the keys that the role has changed.
	if !all.isSuperuser && st.session.identity.ContextRole() != all.role && (st.foreign == nil || st.session.calls.triggerDepth > 1) {
		return nil
	}
	i := slices.IndexFunc(all.list, func(p *nestedPlan) bool { return p.query == q })
	if i < 0 && len(all.list) == maxNestedPlans {
		return nil
	}
	if i < 0 {
		i, all.list = len(all.list), append(all.list, &nestedPlan{query: q, sql: st.sql, isForeignKey: st.foreign != nil})
	}
	p := all.list[i]
	p.calls++
	p.report.Fragments = p.report.Fragments[:min(len(p.report.Fragments), maxNestedFragments)]
	return &p.report
}

// runReported is runQuery with a report for this run alone.
func (st *statement) runReported(ctx context.Context, tx *txn.Tx, q *plannedQuery, now value.Value, into *outlet, report *exec.Report) ([][]value.Value, error) {
	st.report = report
	defer func() { st.report = nil }()
	return st.runQuery(ctx, tx, q, now, into)
}

// A nestedDocument is a nestedPlan in JSON.
type nestedDocument struct {
	Query        string            `json:"query"`
	IsForeignKey bool              `json:"foreignKey,omitempty"`
	Calls        int               `json:"calls"`
	Plan         *operatorDocument `json:"plan"`
}

func (all *nestedPlans) documents(x explainOptions) (list []nestedDocument) {
	for _, p := range all.list {
		list = append(list, nestedDocument{p.sql, p.isForeignKey, p.calls, describePlan(p.query, &p.report, x)})
	}
	return list
}
