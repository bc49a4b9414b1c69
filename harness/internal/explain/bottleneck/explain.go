package bottleneck

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

const (
	// maxPlans statements are explained, if each has at least minPlanShare of the clients' time.
	maxPlans     = 3
	minPlanShare = 0.1
	// The script of each runs up to traceRuns times, but not again after traceTime.
	traceRuns, traceTime = 5, 300 * time.Millisecond
)

// explainSlowest diagnoses the statements that took most time.
func (o *Observer) explainSlowest(ctx context.Context, e *Evidence) (plans []Plan) {
	schema, err := diagnosis.ReadSchema(ctx, o.conn)
	if err != nil {
		return nil
	}
	tracer, err := trace.Open(ctx, o.server.Nodes[0], queryTimeout)
	if err != nil {
		return nil
	}
	defer tracer.Close(ctx)
	var traced []trace.Statement
	for _, s := range statementtimes.ByTime(e.Statements) {
		if len(plans) == maxPlans || e.shareOf(&s) < minPlanShare {
			break
		}
		isSame := func(t trace.Statement) bool { return t.Key == s.Key }
		if !slices.ContainsFunc(traced, isSame) {
			traced = append(traced, e.trace(ctx, tracer, s)...)
		}
		p := Plan{Statement: s}
		if i := slices.IndexFunc(traced, isSame); i >= 0 {
			p.Problems = schema.Diagnose(&traced[i])
		}
		plans = append(plans, p)
	}
	return plans
}

// trace returns the traces of the script with a statement, or that of a statement of a log. A lost session only leaves them incomplete.
func (l *Load) trace(ctx context.Context, tracer *trace.Tracer, s statementtimes.Statement) []trace.Statement {
	i := slices.IndexFunc(l.Scripts, func(script *pgbench.Script) bool { return script.Has(s.Key) })
	if i < 0 {
		one, _ := tracer.Example(ctx, s)
		return []trace.Statement{one}
	}
	script, _ := tracer.Script(ctx, l.Client.Fork(uint64(i)), l.Scripts[i], traceRuns, traceTime)
	return script.Statements
}
