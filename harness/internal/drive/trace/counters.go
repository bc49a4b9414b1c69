package trace

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// Counters has the work of a PostgreSQL session on each table, by its OID, which a rename keeps. Any role may read it. A difference is only valid within a transaction,
// after which the session hands its counts over.
type Counters map[string]TableWork

// An index returns entries, and fetches rows. The larger number is that of the rows, since a bitmap scan counts its fetches for the table.
const countersQuery = `select n.nspname, t.relname, sum(pg_stat_get_xact_blocks_fetched(c.oid)),
	sum(pg_stat_get_xact_tuples_returned(c.oid)) filter (where c.relkind in ('r', 'm')),
	greatest(sum(pg_stat_get_xact_tuples_returned(c.oid)) filter (where c.relkind = 'i'), sum(pg_stat_get_xact_tuples_fetched(c.oid)) filter (where c.relkind <> 't')),
	pg_stat_get_xact_tuples_inserted(t.oid), pg_stat_get_xact_tuples_updated(t.oid) + pg_stat_get_xact_tuples_deleted(t.oid), t.oid,
	pg_stat_get_xact_numscans(t.oid), pg_stat_get_xact_tuples_hot_updated(t.oid)
	from pg_catalog.pg_class c left join pg_catalog.pg_index i on i.indexrelid = c.oid join pg_catalog.pg_class t on t.oid = coalesce(i.indrelid, c.oid)
	join pg_catalog.pg_namespace n on n.oid = t.relnamespace
	where c.oid >= 16384 and t.relkind in ('r', 'm') and pg_stat_get_xact_blocks_fetched(c.oid) + pg_stat_get_xact_numscans(c.oid) > 0 group by n.nspname, t.relname, t.oid`

// ReadCounters reads the counters of a session.
func ReadCounters(ctx context.Context, conn *pgconn.PgConn) (Counters, error) {
	rows, err := sqlrows.Query(ctx, conn, countersQuery)
	all := Counters{}
	for _, r := range rows {
		all[r[7]] = TableWork{
			Relation: Relation{r[0], r[1]}, OID: r[7], Work: Work{r.Number(2), r.Number(3) + r.Number(4), r.Number(5) + r.Number(6)},
			Scanned: r.Number(3), Removed: r.Number(6), Scans: r.Number(8), HOT: r.Number(9),
		}
	}
	return all, err
}

// Since returns the work between two readings, for the tables that had any, by their names.
func (c Counters) Since(earlier Counters) (list []TableWork) {
	for oid, w := range c {
		old := earlier[oid]
		w.Add(old.Work, -1)
		w.Scanned, w.Scans = w.Scanned-old.Scanned, w.Scans-old.Scans
		w.Removed, w.HOT = w.Removed-old.Removed, w.HOT-old.HOT
		if w.Buffers > 0 || w.Scans > 0 { // an empty table has no pages
			w.Read, w.Written = max(w.Read, 0), max(w.Written, 0) // a dropped index takes its counts along, and TRUNCATE resets some
			w.Changes = w.Written > 0
			list = append(list, w)
		}
	}
	slices.SortFunc(list, func(a, b TableWork) int { return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Name, b.Name)) })
	return list
}
