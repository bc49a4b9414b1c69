package sqlgate

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// An indexHistory says between which commits of a migration each index was usable. The catalogs before and after it do not show that an
// index was dropped before its successor was built.
type indexHistory struct {
	commits []migration.Step // the first stands for the state before the migration
	byOID   map[string]*indexLife
}

type indexLife struct {
	table               trace.Relation
	firstName, lastName string
	first, last         int // among the commits
}

const validIndexesQuery = `select x.oid, n.nspname, t.relname, x.relname from pg_catalog.pg_index i join pg_catalog.pg_class x on x.oid = i.indexrelid
	join pg_catalog.pg_class t on t.oid = i.indrelid join pg_catalog.pg_namespace n on n.oid = t.relnamespace where i.indisvalid and n.nspname !~ '^pg_'`

// noteIndexes adds the state after a step that has committed.
func (q *quietRun) noteIndexes(ctx context.Context, conn *pgconn.PgConn, s migration.Step) error {
	rows, err := sqlrows.Query(ctx, conn, validIndexesQuery)
	q.mu.Lock()
	defer q.mu.Unlock()
	h := &q.indexes
	for _, r := range rows {
		if h.byOID[r[0]] == nil {
			h.byOID[r[0]] = &indexLife{table: trace.Relation{Schema: r[1], Name: r[2]}, firstName: r[3], first: len(h.commits)}
		}
		h.byOID[r[0]].lastName, h.byOID[r[0]].last = r[3], len(h.commits)
	}
	h.commits = append(h.commits, s)
	return err
}

// notingIndexes returns an observer that calls noteIndexes after each commit that may have changed them.
func (q *quietRun) notingIndexes(observe migration.Observer) migration.Observer {
	return func(ctx context.Context, conn *pgconn.PgConn, s migration.Step, run func() error) error {
		if err := observe(ctx, conn, s, run); err != nil {
			return err
		}
		q.mu.Lock()
		session := q.sessions[conn]
		q.mu.Unlock()
		session.hasDDL = session.hasDDL || slices.Contains([]string{"create", "alter", "drop", "reindex", "do", "call"}, s.FirstWord)
		if !session.hasDDL || conn.TxStatus() != 'I' {
			return nil
		}
		return q.noteIndexes(ctx, conn, s)
	}
}

// judgeIndexGaps finds the steps that drop an index which a statement needs, before a later commit gives it another.
func (g *gate) judgeIndexGaps(judgementOf func(migration.Step) *judgement) {
	h := &g.applied.indexes
	for _, oid := range slices.Sorted(maps.Keys(h.byOID)) {
		old := h.byOID[oid]
		isDropped := old.first == 0 && old.last < len(h.commits)-1
		if !isDropped || g.staysSmall(old.table) || g.isUnusedIndex(schemadiff.ID{Table: old.table, Name: old.firstName}) {
			continue
		}
		for _, st := range g.future {
			if !st.usesIndex(old.firstName) {
				continue
			}
			ready := len(h.commits) // the first commit after which another index serves the statement
			for _, next := range h.byOID {
				if next.table == old.table && next.last == len(h.commits)-1 && g.succeeds(next, old, st) {
					ready = min(ready, next.first)
				}
			}
			if ready > old.last+1 && ready < len(h.commits) {
				judgementOf(h.commits[old.last+1]).regress("%s needs %s, which is gone until %s has built its successor: build that first",
					st.Place, old.firstName, h.commits[ready].Name())
				break
			}
		}
	}
}

// succeeds reports whether an index serves a statement in the place of a dropped one.
func (g *gate) succeeds(next, old *indexLife, st *statement) bool {
	if st.isPrepared() && st.after.Plan != nil && !st.usesIndex(next.firstName) {
		for n := range st.after.Plan.All() {
			if n.Index == next.lastName {
				return true
			}
		}
	}
	return g.after.index(next.table, next.lastName).Replaces(g.before.index(old.table, old.firstName))
}
