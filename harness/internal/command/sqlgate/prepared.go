package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// prepareStatements prepares on both sides all statements that are meant for the new schema.
func (g *gate) prepareStatements(ctx context.Context) error {
	g.statements = g.listStatements(g.before)
	g.future = g.statements
	if !g.hasSameScripts() {
		g.future = g.listStatements(g.after)
	}
	return sqladdress.With(ctx, g.before.config, func(before *pgconn.PgConn) error {
		return sqladdress.With(ctx, g.after.config, func(after *pgconn.PgConn) error {
			for _, st := range g.future {
				var err1, err2 error
				st.before, err1 = trace.Prepare(ctx, before, g.source.IsPhantomDB, st.example)
				st.after, err2 = trace.Prepare(ctx, after, g.source.IsPhantomDB, st.example)
				if err := errors.Join(err1, err2); err != nil {
					return fmt.Errorf("preparing %s: %w", st.Place, err)
				}
			}
			g.compareValues(ctx, before, after)
			g.findLosses(ctx, before, after)
			g.findWriteHazards(ctx, before)
			return ctx.Err()
		})
	})
}

// isPrepared reports whether the old schema accepts the statement, so that the answer of the new one means something.
func (st *statement) isPrepared() bool { return st.before != nil && st.before.Err == nil }

// isStale reports whether a recorded statement is from before an earlier migration. A missing table may only be a temporary one.
func (st *statement) isStale() bool {
	const undefinedColumn = "42703"
	answer, ok := errors.AsType[*pgconn.PgError](cmp.Or(st.before, &trace.Preparation{}).Err)
	return ok && answer.Code == undefinedColumn
}

// refusal returns the error of a statement that only the new schema refuses, or nil.
func (st *statement) refusal() error {
	switch {
	case !st.isPrepared():
		return nil
	case st.after.PlanErr != nil && st.before.PlanErr == nil && !reachesOut.MatchString(st.after.PlanErr.Error()):
		return st.after.PlanErr
	}
	return st.after.Err
}

// usesIndex reports whether the statement has used an index, or would for a large table.
func (st *statement) usesIndex(name string) bool {
	var roots []*trace.Node
	if st.isPrepared() && st.before.Plan != nil {
		roots = append(roots, st.before.Plan)
	}
	for _, e := range cmp.Or(st.traced, &trace.Statement{}).Executions {
		for _, p := range e.Plans {
			roots = append(roots, p.Root)
		}
	}
	for i, root := range roots {
		isForced := i == 0 && st.isPrepared() && root == st.before.Plan // there any index stands in for a full scan
		for n, above := range root.All() {
			if n.Index == name && (!isForced || isBounded(n, above)) {
				return true
			}
		}
	}
	return false
}

// isBounded reports whether a scan reads only a part of its table: it searches, or reads an index in order up to a limit.
func isBounded(n *trace.Node, above []*trace.Node) bool {
	for _, parent := range slices.Backward(above) {
		if parent.Role == trace.Aggregates || parent.Kind == "Sort" || parent.Kind == "Hash" {
			break
		}
		if parent.Role == trace.Limits && len(n.Conditions) == 0 {
			return true
		}
	}
	return n.IsSearch
}

// wholeScans returns the tables that a plan reads, and whether it reads them whole.
func (s *side) wholeScans(plan *trace.Node) map[trace.Relation]bool {
	isWhole := map[trace.Relation]bool{}
	for n, above := range plan.All() {
		if table := s.root(n.Relation); n.Name != "" {
			isWhole[table] = isWhole[table] || !isBounded(n, above)
		}
	}
	return isWhole
}

