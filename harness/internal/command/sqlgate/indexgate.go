package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

const (
	// callFactor is countFactor for a single call. A mean over many values hides the one that gets a bad plan, and the worst of many is noisier.
	callFactor = 10
	// No further call of a statement begins after callsTime.
	callsTime = 10 * time.Second
)

// An IndexGate judges new indexes of one table by every recorded statement that reaches it, however rare. It needs one copy.
type IndexGate struct {
	copied       dbcopy.Copy
	timeout      time.Duration
	dependencies schemadiff.Dependencies
	statements   []statmix.Sampled
	// before has the calls that have run without new indexes, by their SQL.
	before map[string]call
}

// A call is the result of a statement with values.
type call struct {
	cost
	// failure is its error, and outline then its plan, which is empty if it has none.
	failure, outline string
}

// weight orders calls by how suspect they are.
func (c call) weight() float64 {
	if c.failure != "" {
		return math.Inf(1)
	}
	return c.Buffers + c.Read
}

// An Objection says why an index must not be built unattended.
type Objection struct {
	Reason string
	// IsGap says that no harm was seen, but a statement could not be judged.
	IsGap bool
}

// OpenIndexGate samples values for the recorded statements that reach a table. The copy should have the new indexes, whose expressions
// tell the constants that the record lacks. timeout bounds each call.
func OpenIndexGate(ctx context.Context, copied dbcopy.Copy, table trace.Relation, recorded []statmix.Statement, timeout time.Duration) (*IndexGate, error) {
	s := &side{config: copied.Admin()}
	if err := s.readSchema(ctx, true); err != nil {
		return nil, err
	}
	maps.DeleteFunc(s.catalog, func(id schemadiff.ID, _ string) bool { return id.Kind == schemadiff.Index }) // each write would name their columns
	g := &IndexGate{copied: copied, timeout: timeout, dependencies: s.catalog.Dependencies(), before: map[string]call{}}
	var names []string
	for _, t := range s.schema.Tables {
		if t.Root().Relation == s.root(table) {
			names = append(names, t.Name)
		}
	}
	var err error
	g.statements, err = statmix.SampleCalls(ctx, slices.DeleteFunc(slices.Clone(recorded), func(st statmix.Statement) bool {
		reach, _ := g.dependencies.Reach(st.Query)
		return !slices.ContainsFunc(names, func(name string) bool { return reach.Does(schemadiff.Any, name) })
	}), copied)
	return g, err
}

// Judge compares the calls with some indexes and without any new one, and returns the first objection, or a zero one. prepare gives the
// copy the user's data, with or without the indexes.
func (g *IndexGate) Judge(ctx context.Context, indexes []diagnosis.Index, prepare func(hasIndexes bool) error) (Objection, error) {
	// 1. The side with the indexes comes first: most calls are so cheap there that the other side cannot matter.
	after := map[string]call{}
	if err := prepare(true); err != nil {
		return Objection{}, err
	}
	if err := g.run(ctx, after, func(st statmix.Sampled) []string { return st.Calls }); err != nil {
		return Objection{}, err
	}
	needsBefore := func(sql string) bool {
		c, hasRun := after[sql]
		_, isKnown := g.before[sql]
		return hasRun && !isKnown && (c.failure != "" || len(worseCounts(cost{}, c.cost, callFactor)) > 0)
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(after)), needsBefore) {
		if err := prepare(false); err != nil {
			return Objection{}, err
		}
		dearestFirst := func(st statmix.Sampled) []string { // callsTime may end before the last call
			calls := slices.DeleteFunc(slices.Clone(st.Calls), func(sql string) bool { return !needsBefore(sql) })
			slices.SortStableFunc(calls, func(a, b string) int { return cmp.Compare(after[b].weight(), after[a].weight()) })
			return calls
		}
		if err := g.run(ctx, g.before, dearestFirst); err != nil {
			return Objection{}, err
		}
	}

	// 2. A call that fails on both sides is judged by its plans.
	var gap Objection
	for _, st := range g.statements {
		text := errorkinds.Printable(redact.SQL(st.Query))
		isJudged, doubt := false, st.Doubt
		for _, sql := range st.Calls {
			now, hasRun := after[sql]
			old, isCompared := g.before[sql]
			switch worse := worseCounts(old.cost, now.cost, callFactor); {
			case !hasRun:
			case now.failure != "" && isCompared && old.failure == "":
				return Objection{Reason: fmt.Sprintf("on the copy a recorded statement fails with it (%s): %s", sqlState.FindString(now.failure), text)}, nil
			case now.failure != "":
				isJudged = isJudged || (now.outline != "" && now.outline == old.outline)
				doubt = now.failure
			case isCompared && old.failure == "" && len(worse) > 0:
				return Objection{Reason: fmt.Sprintf("on the copy a recorded statement gets slower for some values (%s): %s", strings.Join(worse, ", "), text)}, nil
			default:
				isJudged = true
			}
		}
		const undefinedColumn = "SQLSTATE 42703" // the statement is older than a migration
		if state := sqlState.FindString(doubt); !isJudged && !gap.IsGap && state != undefinedColumn && g.maySearch(st.Query, indexes) {
			gap = Objection{fmt.Sprintf("a recorded statement may use it, and does not run on the copy (%s): %s", cmp.Or(state, "no values were found"), text), true}
		}
	}
	return gap, nil
}

