package sqlgate

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// computingKinds are the objects that decide which values a statement returns or stores. No count shows a change of these values.
var computingKinds = []schemadiff.Kind{schemadiff.Default, schemadiff.Trigger, schemadiff.Function, schemadiff.View, schemadiff.Column, schemadiff.Setting}

// comparedExecutions of a statement are repeated for their values.
const comparedExecutions = 5

// An outputColumn is a column of a statement's result, or with a table, of the rows that it writes.
type outputColumn struct{ table, column string }

// A digest has a hash of the values of each output, which does not depend on the order of the rows.
type digest map[outputColumn]uint64

var digestSeed = maphash.MakeSeed()

func (d digest) add(table string, rows *pgconn.ResultReader) error {
	for rows.NextRow() {
		for i, value := range rows.Values() {
			hash := maphash.Bytes(digestSeed, value)
			if value == nil {
				hash++
			}
			d[outputColumn{table, rows.FieldDescriptions()[i].Name}] += hash
		}
	}
	_, err := rows.Close()
	return err
}

// digestOf repeats executions, and rolls each back. It returns nil if one fails, as it may without the statements before it.
func (s *side) digestOf(ctx context.Context, conn *pgconn.PgConn, executions []trace.Execution) digest {
	d := digest{}
	for _, e := range executions {
		err := conn.Exec(ctx, "begin; set local statement_timeout = '5s'").Close()
		if err == nil {
			err = d.add("", conn.ExecParams(ctx, e.Example.SQL, e.Example.Parameters, nil, nil, nil))
		}
		for _, w := range e.Tables {
			if t := s.schema.Find(w.Relation); err == nil && t != nil && w.Changes && !s.schema.IsPhantomDB {
				err = d.add(t.Root().Name, conn.ExecParams(ctx, "select * from "+t.SQL+" where age(xmin) <= 0", nil, nil, nil, nil))
			}
		}
		pgbench.Rollback(ctx, conn)
		if err != nil {
			return nil
		}
	}
	return d
}

// recomputes reports whether a change replaces or removes something that has computed values. New values are the purpose of a new object.
func recomputes(c schemadiff.Change) bool {
	isRemovedColumn := c.Kind == schemadiff.Column && c.Action == schemadiff.Dropped
	return slices.Contains(computingKinds, c.Kind) && (c.Action != schemadiff.Added || c.Kind == schemadiff.Setting) && !isRemovedColumn
}

// compareValues finds the outputs that differ, of the statements that meet such a change. Both sides must still have the same rows.
func (g *gate) compareValues(ctx context.Context, before, after *pgconn.PgConn) {
	for _, c := range g.changes {
		if !recomputes(c) || !g.hasSameScripts() {
			continue
		}
		for _, st := range g.meeting(g.demandOf(c)) {
			if st.otherValues == nil && st.traced != nil && st.isPrepared() {
				st.otherValues = g.differingOutputs(ctx, before, after, st)
			}
		}
	}
}

// differingOutputs returns a clause for each, and nil if a run fails. A statement runs twice on each side, which shows the outputs that vary anyway, as clocks and
// sequences do. The runs of the new side enclose the others, so a clock that ticks between these also does between those.
func (g *gate) differingOutputs(ctx context.Context, before, after *pgconn.PgConn, st *statement) map[outputColumn]string {
	found := map[outputColumn]string{}
	executions := st.traced.Executions[:min(len(st.traced.Executions), comparedExecutions)]
	now1, old1 := g.after.digestOf(ctx, after, executions), g.before.digestOf(ctx, before, executions)
	old2, now2 := g.before.digestOf(ctx, before, executions), g.after.digestOf(ctx, after, executions)
	if slices.ContainsFunc([]digest{now1, old1, old2, now2}, func(d digest) bool { return d == nil }) {
		return nil
	}
	for o := range old1 {
		verb, name := "returns", o.column
		if o.table != "" {
			verb, name = "stores", o.table+"."+o.column
		}
		switch _, exists := now1[o]; {
		case !exists || now1[o] != now2[o]:
		case old1[o] != old2[o]:
			found[o] = fmt.Sprintf("now always %s the same value in %s, which used to vary", verb, name)
		case old1[o] != now1[o]:
			found[o] = fmt.Sprintf("%s other values in %s", verb, name)
		}
	}
	return found
}

// hasOtherCause reports whether the values of a statement can differ although its functions, views and triggers compute the same.
func (g *gate) hasOtherCause(st *statement) bool {
	for table := range g.applied.written {
		if g.reaches(st, table, schemadiff.Any) {
			return true
		}
	}
	// Another plan may break ties in another way.
	hasPlans := st.before.Plan != nil && st.after.Plan != nil
	return hasPlans && st.reach.Does(schemadiff.Any, "limit") && !slices.Equal(trace.Plan{Root: st.before.Plan}.Outline(), trace.Plan{Root: st.after.Plan}.Outline())
}

// explains reports whether a change can be the cause of other values in an output. A changed default explains its column, and no other.
func (g *gate) explains(c schemadiff.Change, o outputColumn) bool {
	isItsDefault := func(c schemadiff.Change) bool { return c.Kind == schemadiff.Default && c.Name == o.column }
	return isItsDefault(c) || (c.Kind != schemadiff.Default && !slices.ContainsFunc(g.changes, isItsDefault))
}

// judgeValues makes a change a regression if it has changed the values of a statement, and leaves it open if it may have.
func (g *gate) judgeValues(j *judgement, c schemadiff.Change, met []*statement) {
	if !recomputes(c) || !g.hasSameScripts() {
		return
	}
	isDoubtful := map[string]bool{}
	for _, st := range met {
		for o, clause := range st.otherValues {
			if g.explains(c, o) {
				isDoubtful[st.Place+" "+clause] = g.hasOtherCause(st)
			}
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(isDoubtful))[:min(len(isDoubtful), shownStatements)] {
		if isDoubtful[reason] {
			j.leaveOpen(reason + ", unless other rows or another plan explain that")
		} else {
			j.regress("%s", reason)
		}
	}
	if j.Verdict == exercised && !slices.ContainsFunc(met, func(st *statement) bool { return st.otherValues != nil || st.refusal() != nil }) {
		j.leaveOpen("the values of its statements could not be compared: each fails by itself, or takes over 5 s")
	}
}
