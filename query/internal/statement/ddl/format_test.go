package ddl_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// A definition waits for what it binds to, also in the functions that it calls, and for nothing else.
func TestBoundDefinitionsWaitForTheirFormat(t *testing.T) {
	setup := succeeding(
		"create table t (a int primary key, b text, c char(3), n inet)", "create domain d as int",
		"create function inlined(n int) returns int language sql immutable as 'select cardinality(array_fill(n, array[1])::oid[])'",
		"create function outer_one(n int) returns int language sql immutable as 'select 1; select inlined(n)'",
		"create function called(n int) returns int language plpgsql immutable as 'begin return outer_one(n); end'",
		"create function fired() returns trigger language plpgsql as 'begin perform inlined(1); return new; end'",
		"create function plain(n int) returns int language sql immutable as 'select n'", "create view calls_plain as select plain(1)",
	)
	allowed := succeeding(
		"create view by_key as select a, b, max(c) from t group by a", "create table copied as select inlined(a) from t",
		"create function bound(n int) returns int return plain(n)",
		"create or replace function called(n int) returns int language plpgsql immutable as 'begin return outer_one(n) + 0; end'",
	)
	waiting := []string{
		"create index on t (inlined(a))", "create index concurrently on t (a) where outer_one(a) > 0", "alter table t add check (called(a) > 0)",
		"alter table t add g int generated always as (called(a)) stored", "alter table t alter a set default inlined(1)", "alter domain d add check (inlined(value) > 0)",
		"create materialized view m as select inlined(1)", "create function standard(n int) returns int return inlined(n)",
		"create function with_default(n int default inlined(1)) returns int return n", "create trigger g before insert on t for each row execute function fired()",
		"create or replace function plain(n int) returns int language sql immutable as 'select inlined(n)'",
	}
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.BootWith(t, 1, 2, func(o *cluster.Options) { o.Format = meta.FormatArrayCasts - 1 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, append(setup, allowed...))
		for _, sql := range waiting {
			_, err := s.Run(t.Context(), sql)
			assert.ErrorContains(t, err, "upgrade", sql)
		}
		play(t, s, []step{{"begin", nil}, {waiting[0], []string{"!0A000"}}, {"rollback", nil}})
		w.RaiseFormat(t, meta.FormatArrayCasts)
		play(t, s, succeeding(waiting...))
		play(t, s, succeeding("create view by_key_again as select a, b from t group by a"))
	})
}

// Format 6 has one flag for all foreign keys of a table. A new key waits for the raise, and is then enforced beside the disabled ones.
func TestNewKeysOfDisabledTablesWaitForFormat7(t *testing.T) {
	waiting := []string{
		"alter table sale add foreign key (buyer) references buyer", "create table stock (shop int references shop)",
		"alter table visit add buyer int references buyer, alter shop type bigint", "alter table p attach partition p1 default",
	}
	violates := []string{"!23503"}
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.BootWith(t, 1, 2, func(o *cluster.Options) { o.Format = 6 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, "create table shop (id int primary key)", "create table buyer (id int primary key)", "insert into shop values (1), (2)",
			"create table sale (shop int references shop, buyer int)", "create table visit (shop int references shop)",
			"create table p (id int primary key) partition by list (id)", "create table child (id int references p)", "create table p1 (id int primary key references shop)")
		for _, table := range []string{"shop", "sale", "visit", "p1"} {
			sqltest.RunEach(t, s, "alter table "+table+" disable trigger all", "alter table "+table+" add check (true)")
			assert.True(t, w.Table(t, table).ForeignKeysOff, table)
		}
		for _, sql := range waiting {
			_, err := s.Run(t.Context(), sql)
			assert.ErrorContains(t, err, "upgrade", sql)
		}
		w.RaiseFormat(t, 7)
		sqltest.RunEach(t, s, waiting...)
		play(t, s, []step{
			{"insert into sale values (1, null), (7, null)", nil}, {"insert into sale values (null, 7)", violates}, {"insert into visit values (null, 7)", violates},
			{"insert into stock values (2)", nil}, {"delete from shop where id = 1", nil}, {"delete from shop where id = 2", violates},
			{"insert into p values (7)", nil}, {"insert into child values (7)", nil}, {"delete from p", violates},
		})
	})
}
