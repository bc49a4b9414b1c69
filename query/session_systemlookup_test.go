package query_test

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/value"
)

// linkedObjects has rows in each system relation with keys, and each kind of reference between objects. The last statements change the
// index of the schema.
const linkedObjects = `create schema app; create sequence tickets; create sequence "表";
	create type mood as enum ('sad', 'glad'); create type app.pair as (a int, b mood);
	create domain ticket as bigint default nextval('tickets') constraint positive check (value > 0);
	create function twice(n bigint default nextval('tickets')) returns bigint immutable language sql as 'select 2 * n';
	create extension citext; create aggregate total (int) (sfunc = int4pl, stype = int); create operator ## (function = twice, rightarg = bigint);
	create function noop() returns trigger language plpgsql as 'begin return null; end';
	create table first (id serial primary key, name text not null unique, m mood, t ticket, p app.pair, old int unique);
	create table child (id int generated always as identity primary key, parent int references first, name text references first (name),
	  n bigint default nextval('表') constraint positive check (twice(n) > 0), g int generated always as (parent + 1) stored);
	create table app.child (id int primary key references public.child, x bigint default 'first_pkey'::regclass::oid::bigint);
	create table _child (a int); create table gone (id serial primary key references first);
	create table parts (a int primary key, b int references first) partition by list (a); create table app.part partition of parts default;
	create policy some_rows on child using (twice(n) > 1); create statistics pairs on id, n from child;
	create constraint trigger late after insert on child for each row execute function noop();
	create view grouped as select id, n from child group by id;
	create index partial on child (lower(name)) where n > 5;
	create trigger noop after insert on child for each row execute function noop();
	create view names as select name, 'tickets'::regclass::text from first; create materialized view app.counts as select count(*) from names;
	create function children() returns setof child language sql as 'select * from child';
	create function last_n() returns bigint return (select twice(max(n)) from child) + nextval('tickets');
	comment on table child is 'a'; comment on column child.n is 'b'; comment on index partial is 'c'; comment on constraint positive on child is 'd';
	comment on trigger noop on child is 'e'; comment on schema app is 'f'; comment on type mood is 'g'; comment on function noop is 'h';
	comment on sequence tickets is 'i'; grant select (n) on child to public; alter default privileges grant select on tables to public;
	alter table first rename to parent; alter table parent drop old; alter index partial rename to some_names; truncate app.child; drop table gone`

func createLinkedObjects(t *testing.T, s *query.Session) {
	for _, sql := range regexp.MustCompile(`(?:[^;']|'[^']*')+`).FindAllString(linkedObjects, -1) {
		play(t, s, []step{{sql, nil}})
	}
}

func catalogRows(t *testing.T, s *query.Session, sql string) []string {
	r, err := s.Run(t.Context(), sql)
	require.NoError(t, err, sql)
	return slices.Sorted(slices.Values(rows(r)))
}

// A lookup returns the rows of a scan, for each value of each key of each system relation, before and after a scan has cached all rows.
func TestSystemLookupsMatchScans(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		createLinkedObjects(t, s)
		names := catalogRows(t, s, "select table_schema, table_name from information_schema.tables")
		play(t, s, []step{{"drop index some_names", nil}, {"select from pg_am", nil}}) // a version without cached rows
		indexed, _ := e.CachedSchemas()
		plain, err := e.WholeSchema(t.Context()) // which has no index
		require.NoError(t, err)
		for _, name := range names {
			schema, bare, _ := strings.Cut(name, "|")
			if r := system.Find(schema, bare); r != nil && r.In(indexed) != nil {
				compareLookups(t, r, r.In(indexed), r.In(plain))
			}
		}
	})
}

