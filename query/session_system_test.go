package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// System tables show the tables that the transaction sees.
func TestSystemTables(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 3)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		columns := "select attname from pg_attribute where attrelid = 'seen'::regclass and attnum > 0 and not attisdropped order by attnum"
		play(t, s, []step{
			{"set verify = on", nil},
			{"select 'seen'::regclass", []string{"!42P01"}},
			{"create table public.seen (a int primary key, b text default 'x')", nil},
			{columns, []string{"a", "b"}},
			{columns, []string{"a", "b"}}, // with the plan that is there
			{"insert into public.seen (a) values (1), (2), (3)", nil},
			{"begin", nil},
			{columns, []string{"a", "b"}},
			{"select pg_get_indexdef('seen_pkey'::regclass), c.relname, sum(a) from seen, pg_class c where c.oid = 'public.seen'::regclass and pg_table_is_visible(c.oid + a - a) group by 2",
				[]string{"CREATE UNIQUE INDEX seen_pkey ON public.seen USING btree (a)|seen|6"}},
			{"commit", nil},
		})
		play(t, other, []step{{"alter table seen add c int", nil}, {"alter table seen drop b", nil}, {columns, []string{"a", "c"}}})
		play(t, s, []step{
			{columns, []string{"a", "c"}},
			{"explain (verify) " + columns, nil},
			{"select a from seen where a = any (array(select indnatts from pg_index where indrelid = 'seen'::regclass))", []string{"1"}},
			{"delete from pg_class", []string{"!42501"}}, {"drop table pg_catalog.pg_class", []string{"!42501"}}, {"create table pg_catalog.mine (a int)", []string{"!42501"}},
			{"create schema public", []string{"!42P06"}}, {"create schema if not exists public", nil}, {"create schema pg_more", []string{"!42939"}},
			{"drop table public.seen", nil},
			{"select count(*) from pg_class where relname like 'seen%'", []string{"0"}},
		})
	})
}

// System tables show new tables even while an older schema lease lasts.
func TestSystemTablesWithoutLease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 1)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, s, []step{{"create table t (a int)", nil}})
		require.Eventually(t, func() bool {
			play(t, other, []step{{"select * from t", nil}})
			leased, err := w.Engines[1].Leased(t.Context())
			require.NoError(t, err)
			return leased
		}, time.Minute, time.Millisecond)
		w.Engines[1].KeepLease()
		count := "select count(*) from pg_class where relname = 'u'"
		play(t, other, []step{{count, []string{"0"}}})
		play(t, s, []step{{"create table u (a int)", nil}})
		play(t, other, []step{{count, []string{"1"}}, {"select 'u'::regclass", []string{"u"}}})
	})
}
