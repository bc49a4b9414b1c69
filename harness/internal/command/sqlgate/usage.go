package sqlgate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// A usage is what the source's own counters say about its application. They are read before the dump adds to them.
type usage struct {
	tables     map[trace.Relation]tableUsage // a partitioned table has the sum of its partitions
	indexScans map[trace.Relation]float64
	// open are the transactions that held a lock at that moment.
	open []longTransaction
}

type tableUsage struct {
	verbs schemadiff.Verbs
	// isActive says that it has had more than the inserts and full scans of a restore or a dump.
	isActive   bool
	hotShare   float64 // of its updates
	hasToasted bool    // it has stored a value of over 2 kB
}

const (
	tableUsageQuery = `select n.nspname, c.relname, sum(seq_scan), sum(idx_scan), sum(n_tup_ins), sum(n_tup_upd), sum(n_tup_del), sum(n_tup_hot_upd),
		sum((select pg_stat_get_tuples_inserted(reltoastrelid) from pg_class where oid = s.relid))
		from pg_stat_user_tables s, lateral (select s.relid union select pg_partition_root(s.relid)::oid where pg_partition_root(s.relid) is not null) r (oid)
		join pg_class c on c.oid = r.oid join pg_namespace n on n.oid = c.relnamespace group by 1, 2`
	indexUsageQuery = `select schemaname, indexrelname, idx_scan from pg_stat_user_indexes`
	// A dump is left out: it may be that of another run of the gate.
	openQuery = `select n.nspname, c.relname, l.mode = 'RowExclusiveLock', max(extract(epoch from clock_timestamp() - a.xact_start))
		from pg_locks l join pg_stat_activity a on a.pid = l.pid and a.datid = l.database join pg_class c on c.oid = l.relation join pg_namespace n on n.oid = c.relnamespace
		where a.datname = current_database() and a.backend_type = 'client backend' and l.granted and c.relkind in ('r', 'p', 'm', 'v', 'S', 'f')
		and a.application_name !~ '^(phantom (versus|tune)|pg_dump)' group by 1, 2, 3`
)

// readUsage returns nil if the server does not count what its application does: a standby sees no writes.
func readUsage(ctx context.Context, source *dbcopy.Source) (u *usage, err error) {
	if source.IsPhantomDB || source.Settings["track_counts"].Value == "off" {
		return nil, nil
	}
	u = &usage{tables: map[trace.Relation]tableUsage{}, indexScans: map[trace.Relation]float64{}}
	nameOf := func(r sqlrows.Row) trace.Relation { return trace.Relation{Schema: r[0], Name: r[1]} }
	err = sqladdress.With(ctx, source.Config, func(conn *pgconn.PgConn) error {
		if isStandby, err := sqlrows.Text(ctx, conn, "select pg_catalog.pg_is_in_recovery()"); isStandby != "f" {
			u = nil
			return err
		}
		tables, err1 := sqlrows.Query(ctx, conn, tableUsageQuery)
		for _, r := range tables {
			t := tableUsage{isActive: r.Number(3)+r.Number(5)+r.Number(6) > 0, hotShare: r.Number(7) / max(r.Number(5), 1), hasToasted: r.Number(8) > 0}
			for i, verb := range []schemadiff.Verbs{schemadiff.Reads, schemadiff.Reads, schemadiff.Inserts, schemadiff.Updates, schemadiff.Deletes} {
				if r.Number(2+i) > 0 {
					t.verbs |= verb
				}
			}
			u.tables[nameOf(r)] = t
		}
		indexes, err2 := sqlrows.Query(ctx, conn, indexUsageQuery)
		for _, r := range indexes {
			u.indexScans[nameOf(r)] = r.Number(2)
		}
		open, err3 := sqlrows.Query(ctx, conn, openQuery)
		for _, r := range open {
			u.open = append(u.open, longTransaction{"a transaction that is open in your database", nameOf(r), r[2] == "t", time.Duration(r.Number(3) * float64(time.Second))})
		}
		return errors.Join(err1, err2, err3)
	})
	return u, err
}

// unknownUse is the reason if nothing tells what an application does.
const unknownUse = "nothing shows whether your application uses it"

