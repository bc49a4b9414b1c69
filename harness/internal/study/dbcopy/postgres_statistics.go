package dbcopy

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// pg_dump has the planner's statistics only from version 18 on. Without them a copy would have fresh ones, and hide that those of the source
// are stale. So the copy is analyzed, and its rows of pg_statistic and pg_class then get the values that pg_stats shows to any reader.
const (
	portableText = "set local datestyle = iso; set local intervalstyle = postgres; set local extra_float_digits = 3"

	columnsQuery = `select row_to_json(s) from (select quote_ident(schemaname) || '.' || quote_ident(tablename) as name, attname, inherited, null_frac, avg_width, n_distinct,
		most_common_vals::text, most_common_freqs, histogram_bounds::text, correlation from pg_stats where schemaname !~ '^pg_|^information_schema$') s`
	importedTable = `create temporary table imported (name text, attname name, inherited bool, null_frac real, avg_width int, n_distinct real,
		most_common_vals text, most_common_freqs real[], histogram_bounds text, correlation real)`
	// Slots 1 to 3 get the common values, the histogram and the correlation. Their operators are those that ANALYZE has chosen. Arrays and ranges
	// have further kinds, and keep their own.
	updateColumns = `update pg_statistic s set stanullfrac = null_frac, stawidth = avg_width, stadistinct = n_distinct,
		stakind1 = case when most_common_vals is not null and equal is not null then 1 else 0 end, staop1 = coalesce(equal, 0), stacoll1 = attcollation,
		stanumbers1 = most_common_freqs, stavalues1 = array_in(textout(most_common_vals), atttypid, -1),
		stakind2 = case when histogram_bounds is not null and less is not null then 2 else 0 end, staop2 = coalesce(less, 0), stacoll2 = attcollation,
		stanumbers2 = null, stavalues2 = array_in(textout(histogram_bounds), atttypid, -1),
		stakind3 = case when correlation is not null and less is not null then 3 else 0 end, staop3 = coalesce(less, 0), stacoll3 = attcollation,
		stanumbers3 = array[coalesce(correlation, 0)], stavalues3 = null
		from imported i join pg_attribute a on a.attrelid = to_regclass(i.name) and a.attname = i.attname
		join pg_statistic o on (o.starelid, o.staattnum, o.stainherit) = (a.attrelid, a.attnum, i.inherited),
		lateral (select case when o.stakind1 in (2, 3) then o.staop1 when o.stakind2 in (2, 3) then o.staop2 end as less) l,
		lateral (select case when o.stakind1 = 1 then o.staop1 else (select e.amopopr from pg_amop x join pg_amop e using (amopfamily, amoplefttype, amoprighttype)
			where x.amopopr = less and x.amopstrategy = 1 and x.amopmethod = 403 and e.amopstrategy = 3 limit 1) end as equal) e
		where s.ctid = o.ctid and greatest(o.stakind1, o.stakind2, o.stakind3, o.stakind4, o.stakind5) <= 3`
	deleteColumns = `delete from pg_statistic s using pg_class c, pg_attribute a where c.oid = s.starelid and c.oid >= 16384 and c.relkind in ('r', 'm', 'p')
		and (a.attrelid, a.attnum) = (s.starelid, s.staattnum) and not exists (select from imported i where to_regclass(i.name) = c.oid and i.attname = a.attname)`

	// The planner scales the rows of the last ANALYZE by the table's growth since. The copy is more compact, so it gets the result.
	tablesQuery = `select row_to_json(s) from (select name, case when relpages > 0 and reltuples >= 0 then reltuples / relpages * pages else reltuples end as tuples,
		least(relallvisible / greatest(pages, 1), 1) as visible
		from (select ` + qualifiedName + ` as name, c.*, pg_relation_size(c.oid) / current_setting('block_size')::float8 as pages from` + userRelations + ` and c.relkind in ('r', 'm')) t) s`
	updateTables = `update pg_class set reltuples = tuples, relpages = case when tuples > 0 then relpages else 0 end, relallvisible = visible * relpages
		from json_to_recordset($1) as t (name text, tuples real, visible float8) where oid = to_regclass(name)`
)

// rowsPerImport bounds a parameter.
const rowsPerImport = 500

// copyStatistics gives the copy the statistics of the source.
func (p *postgresCopy) copyStatistics(ctx context.Context) error {
	if err := Execute(ctx, p.Admin(), "vacuum analyze"); err != nil {
		return err
	}
	var columns, tables []string
	if err := readCatalog(ctx, p.source.dumpConfig(), func(conn *pgconn.PgConn) (err error) {
		if columns, err = sqlrows.Column(ctx, conn, columnsQuery); err != nil {
			return err
		}
		tables, err = sqlrows.Column(ctx, conn, tablesQuery)
		return err
	}); err != nil {
		return err
	}
	return sqladdress.With(ctx, p.Admin(), func(conn *pgconn.PgConn) error {
		if err := conn.Exec(ctx, "begin read write; "+withoutLimits+"; "+portableText+"; "+importedTable).Close(); err != nil {
			return err
		}
		for sql, rows := range map[string][]string{"insert into imported select * from json_populate_recordset(null::imported, $1)": columns, updateTables: tables} {
			for chunk := range slices.Chunk(rows, rowsPerImport) {
				if _, err := sqlrows.Column(ctx, conn, sql, []byte("["+strings.Join(chunk, ",")+"]")); err != nil {
					return err
				}
			}
		}
		return conn.Exec(ctx, updateColumns+"; "+deleteColumns+"; commit").Close()
	})
}
