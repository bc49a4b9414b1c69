package sqlgate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// A side is a database with the scripts that run on it, and what they have done there.
type side struct {
	name   string
	config *pgconn.Config
	trials *sqlload.Trials
	copied dbcopy.Copy // nil for a server of the user

	schema       *diagnosis.Schema
	catalog      schemadiff.Catalog // nil without a migration
	dependencies schemadiff.Dependencies
	scripts      []trace.Script
	// alone are the runs with one client, which time statements: with more, a slow one delays all others. together are those with all
	// clients, which show what they wait for each other.
	alone, together []sqlload.Trial
	// trips are those between PhantomDB's nodes, before the runs and after the last one.
	trips [2]trace.RoundTrips
}

// Each script is traced up to traceRuns times, but not again after traceTime. Many scripts share totalTraces, down to minTraceRuns each.
const traceRuns, minTraceRuns, totalTraces, traceTime = 20, 4, 1000, 2 * time.Second

// readSchema reads the tables, and for a migration all objects.
func (s *side) readSchema(ctx context.Context, hasMigration bool) error {
	return sqladdress.With(ctx, s.config, func(conn *pgconn.PgConn) (err error) {
		if s.schema, err = diagnosis.ReadSchema(ctx, conn); err == nil && hasMigration {
			s.catalog, err = schemadiff.Read(ctx, conn, s.schema.IsPhantomDB)
			s.dependencies = s.catalog.Dependencies()
		}
		return err
	})
}

// root returns the table whose partition another is, or that one.
func (s *side) root(table trace.Relation) trace.Relation {
	if t := s.schema.Find(table); t != nil {
		return t.Root().Relation
	}
	return table
}

// table returns a table, or an empty one.
func (s *side) table(name trace.Relation) *diagnosis.Table {
	return cmp.Or(s.schema.Find(name), &diagnosis.Table{})
}

// index returns an index of a table, or a zero one.
func (s *side) index(table trace.Relation, name string) diagnosis.Existing {
	for _, x := range s.table(table).Indexes {
		if x.Name == name {
			return x
		}
	}
	return diagnosis.Existing{}
}

// replacement returns the name of an index of a table that does all that another does, or "".
func (s *side) replacement(table trace.Relation, other diagnosis.Existing) string {
	for _, x := range s.table(table).Indexes {
		if x.Replaces(other) {
			return x.Name
		}
	}
	return ""
}

// trace reads the plans and the counts. A first round fills the caches of the session and of the server, and logs the images of the pages
// that the first runs write.
func (s *side) trace(ctx context.Context, runs int) (err error) {
	open := trace.Open
	if s.copied != nil {
		open = s.copied.Tracer
	}
	tracer, err := open(ctx, s.config, s.trials.Timeout())
	if err != nil {
		return err
	}
	defer tracer.Close(ctx)
	for _, runs := range []int{runs / minTraceRuns, runs} {
		if s.scripts, err = s.trials.Trace(ctx, s.config, tracer, runs, traceTime, nil); err != nil {
			return err
		}
	}
	err = s.readRoundTrips(ctx)
	s.trips[0] = s.trips[1]
	return err
}

// run adds a run with one client, or one with all.
func (s *side) run(ctx context.Context, pair int, isAlone bool) error {
	to, clients, seed := &s.together, s.trials.Clients(), uint64(2*pair+1)
	if isAlone {
		to, clients, seed = &s.alone, 1, seed+1
	}
	t, err := s.trials.RunScripts(ctx, s.config, clients, seed)
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	*to = append(*to, t)
	return nil
}

// readRoundTrips reads the round trips after the runs so far.
func (s *side) readRoundTrips(ctx context.Context) error {
	if !s.schema.IsPhantomDB {
		return nil
	}
	return sqladdress.With(ctx, s.config, func(conn *pgconn.PgConn) error {
		s.trips[1] = trace.ReadRoundTrips(ctx, conn)
		return nil
	})
}

// timed returns the times of a statement in a run, which are zero if it has not run.
func timed(t sqlload.Trial, key statementtimes.Key) statementtimes.Statement {
	if i := slices.IndexFunc(t.Statements, func(s statementtimes.Statement) bool { return s.Key == key }); i >= 0 {
		return t.Statements[i]
	}
	return statementtimes.Statement{}
}

// failures returns how often a statement has run and failed in all runs and traces, and an error of it.
func (s *side) failures(st *trace.Statement) (runs, failed int64, text string) {
	runs, failed, text = int64(st.Calls), int64(st.Failed), st.Error
	for _, t := range slices.Concat(s.alone, s.together) {
		x := timed(t, st.Key)
		if runs, failed = runs+x.Count, failed+x.Failed; text == "" {
			text = x.FirstError
		}
	}
	return runs, failed, text
}

// untraced returns the statements that have failed in a run, and that the traces lack.
func (s *side) untraced() (keys []statementtimes.Key) {
	traced := map[statementtimes.Key]bool{}
	for _, script := range s.scripts {
		for _, st := range script.Statements {
			traced[st.Key] = true
		}
	}
	for _, t := range slices.Concat(s.alone, s.together) {
		for _, st := range t.Statements {
			if st.Failed > 0 && !traced[st.Key] {
				keys, traced[st.Key] = append(keys, st.Key), true
			}
		}
	}
	return keys
}

// failureShare returns the share of the transactions that have failed in the runs with all clients, and some of their errors.
func (s *side) failureShare() (share float64, text string) {
	var all, failed int64
	for _, t := range s.together {
		if all, failed = all+t.Done+t.Failed, failed+t.Failed; t.Failed > 0 {
			text = t.Errors
		}
	}
	return float64(failed) / float64(max(all, 1)), text
}

// examples returns one for each statement that has run.
func (s *side) examples() (all []statementtimes.Statement) {
	for _, script := range s.scripts {
		for _, st := range script.Statements {
			if len(st.Executions) > 0 {
				all = append(all, statementtimes.Statement{Key: st.Key, Example: st.Executions[0].Example})
			}
		}
	}
	return all
}
