package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// Format 5 stores no links, so equal definitions stand for them. They hold after the upgrade, and later ones are explicit.
func TestPartitionsOfFormat5GetTheirLinks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		const attached = `select inhrelid::regclass::text from pg_inherits join pg_index on indexrelid = inhrelid order by 1`
		const inherited = `select (select count(*) from pg_constraint where conparentid <> 0) + (select count(*) from pg_trigger where tgparentid <> 0)`
		play(t, s, []step{
			{"create table head (id int primary key)", nil},
			{"create function nothing() returns trigger language plpgsql as 'begin return null; end'", nil},
			{"create table p (k int primary key, v int, w int constraint to_head references head) partition by list (k)", nil},
			{"create trigger g after insert on p for each row execute function nothing()", nil},
			{"create table p1 partition of p for values in (1)", nil},
			{"create table p2 partition of p for values in (2) partition by list (k)", nil},
			{"create table p21 partition of p2 default", nil},
			{"create index by_w on p (w)", nil},
			{"alter table p drop w, add w int constraint to_head references head", nil},
			{"create index gone on p (w)", nil}, {"drop index gone", nil},
			{"create index by_v on only p (v)", nil}, {"create index equal on p1 (v)", nil},
			{"create unique index own on p1 (k, v)", nil},
		})
		w.ChangeCatalog(t, func(tx *txn.Tx, schema *catalog.Schema) (err error) {
			for _, name := range []string{"p1", "p2", "p21"} {
				unlinked := schema.Table(name).Copy()
				unlinked.Unlink()
				if schema, err = schema.AlterSparingWriters(tx, unlinked); err != nil {
					return err
				}
			}
			return nil
		})
		play(t, s, []step{
			{attached, []string{"equal", "p1_pkey", "p21_pkey", "p2_pkey"}}, {inherited, []string{"9"}},
			{"alter index by_v attach partition equal", nil},
			{"drop index equal", []string{"!2BP01"}},
			{attached, []string{"equal", "p1_pkey", "p21_pkey", "p2_pkey"}}, {inherited, []string{"9"}},
			{"create index later on p2 (v)", nil},
			{"create unique index top on only p (k, v)", nil},
			{attached, []string{"equal", "p1_pkey", "p21_pkey", "p21_v_idx", "p2_pkey"}}, {inherited, []string{"9"}},
			{"drop index top, by_v", nil}, {"drop index equal", []string{"!42704"}}, {"drop index own, later", nil},
			{"drop trigger g on p", nil}, {"alter table p drop constraint to_head, drop constraint p_pkey", nil},
			{"select count(*) from pg_trigger", []string{"0"}},
			{"insert into p values (1, 1, 404), (1, 1, 404), (2, 1, 404), (2, 1, 404)", nil},
		})
	})
}