func compareLookups(t *testing.T, r *system.Relation, table, plain virtualtable.Table) {
	valuesOf := func(row virtualtable.Row) (list []value.Value) {
		for i := range row.Batch.Columns {
			list = append(list, row.Value(i))
		}
		return list
	}
	scan := func(table virtualtable.Table) (rows [][]value.Value) {
		batches, err := table.Open().Scan(t.Context())
		require.NoError(t, err)
		for _, b := range batches {
			for i := range b.Rows {
				rows = append(rows, valuesOf(virtualtable.Row{Batch: &b, Index: i}))
			}
		}
		return rows
	}
	texts := func(rows [][]value.Value) []string { return slices.Sorted(slices.Values(corpus.FormatCopy(rows))) }
	all := scan(plain)
	require.NotEmpty(t, all, r.Name)
	require.Equal(t, texts(plain.Rows()), texts(all), r.Name)
	compare := func(column int, class virtualtable.KeyClass) {
		byKey, taken := map[virtualtable.Key][][]value.Value{}, false
		for _, row := range all {
			if k := virtualtable.KeyOf(column, row[column]); !row[column].IsNull() {
				byKey[k] = append(byKey[k], row)
			}
		}
		for k, want := range byKey {
			var keys virtualtable.Keys
			keys[class] = []virtualtable.Key{k}
			found, ok := table.Open().Lookup(nil, &keys)
			same := slices.EqualFunc(found, want, func(a virtualtable.Row, b []value.Value) bool { return slices.Equal(valuesOf(a), b) })
			require.True(t, !ok || same, "%s where %s = %v has %d rows, not %d", r.Name, r.Columns[column].Name, k, len(found), len(want))
			taken = taken || ok
			if names, ok := table.Open().Names(column, k.Name[:len(k.Name)/2]); ok {
				require.Contains(t, names, k.Name, r.Name)
			}
		}
		require.True(t, taken, "%s.%s", r.Name, r.Columns[column].Name)
	}
	for range 2 {
		for column := range r.Columns {
			for class := range virtualtable.KeyClasses {
				if table.IsKey(column, class) {
					compare(column, class)
				}
			}
		}
		require.True(t, slices.EqualFunc(all, scan(table), slices.Equal), r.Name)
	}
}

// lookupQueries are about a few tables. System relations stand in angle brackets.
var lookupQueries = []string{
	"select attname, typname from <pg_attribute> a left join <pg_type> t on t.oid = atttypid where attrelid = 'child'::regclass",
	"select c.oid, nspname, reltuples from <pg_class> c left join <pg_namespace> n on n.oid = relnamespace where relname ~ '^(child)$'",
	"select c.oid from <pg_class> c join <pg_namespace> n on n.oid = relnamespace where nspname = 'app'",
	"select oid from <pg_class> c where relname like 'ch_ld' or relname like 'par%' or relname ~ '^(tick.*)$' or relname like '\\_child'",
	"select * from <information_schema.columns> c where (table_schema = 'app' and table_name = 'child') or (table_schema = 'public' and table_name = 'names')",
	"select pg_get_constraintdef(oid) from <pg_constraint> k where conrelid = 'child'::regclass or confrelid = 'child'::regclass",
	"select (select adbin from <pg_attrdef> d where adrelid = attrelid and adnum = attnum) from <pg_attribute> a where attrelid = (select oid from <pg_class> c where relname = 'parent')",
	"select relname from <pg_class> c where relname = any ('{parent,names,null}') and not exists (select from <pg_index> i where indrelid = c.oid)",
	"select n from <pg_class> c left join (select attrelid, count(*) n from <pg_attribute> a group by 1) a on attrelid = c.oid where relname::text = 'child'",
	"select x, relkind from unnest(array['child', 'none', null]) x left join <pg_class> c on relname = x",
	"select u.* from <pg_class> c join (select indrelid, 1 from <pg_index> i union all select tgrelid, 2 from <pg_trigger> g) u on indrelid = c.oid where relname = 'child'",
	"select s.relname from <pg_class> s join <pg_depend> d on objid = s.oid join <pg_class> c on c.oid = refobjid where c.relname = 'parent'",
	"select u.* from <information_schema.table_constraints> c join <information_schema.constraint_column_usage> u using (constraint_schema, constraint_name) where c.table_name = 'child'",
	"select attnum from <information_schema.tables> t left join <pg_attribute> a on attrelid = (select oid from <pg_class> c where relname = table_name) where table_name = 'parent'",
	"select x.relname from <pg_class> c left join <pg_index> i on indrelid = c.oid left join <pg_class> x on x.oid = coalesce(indexrelid, 1259) where c.relname = 'names'",
	"with recursive r (o) as (select 'app.child'::regclass::oid union select confrelid from r join <pg_constraint> k on conrelid = o and contype = 'f') select * from r",
}

