package sqlgate

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// A heldLock is a lock of a migration that other sessions can notice.
type heldLock struct {
	// table may also be a view or a sequence.
	table trace.Relation
	// mode is that of pg_locks, rowLocks or keyLocks, or names a lock on something else.
	mode string
	// step has taken it.
	step migration.Step
}

const (
	exclusiveLock = "AccessExclusiveLock"
	rowLocks      = "row locks"
	keyLocks      = "uncommitted keys"
)

// blockingModes are those that block writes, the strongest first. Only that one blocks reads too.
var blockingModes = []string{exclusiveLock, "ExclusiveLock", "ShareRowExclusiveLock", "ShareLock"}

// A relation is one that can be locked, as it was before the migration. An index has the name of its table.
type relation struct {
	table trace.Relation
	file  string // changes with a rewrite
	kind  string // its relkind
}

// hasRows reports whether it stores rows, so that a new file means a rewrite.
func (r relation) hasRows() bool { return r.kind == "r" || r.kind == "m" }

// readRelations returns the user's relations by their OIDs.
func readRelations(ctx context.Context, conn *pgconn.PgConn) (map[string]relation, error) {
	rows, err := sqlrows.Query(ctx, conn, `select c.oid, n.nspname, t.relname, c.relfilenode, c.relkind from pg_class c left join pg_index i on i.indexrelid = c.oid
		join pg_class t on t.oid = coalesce(i.indrelid, c.oid) join pg_namespace n on n.oid = t.relnamespace where n.nspname !~ '^pg_'`)
	all := map[string]relation{}
	for _, r := range rows {
		all[r[0]] = relation{trace.Relation{Schema: r[1], Name: r[2]}, r[3], r[4]}
	}
	return all, err
}

// A lockSet has the locks that a migration holds now.
type lockSet struct {
	relations map[string]relation
	held      []heldLock
}

// update takes the relations and modes of the migration's rows in pg_locks. A new lock is that of the step that runs.
func (s *lockSet) update(rows []sqlrows.Row, step migration.Step) {
	var now []heldLock
	for _, r := range rows {
		if rel, ok := s.relations[r[0]]; ok && slices.Contains(blockingModes, r[1]) {
			l := heldLock{rel.table, r[1], step}
			if i := slices.IndexFunc(s.held, func(old heldLock) bool { return old.table == l.table && old.mode == l.mode }); i >= 0 {
				l = s.held[i]
			}
			now = append(now, l)
		}
	}
	slices.SortStableFunc(now, func(a, b heldLock) int {
		return cmp.Or(slices.Index(blockingModes, a.mode)-slices.Index(blockingModes, b.mode), cmp.Compare(a.table.Name, b.table.Name))
	})
	s.held = now
}

// strongest returns the strongest lock on each table.
func (s *lockSet) strongest() (list []heldLock) {
	for _, l := range s.held {
		if !slices.ContainsFunc(list, func(known heldLock) bool { return known.table == l.table }) {
			list = append(list, l)
		}
	}
	return list
}

func (l heldLock) String() string {
	if l.table.Name == "" {
		return l.mode
	}
	return l.mode + " on " + l.table.Name
}