// judgePrepared adds what the preparation of each statement shows. One that has not run gets its row here.
func (g *gate) judgePrepared(rows []*row) []*row {
	for _, st := range g.future {
		if st.isTableless && st.refusal() == nil {
			continue
		}
		i := slices.IndexFunc(rows, func(r *row) bool {
			return r.Place == st.Place && (r.Text == st.Text || (g.mix != nil && r.Line == st.Line))
		})
		if i < 0 && (st.doubt == "" || (st.before == nil && g.mix == nil)) { // such as BEGIN
			continue
		}
		if i < 0 {
			i, rows = len(rows), append(rows, &row{judgement: st.judgement})
		}
		r := rows[i]
		if r.isCertain() {
			continue
		}
		if st.doubt != "" && (r.Verdict == verdict.Equivalent || r.Verdict == verdict.Improve) {
			r.Verdict, r.Doubt = notCovered, errorkinds.Printable(st.doubt)
		}
		if err := st.refusal(); err != nil {
			r.regress("it fails now: %v", err)
		} else if st.isPrepared() {
			g.judgeColumns(r, st)
			g.judgeAccess(r, st)
		}
	}
	return rows
}

func hasColumn(p *trace.Preparation, name string) bool {
	return slices.ContainsFunc(p.Columns, func(c pgconn.FieldDescription) bool { return c.Name == name })
}

// losesColumn reports whether a statement has returned a dropped column by its *.
func (g *gate) losesColumn(st *statement, c schemadiff.Change) bool {
	isAffected := c.Kind == schemadiff.Column && c.Action == schemadiff.Dropped && g.reaches(st, c.Table, schemadiff.Any)
	return isAffected && st.isPrepared() && st.refusal() == nil && hasColumn(st.before, c.Name) && !hasColumn(st.after, c.Name)
}

// judgeColumns compares the columns of a statement's result.
func (g *gate) judgeColumns(r *row, st *statement) {
	if !g.hasSameScripts() {
		return
	}
	for _, old := range st.before.Columns {
		hasOwnVerdict := slices.ContainsFunc(g.changes, func(c schemadiff.Change) bool { return c.Name == old.Name && g.losesColumn(st, c) })
		if !hasOwnVerdict && !hasColumn(st.after, old.Name) {
			r.regress("it no longer returns the column %s", old.Name)
		}
	}
	r.HasOtherColumns = !slices.EqualFunc(st.before.Columns, st.after.Columns, func(a, b pgconn.FieldDescription) bool {
		return a.DataTypeOID == b.DataTypeOID && a.TypeModifier == b.TypeModifier
	})
}

// plannedKinds are the objects, apart from indexes, on which the use of an index depends.
var plannedKinds = []schemadiff.Kind{schemadiff.Table, schemadiff.View, schemadiff.Column, schemadiff.Function, schemadiff.Policy, schemadiff.Setting}

// judgeAccess finds a lost index where the counts cannot: in a small table, and for a statement that is not covered.
func (g *gate) judgeAccess(r *row, st *statement) {
	if st.before.Plan == nil || st.after.Plan == nil {
		return
	}
	before, after := g.before.wholeScans(st.before.Plan), g.after.wholeScans(st.after.Plan)
	for _, table := range slices.SortedStableFunc(maps.Keys(before), func(a, b trace.Relation) int { return cmp.Compare(a.Name, b.Name) }) {
		// These plans are not those that the costs would choose, so a change must explain the difference.
		hasLost := slices.ContainsFunc(g.changes, func(c schemadiff.Change) bool {
			if c.Kind == schemadiff.Index {
				return g.before.root(c.Table) == table && st.usesIndex(c.Name) && !g.isUnusedIndex(c.ID)
			}
			return slices.Contains(plannedKinds, c.Kind) && g.meets(st, g.demandOf(c))
		})
		isCounted := st.doubt == "" && g.rows[table] >= fewRows
		if !before[table] && after[table] && hasLost && !isCounted && !g.staysSmall(table) {
			r.regress("no index serves it any more: it reads all of %s, which has %s here", table.Name, formatRows(g.rows[table]))
			r.Plan = diff(trace.Plan{Root: st.before.Plan}.Outline(), trace.Plan{Root: st.after.Plan}.Outline())
		}
	}
}
