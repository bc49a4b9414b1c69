package tune

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A checkup is the diagnosis of the workload in a configuration.
type checkup struct {
	// Statements are ordered by their time, the longest first.
	Statements []diagnosed
	footprint
}

// A diagnosed statement has its time with one client, and its problems.
type diagnosed struct {
	statementtimes.Key
	Share    float64
	Mean     time.Duration
	Example  string
	Outline  string
	Problems []diagnosis.Problem
}

// A footprint is what the traces of a workload have touched.
type footprint struct {
	Outlines string
	Work     trace.Work
	// Indexes are the names of those that plans have used, and Changed the tables that statements have written.
	Indexes []string
	Changed []trace.Relation
}

// Each script is traced up to traceRuns times, but not again after traceTime.
const traceRuns, traceTime = 12, 500 * time.Millisecond

// trace traces the workload in a configuration.
func (t *tuner) trace(ctx context.Context, c configuration) (all []trace.Statement, err error) {
	if err := t.apply(ctx, c); err != nil {
		return nil, err
	}
	tracer, err := t.copy.Tracer(ctx, t.copy.config(), t.trials.Timeout())
	if err != nil {
		return nil, err
	}
	defer tracer.Close(ctx)
	const allRuns, leastRuns = 1200, 3 // each candidate traces all scripts again
	runs := min(max(allRuns/max(len(t.statements), 1), leastRuns), traceRuns)
	scripts, err := t.trials.Trace(ctx, t.copy.config(), tracer, runs, traceTime, t.statements)
	for _, s := range scripts {
		all = append(all, s.Statements...)
	}
	return all, err
}

func footprintOf(statements []trace.Statement) (f footprint) {
	for _, s := range statements {
		if len(s.Executions) == 0 {
			continue
		}
		f.Outlines += strings.Join(s.Executions[0].Outline(), "\n")
		f.Work.Add(s.Executions[0].Work, 1)
		for _, e := range s.Executions {
			for _, p := range e.Plans {
				for n := range p.Root.All() {
					f.Indexes = append(f.Indexes, n.Index)
				}
			}
			for _, w := range e.Tables {
				if w.Changes && !slices.Contains(f.Changed, w.Relation) {
					f.Changed = append(f.Changed, w.Relation)
				}
			}
		}
	}
	f.Indexes = slices.Compact(slices.Sorted(slices.Values(f.Indexes)))
	return f
}

func readSchema(ctx context.Context, config *pgconn.Config) (schema *diagnosis.Schema, err error) {
	if err := sqladdress.With(ctx, config, func(conn *pgconn.PgConn) (err error) {
		schema, err = diagnosis.ReadSchema(ctx, conn)
		return err
	}); err != nil {
		return nil, fmt.Errorf("reading the schema: %w", err)
	}
	return schema, nil
}

// checkup diagnoses the workload with the confirmed changes.
func (t *tuner) checkup(ctx context.Context) (checkup, error) {
	return remember(t.journal, fmt.Sprint("diagnosis: ", t.best), func() (c checkup, err error) {
		t.progress.SetText("reading the plans")
		times := t.statements
		if len(t.best) > 0 {
			trial, err := t.run(ctx, t.best, 1, uint64(len(t.journal.Results)))
			if err != nil {
				return c, err
			}
			times = statementtimes.ByTime(trial.Statements)
		}
		t.needsNewData = true
		traced, err := t.trace(ctx, t.best)
		if err != nil {
			return c, err
		}
		schema, err := t.schemaOfCopy(ctx)
		if err != nil {
			return c, err
		}
		total := max(statementtimes.Sum(times), 1)
		for _, s := range traced {
			d := diagnosed{Key: s.Key, Problems: schema.Diagnose(&s)}
			if e := s.Heaviest(); e != nil {
				d.Example, d.Outline = e.Example.SQL, strings.Join(e.Outline(), "\n")
			}
			if i := slices.IndexFunc(times, func(timed statementtimes.Statement) bool { return timed.Key == s.Key }); i >= 0 {
				d.Share, d.Mean = float64(times[i].Total)/float64(total), times[i].Mean()
			}
			c.Statements = append(c.Statements, d)
		}
		slices.SortStableFunc(c.Statements, func(a, b diagnosed) int { return cmp.Compare(b.Share, a.Share) })
		c.footprint = footprintOf(traced)
		return c, nil
	})
}

// schemaOfCopy reads the catalog of the copy. Only the user's database knows how much its tables have changed since their statistics.
func (t *tuner) schemaOfCopy(ctx context.Context) (*diagnosis.Schema, error) {
	schema, err := readSchema(ctx, t.copy.config())
	if err != nil {
		return nil, err
	}
	for _, table := range schema.Tables {
		original, renewal := t.schema.Find(table.Relation), diagnosis.Fix{Table: table.Root().TableName, Analyze: true}.String()
		table.IsStale = original != nil && original.IsStale && !slices.ContainsFunc(t.best, func(c change) bool { return c.Title == renewal })
	}
	return schema, nil
}

// A slowStatement takes much of the time with all confirmed changes.
type slowStatement struct {
	Place    string        `json:"place,omitempty"`
	Text     string        `json:"text"`
	Share    float64       `json:"share"`
	Mean     time.Duration `json:"mean_ns"`
	Evidence []string      `json:"evidence,omitempty"`
}

const (
	// Up to maxSlow statements are named, from slowShare of the time on.
	maxSlow, slowShare = 5, 0.05
	// manyRoundTrips between the nodes of the user's cluster are named.
	manyRoundTrips = 3
)

// findStillSlow adds the statements that take most of the time in the end, with what the diagnosis knows of them.
func (t *tuner) findStillSlow(ctx context.Context) error {
	c, err := t.checkup(ctx)
	var trips trace.RoundTrips
	if err == nil && t.source.IsPhantomDB {
		err = sqladdress.With(ctx, t.source.Config, func(conn *pgconn.PgConn) error {
			trips = trace.ReadRoundTrips(ctx, conn)
			return nil
		})
	}
	for _, d := range c.Statements {
		for _, p := range d.Problems {
			if p.Question != "" && d.Share >= minShare {
				t.report.note("%s: %s", d.Place(), p.Question)
			}
		}
	}
	for _, d := range c.Statements[:min(len(c.Statements), maxSlow)] {
		if d.Share < slowShare {
			break
		}
		s := slowStatement{Place: d.Place(), Text: shownText(d.Key), Share: d.Share, Mean: d.Mean}
		for _, p := range d.Problems {
			s.Evidence = append(s.Evidence, errorkinds.Printable(strings.Join(p.Evidence, "; ")))
		}
		if n := trips.Mean(d.Example, nil); n >= manyRoundTrips {
			s.Evidence = append(s.Evidence, "on your cluster it takes "+textfmt.Digits(n, 2)+" round trips between nodes")
		}
		t.report.StillSlow = append(t.report.StillSlow, s)
	}
	return err
}