// otherUse returns why the application may do more to a table than the statements of the workload show, or "".
func (g *gate) otherUse(table trace.Relation, verbs schemadiff.Verbs) string {
	var counted tableUsage
	var isCounted bool
	if g.usage != nil {
		counted, isCounted = g.usage.tables[table]
	}
	switch {
	case g.isInUnscripted(table, verbs):
		return "a statement that no script can repeat uses " + table.Name + ", such as DO or CREATE TABLE AS"
	case g.knowsAllStatements() && !g.hasNamesake(table) && (!counted.isActive || g.touches(table, schemadiff.Any)):
		return ""
	case g.mix != nil && !g.mix.IsComplete && !g.isSchemaOnly && (!isCounted || counted.verbs&verbs != 0):
		return table.Name + " may be used by statements that pg_stat_statements has dropped, or hides from a role without pg_read_all_stats"
	case !isCounted || g.isSchemaOnly:
		return unknownUse
	case counted.verbs&verbs != 0:
		return "the counters of your database show that " + table.Name + " is in use"
	}
	return ""
}

// isInUnscripted reports whether a recorded statement without a script may do something to a table.
func (g *gate) isInUnscripted(table trace.Relation, verbs schemadiff.Verbs) bool {
	return g.mix != nil && slices.ContainsFunc(g.mix.Unscripted, func(sql string) bool {
		reach, _ := g.before.dependencies.Reach(sql)
		return reach.Does(verbs, table.Name)
	})
}

// isUsed reports whether the application may do something to a table, in the workload or beside it.
func (g *gate) isUsed(table trace.Relation, verbs schemadiff.Verbs) bool {
	return g.touches(table, verbs) || g.otherUse(table, verbs) != ""
}

// hasNamesake reports whether another schema has a table of the same name. A recorded statement may then have meant either.
func (g *gate) hasNamesake(table trace.Relation) bool {
	return slices.ContainsFunc(g.before.schema.Tables, func(t *diagnosis.Table) bool { return t.Name == table.Name && t.Schema != table.Schema })
}

// role returns that of the workload.
func (g *gate) role() string {
	return cmp.Or(g.before.config.RuntimeParams["role"], g.before.config.User)
}

// knowsAllStatements reports whether the workload is a whole record of an application. That of an empty database is one of its set-up.
func (g *gate) knowsAllStatements() bool {
	return g.mix != nil && g.mix.IsComplete && g.mix.Statements > 0 && !g.isSchemaOnly
}

// bookkeeping matches the tables that migration tools fill for themselves.
var bookkeeping = regexp.MustCompile(`(?i)migration|^(django_content_type|auth_permission|ar_internal_metadata|alembic_version|goose_db_version|` +
	`flyway_schema_history|databasechangelog(lock)?|sequelizemeta|atlas_schema_revisions|schema_version|spatial_ref_sys)$`)

const (
	// Below fewRows a scan costs about as much as a search, so counts and times cannot tell them apart.
	fewRows = 300
	// manyRows take a few milliseconds.
	manyRows = 10_000
)

// countRows returns the rows of each table of a copy, with its partitions. Statistics may be missing, so it counts up to fewRows itself.
func countRows(ctx context.Context, conn *pgconn.PgConn, schema *diagnosis.Schema) map[trace.Relation]float64 {
	all := map[trace.Relation]float64{}
	for _, t := range schema.Tables {
		if t.Query != "" || t.IsPartitioned {
			continue
		}
		n := max(t.Rows, 0)
		rows, err := sqlrows.Query(ctx, conn, fmt.Sprintf("select count(*) from (select 1 from %s limit %d) x", t.SQL, fewRows))
		if err == nil && min(rows[0].Number(0), n) < fewRows { // it fails for a materialized view without data
			n = rows[0].Number(0)
		}
		all[t.Relation] = n
		if t.Root() != t {
			all[t.Root().Relation] += n
		}
	}
	return all
}

// mostRows returns the size of the application's largest table.
func (g *gate) mostRows() (most float64) {
	for table, n := range g.rows {
		if !bookkeeping.MatchString(table.Name) {
			most = max(most, n)
		}
	}
	return most
}

// staysSmall reports whether a table is one such as that of countries: it has few rows beside large ones, and gets no more.
func (g *gate) staysSmall(table trace.Relation) bool {
	n := g.rows[g.before.root(table)]
	return !g.isSchemaOnly && n > 0 && n < fewRows && !g.touches(table, schemadiff.Inserts)
}

// isUnusedIndex reports whether the recorded statements have done without an index, although some could use it.
func (g *gate) isUnusedIndex(id schemadiff.ID) bool {
	isRealistic := g.rows[id.Table] >= fewRows || g.staysSmall(id.Table)
	return g.knowsAllStatements() && g.usage != nil && isRealistic && g.usage.scansOf(id) == 0
}

func (u *usage) scansOf(index schemadiff.ID) float64 {
	return u.indexScans[trace.Relation{Schema: index.Table.Schema, Name: index.Name}]
}
