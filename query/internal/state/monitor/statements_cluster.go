package monitor

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	statementsTopic runner.Topic[struct{}, []statementReport] = "statements"
	resetTopic      runner.Topic[struct{}, struct{}]          = "reset statements"
	// statementsPatience is how long a node has for its report, which can have 20 MiB.
	statementsPatience = 10 * time.Second
)

// Serve makes the node answer the others.
func (c *Statements) Serve(r *runner.Runner) {
	statementsTopic.Handle(r, func(context.Context, struct{}) ([]statementReport, error) { return c.report(), nil })
	timesTopic.Handle(r, func(context.Context, struct{}) (nodeTimes, error) { return c.nodeTimes(r), nil })
	resetTopic.Handle(r, func(context.Context, struct{}) (struct{}, error) {
		c.clear()
		return struct{}{}, nil
	})
}

// Reset discards the statistics of all live nodes.
func (c *Statements) Reset(ctx context.Context, r *runner.Runner) (err error) {
	c.clear()
	_, err = askAll(ctx, r, resetTopic, statementsPatience)
	return err
}

// Rows returns the rows of pg_stat_statements, summed over all live nodes. After an error they lack the calls at some nodes.
func (c *Statements) Rows(ctx context.Context, r *runner.Runner, v Viewer) (_ [][]value.Value, err error) {
	reports, err := askAll(ctx, r, statementsTopic, statementsPatience)
	if len(reports) == 0 {
		reports = [][]statementReport{c.report()}
	}
	var all []statementReport
	places := map[statementID]int{}
	for _, report := range reports {
		for _, s := range report {
			if i, isKnown := places[s.statementID]; isKnown {
				all[i].merge(&s.callSums)
			} else {
				places[s.statementID], all = len(all), append(all, s)
			}
		}
	}
	list := make([]map[string]any, len(all))
	for i := range all {
		list[i] = all[i].row(v)
	}
	return system.CounterRows("pg_stat_statements", list), err
}

// row returns the statement's row of pg_stat_statements.
func (s *statementReport) row(v Viewer) map[string]any {
	r := map[string]any{
		"userid": cmp.Or(s.Login, catalog.FirstRole), "dbid": v.DatabaseOID(s.Database), "toplevel": true, "query": hiddenQuery,
		"calls": s.Calls, "rows": s.Rows, "total_exec_time": milliseconds(s.Total), "min_exec_time": milliseconds(s.Min),
		"max_exec_time": milliseconds(s.Max), "mean_exec_time": s.mean(), "stddev_exec_time": math.Sqrt(s.Squares / float64(s.Calls)),
		"round_trips": s.Cost.RoundTrips, "retries": s.Cost.Retries, "lock_waits": s.Cost.LockWaits, "lock_wait_time": milliseconds(s.Cost.LockWait),
	}
	if s.Shown == "" { // as in PostgreSQL, when it has discarded the text
		r["query"] = nil
	} else if v.hasPrivilegesOf(s.Login, monitorRole) {
		r["queryid"], r["query"] = s.ID, s.Shown
	}
	return r
}
