package ddl_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// DDL aborts the writers that use its table, and before format 3 all others too.
func TestDDLAbortsOnlyWritersOfItsTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, format := range []uint64{2, 3} {
			w := sqltest.BootWith(t, 3, 2, func(o *cluster.Options) { o.Format = format })
			writer, admin := w.Engines[0].Session(), w.Engines[1].Session()
			run(t, admin, "create table written (id serial primary key)")
			for _, level := range []string{"serializable", "read committed"} {
				for _, c := range []struct {
					ddl    string
					aborts bool
				}{
					{"alter table other add n int", false},
					{"create index on other (id)", false},
					{"truncate other", false},
					{"create table child (id int references other)", false},
					{"create table child (id int references written)", true},
					{"alter table other add foreign key (id) references written", true},
					{"create index on written (id)", true},
				} {
					run(t, admin, "create table other (id int primary key)")
					run(t, writer, "begin isolation level "+level)
					run(t, writer, "insert into written default values")
					run(t, admin, c.ddl)
					_, err := writer.Run(t.Context(), "commit")
					if c.aborts || format == 2 {
						require.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "format %d, %s: %s", format, level, c.ddl)
					} else {
						require.NoError(t, err, "%s: %s", level, c.ddl)
					}
					run(t, admin, "drop table if exists child, other")
				}
			}
			writer.Close(t.Context())
			admin.Close(t.Context())
		}
	})
}

// Nodes of 0.2.0 could not maintain these tables.
func TestNewDefinitionsBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.BootWith(t, 1, 1, func(o *cluster.Options) { o.Format = 2 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table t (a text, d jsonb, i interval, words tsvector)")
		run(t, s, "create function same(a text) returns text language plpgsql immutable as 'begin return a; end'")
		run(t, s, "create function plain(a text) returns text language sql as 'select lower(a)'")
		run(t, s, "create function nothing() returns trigger language plpgsql as 'begin return null; end'")
		definitions := []string{
			"create index on t (same(a))", "create index on t (plain(a))", "alter table t add check (same(a) <> '')",
			"alter table t add g text generated always as (same(a)) stored", "create index on t (d)", "create table u (i interval primary key)",
			"create unique index on t (a) nulls not distinct", "create view v as select hashtext('a')",
			"create trigger e after truncate on t execute function nothing()",
			"create trigger n after insert on t referencing new table as added execute function nothing()",
			"create trigger w before insert on t for each row execute function tsvector_update_trigger(words, 'english', a)",
		}
		for _, sql := range definitions {
			play(t, s, []step{{sql, []string{"!0A000"}}})
		}
		require.NoError(t, w.Node(1).Raise(t.Context(), 3))
		_, err := w.Node(1).Await(t.Context(), func(s *meta.State) bool { return s.Format == 3 })
		require.NoError(t, err)
		for _, sql := range definitions {
			run(t, s, sql)
		}
	})
}
