package query_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// DDL aborts the writers that use its table, and before format 3 all others too.
func TestDDLAbortsOnlyWritersOfItsTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, format := range []uint64{2, 3} {
			w := bootWith(t, 3, 2, func(o *cluster.Options) { o.Format = format })
			writer, admin := w.engines[0].Session(), w.engines[1].Session()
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

// A node that reads only the changes has the same schema as one that reads all.
func TestSchemaFromChangesIsComplete(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table kept (k text primary key)")
		for _, statements := range [][]string{
			{"create schema app"},
			{"create type app.mood as enum ('ok')"},
			{"create table app.t (id serial primary key, m app.mood)"},
			{"create function f(m app.mood) returns int language sql as 'select 1'"},
			{"alter type app.mood rename to feeling"},
			{"begin", "alter table app.t rename to u", "savepoint a", "create table lost (n int)", "table lost", "rollback to a", "create sequence q", "commit"},
			{"alter table app.u set schema public"},
			{"create view v as select nextval('q') from u"},
			{"alter sequence q rename to r"},
			{"alter default privileges grant select on tables to public"},
			{"truncate u"},
			{"alter schema app rename to other"},
			{"drop table u cascade"},
			{"drop schema other cascade"},
		} {
			run(t, s, "table kept")
			before, _ := w.engines[0].CachedSchemas()
			for _, sql := range statements {
				run(t, s, sql)
			}
			run(t, s, "select from pg_class")
			got, _ := w.engines[0].CachedSchemas()
			want, err := w.engines[0].WholeSchema(t.Context())
			require.NoError(t, err)
			require.Same(t, want.Table("kept"), want.Tables["kept"], "Load fills the exported maps")
			if len(want.Defaults) == len(before.Defaults) {
				require.Same(t, before.Table("kept"), got.Table("kept"), "%s has read all definitions", statements)
			}
			require.Equal(t, normalized(t, want), normalized(t, got), "%s", statements)
		}
	})
}

// normalized returns a schema as decoded JSON. An empty map and a missing one are the same, and groups have no order.
func normalized(t *testing.T, s *catalog.Schema) map[string]any {
	text, err := json.Marshal(s)
	require.NoError(t, err)
	var fields map[string]any
	require.NoError(t, json.Unmarshal(text, &fields))
	for name, v := range fields {
		if m, ok := v.(map[string]any); ok && len(m) == 0 {
			fields[name] = nil
		}
	}
	sequences := map[string]any{}
	for q := range s.AllSequences() {
		sequences[q.QualifiedName()] = *q
	}
	tables, err := json.Marshal(s.TablesByName(nil))
	require.NoError(t, err)
	fields["Tables"], fields["Sequences"] = string(tables), sequences
	groups, _ := fields["Groups"].([]any)
	fields["Groups"] = len(groups)
	return fields
}

// Nodes of 0.2.0 could not maintain these tables.
func TestNewDefinitionsBeforeUpgrade(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 1, 1, func(o *cluster.Options) { o.Format = 2 })
		s := w.engines[0].Session()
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