// scanQueries have conditions that must not restrict a scan, or not for all its runs.
var scanQueries = []string{
	"select count(*) from <pg_class> c left join <pg_index> i on indrelid = c.oid and relname = 'child'",
	"select count(*) from <pg_class> c full join (select * from <pg_index> i where indrelid = 'child'::regclass) i on indrelid = c.oid",
	"select count(*) from <pg_class> c where not exists (select from <pg_index> i where indrelid = c.oid and indrelid = 'child'::regclass)",
	"select n from (select relname, rank() over (order by oid) n from <pg_class> c) c where relname = 'child'",
	"select count(*) from (select relname from <pg_class> c order by oid limit 3) c where relname = 'child'",
	"select oid from <pg_class> c where relname = 'child' or relkind = 'S'",
	"select oid from <pg_class> c where relname::varchar(3) = 'chi'",
	"select oid from <pg_class> c where relname ~ '^(child|parent)$' and relname like '%' and oid = relfilenode",
	"select conname from <pg_constraint> k where confrelid = 0",
	"select count(*) from <pg_class> c join (values ('none')) v (x) on relkind::text = x and c.oid = to_regclass(x)",
	"select x, array(select relname from (select relname from <pg_class> c, _child where a = relnatts union all select 'z') u where relname = x) from unnest(array['_child', 'counts']) x",
}

var inAngleBrackets = regexp.MustCompile(`<([\w.]+)>`)

// The keys that conditions and joins pass to system relations change no result. None passes a LIMIT.
func TestSystemLookupsKeepResults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 3)
		createLinkedObjects(t, w.Engines[0].Session())
		s := w.Engines[1].Session()
		play(t, s, []step{{"insert into _child values (1)", nil}, {"analyze _child", nil}})
		for _, sql := range slices.Concat(lookupQueries, scanQueries) {
			got := catalogRows(t, s, inAngleBrackets.ReplaceAllString(sql, "$1"))
			require.NotEmpty(t, got, sql)
			require.Equal(t, catalogRows(t, s, inAngleBrackets.ReplaceAllString(sql, "(select * from $1 limit 100000)")), got, sql)
		}
	})
}

// DDL and a query about one table allocate as much among many other tables as among none. A session with a temporary table keeps no
// copy of the catalog.
func TestCatalogCostIgnoresOtherTables(t *testing.T) {
	slowtest.Mark(t)
	synctest.Test(t, func(t *testing.T) { // not parallel: it measures the whole process
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		createLinkedObjects(t, s)
		costs := func() (list []float64) {
			for _, sql := range lookupQueries {
				steps := []step{{"alter table _child alter a set default 1", nil}, {inAngleBrackets.ReplaceAllString(sql, "$1"), nil}}
				run := func() { play(t, s, steps) }
				list = append(list, min(testing.AllocsPerRun(1, run), testing.AllocsPerRun(1, run)))
			}
			return list
		}
		few := costs()
		for i := range 300 {
			play(t, s, []step{{fmt.Sprintf("create table other%d (id serial primary key, a text unique, b int check (b > 0))", i), nil}})
		}
		for i, many := range costs() {
			if many > 1.3*few[i] {
				t.Errorf("%v allocations, and %v without other tables: %s", many, few[i], lookupQueries[i])
			}
		}

		liveBytes := func() int {
			var m runtime.MemStats
			for range 3 { // pools keep their contents for one cycle
				runtime.GC()
			}
			runtime.ReadMemStats(&m)
			return int(m.HeapAlloc)
		}
		const sessions = 4
		var before int
		for i := range sessions + 1 {
			s := e.Session()
			defer s.Close(t.Context())
			play(t, s, []step{{"create temporary table own (a int)", nil}, {"select count(*) from pg_attribute", nil}, {"select count(*) from pg_depend", nil}})
			if i == 0 {
				before = liveBytes()
			}
		}
		require.Less(t, liveBytes()-before, sessions*200<<10)
	})
}