// sqlState matches the part of an error that has no values of rows.
var sqlState = regexp.MustCompile(`SQLSTATE \w{5}`)

// maySearch reports whether a statement names a column of some indexes, other than to insert values.
func (g *IndexGate) maySearch(sql string, indexes []diagnosis.Index) bool {
	reach, _ := g.dependencies.Reach(sql)
	if reach.Does(schemadiff.Any, "values") && !reach.Does(schemadiff.Any, "select") && !reach.Does(schemadiff.Any, "where") {
		return false
	}
	return slices.ContainsFunc(indexes, func(x diagnosis.Index) bool {
		names := schemadiff.ReachOfText(strings.Join(x.Values(), " ") + " " + x.Where)
		return slices.ContainsFunc(slices.Collect(maps.Keys(names)), func(name string) bool { return reach.Does(schemadiff.Any, name) })
	})
}

// run traces some calls of each statement for up to callsTime, and rolls each back. The copy's user runs its own statements, under its
// policies and settings. It may lack the privileges for the others.
func (g *IndexGate) run(ctx context.Context, results map[string]call, callsOf func(statmix.Sampled) []string) error {
	user, admin := g.copied.Config(), g.copied.Admin()
	var role string
	var isPhantomDB bool
	err := sqladdress.With(ctx, user, func(conn *pgconn.PgConn) error {
		rows, err := sqlrows.Query(ctx, conn, "select current_user, version()")
		if err == nil {
			role, isPhantomDB = rows[0][0], sqladdress.IsPhantomDB(rows[0][1])
		}
		return err
	})
	if err != nil {
		return err
	}
	if admin.RuntimeParams["search_path"], err = dbcopy.SearchPath(ctx, user); err != nil {
		return err
	}
	runAs := func(config *pgconn.Config, conn *pgconn.PgConn) error {
		if !isPhantomDB { // after five calls a function would keep one plan for all values
			config.RuntimeParams["plan_cache_mode"] = "force_custom_plan"
		}
		tracer, err := g.copied.Tracer(ctx, config, g.timeout)
		if err != nil {
			return err
		}
		defer tracer.Close(ctx)
		for _, st := range g.statements {
			if slices.Contains(st.Roles, role) != (config == user) {
				continue
			}
			began := time.Now()
			for _, sql := range callsOf(st) {
				if time.Since(began) > callsTime {
					break
				}
				traced, err := tracer.Example(ctx, statementtimes.Statement{Example: statementtimes.Example{SQL: sql}})
				if err != nil {
					return err
				}
				if len(traced.Executions) > 0 {
					results[sql] = call{cost: cost{Work: traced.Executions[0].Work}}
					continue
				}
				parts := pgbench.Split(sql)
				outline := trace.Planned(ctx, conn, isPhantomDB, statementtimes.Example{SQL: parts[len(parts)-1].Text})
				results[sql] = call{failure: cmp.Or(traced.Error, "it has no trace"), outline: strings.Join(outline, "\n")}
			}
		}
		return nil
	}
	for _, config := range []*pgconn.Config{user, admin} {
		err = errors.Join(err, sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error { return runAs(config, conn) }))
	}
	return err
}
