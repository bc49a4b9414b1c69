package query_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Errors of constraints have the texts and fields of PostgreSQL, from which programs build their messages.
func TestConstraintErrors(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table p (id int primary key, a int, b text, unique (a, b))", nil},
			{"create table c (id int primary key, p bigint references p, a int, b text check (length(b) < 99), foreign key (a, b) references p (a, b) match full)", nil},
			{"insert into p values (1, 1, 'x'), (2, 2, null)", nil},
			{"insert into c values (1, 1, 1, 'x')", nil},
		})
		long := "repeat('é', 99)"
		for _, c := range []struct {
			sql  string
			want sqlstate.Error
		}{
			{"insert into c (id, b) values (2, " + long + ")", sqlstate.Error{
				Code: "23514", Message: `new row for relation "c" violates check constraint "c_b_check"`,
				Detail: "Failing row contains (2, null, null, éééééééééééééééééééééééééééééééé...).", Schema: "public", Table: "c", Constraint: "c_b_check",
			}},
			{"insert into c (p, b) values (2, 'b')", sqlstate.Error{
				Code: "23502", Message: `null value in column "id" of relation "c" violates not-null constraint`,
				Detail: "Failing row contains (null, 2, null, b).", Schema: "public", Table: "c", Column: "id",
			}},
			{"insert into c (id, p) values (2, 7)", sqlstate.Error{
				Code: "23503", Message: `insert or update on table "c" violates foreign key constraint "c_p_fkey"`,
				Detail: `Key (p)=(7) is not present in table "p".`, Schema: "public", Table: "c", Constraint: "c_p_fkey",
			}},
			{"update c set p = 5000000000", sqlstate.Error{
				Code: "23503", Message: `insert or update on table "c" violates foreign key constraint "c_p_fkey"`,
				Detail: `Key (p)=(5000000000) is not present in table "p".`, Schema: "public", Table: "c", Constraint: "c_p_fkey",
			}},
			{"insert into c (id, a) values (2, 7)", sqlstate.Error{
				Code: "23503", Message: `insert or update on table "c" violates foreign key constraint "c_a_b_fkey"`,
				Detail: "MATCH FULL does not allow mixing of null and nonnull key values.", Schema: "public", Table: "c", Constraint: "c_a_b_fkey",
			}},
			{"delete from p where id = 1", sqlstate.Error{
				Code: "23503", Message: `update or delete on table "p" violates foreign key constraint "c_p_fkey" on table "c"`,
				Detail: `Key (id)=(1) is still referenced from table "c".`, Schema: "public", Table: "c", Constraint: "c_p_fkey",
			}},
			{"update p set b = 'y' where id = 1", sqlstate.Error{
				Code: "23503", Message: `update or delete on table "p" violates foreign key constraint "c_a_b_fkey" on table "c"`,
				Detail: `Key (a, b)=(1, x) is still referenced from table "c".`, Schema: "public", Table: "c", Constraint: "c_a_b_fkey",
			}},
			{"alter table c add check (id > 1)", sqlstate.Error{
				Code: "23514", Message: `check constraint "c_id_check" of relation "c" is violated by some row`, Schema: "public", Table: "c", Constraint: "c_id_check",
			}},
			{"drop table p", sqlstate.Error{
				Code: "2BP01", Message: "cannot drop table p because other objects depend on it",
				Detail: "constraint c_p_fkey on table c depends on table p\nconstraint c_a_b_fkey on table c depends on table p",
				Hint:   "Use DROP ... CASCADE to drop the dependent objects too.",
			}},
			{"truncate p", sqlstate.Error{
				Code: "0A000", Message: "cannot truncate a table referenced in a foreign key constraint", Detail: `Table "c" references "p".`,
				Hint: `Truncate table "c" at the same time, or use TRUNCATE ... CASCADE.`,
			}},
		} {
			_, err := s.Run(t.Context(), c.sql)
			var is *sqlstate.Error
			require.ErrorAs(t, err, &is, c.sql)
			require.EqualExportedValues(t, &c.want, is, c.sql)
		}
	})
}

// COPY checks constraints however it writes its rows: in the transaction, as a load that appears at once, and in parts.
func TestCopyChecksConstraints(t *testing.T) {
	slowtest.MarkLong(t)
	virtualtime.Test(t, func(t *testing.T) {
		const rows, wrong = 9_000, 8_500 // more than one batch
		w := boot(t, 2, 2, sqltest.DefaultMemTable)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table p (id int primary key)", nil}})
		load := func(sql string, bad int) error {
			return s.RunAll(t.Context(), sql, func(r *query.Result) error {
				for i := range rows {
					if i == bad {
						i = -i
					}
					if err := r.Copy.Add(t.Context(), []value.Value{value.NewInt(value.Int4, int64(i))}); err != nil {
						return errors.Join(err, r.Copy.Close())
					}
				}
				_, err := r.Copy.Done(t.Context())
				return errors.Join(err, r.Copy.Close())
			})
		}
		require.NoError(t, load("copy p from stdin", 0))
		for _, c := range []struct {
			constraint string
			code       sqlstate.Code
		}{{"check (id >= 0)", sqlstate.CheckViolation}, {"references p", sqlstate.ForeignKeyViolation}} {
			for _, command := range []string{"copy c from stdin", "copy c from stdin with (freeze)"} {
				play(t, s, []step{{"create table c (id int " + c.constraint + ")", nil}})
				err := load(command, wrong)
				require.Equal(t, c.code, sqlstate.Of(err), "%s, %s: %v", c.constraint, command, err)
				play(t, s, []step{{"select count(*) from c where id < 0", []string{"0"}}, {"truncate c", nil}})
				require.NoError(t, load(command, 0))
				play(t, s, []step{{"select count(*) from c", []string{strconv.Itoa(rows)}}, {"drop table c", nil}})
			}
		}
		// In a block, the referenced rows may be those of another COPY, which appear with the COMMIT.
		play(t, s, []step{{"create table c (id int references p)", nil}, {"truncate p, c", nil}, {"begin", nil}})
		require.NoError(t, load("copy p from stdin", 0))
		require.NoError(t, load("copy c from stdin", 0))
		play(t, s, []step{{"commit", nil}, {"select count(*) from c join p using (id)", []string{strconv.Itoa(rows)}}})
	})
}

// A constraint that was added while others write holds for all rows, or was refused because of one.
func TestAddConstraintWithConcurrentWriters(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		for i, c := range []struct{ add, wrong string }{
			{"add constraint added check (a > 0)", "select from t where a <= 0"},
			{"add constraint added foreign key (a) references p", "select from t where not exists (select from p where id = a)"},
		} {
			play(t, s, []step{
				{"create table p (id int primary key)", nil}, {"insert into p select i from generate_series(1, 99) i", nil},
				{"create table t (id serial primary key, a int)", nil},
			})
			var work sync.WaitGroup
			ctx, cancel := context.WithCancel(t.Context())
			for n := range 3 {
				work.Go(func() {
					s := w.Engines[n].Session()
					defer s.Close(context.WithoutCancel(ctx))
					for k := 0; ctx.Err() == nil; k++ {
						_, err := s.Run(ctx, fmt.Sprintf("insert into t (a) values (%d)", 99-k%100)) // 0 is wrong
						if ctx.Err() == nil && err != nil {
							assert.Contains(t, []sqlstate.Code{"23514", "23503", "40001"}, sqlstate.Of(err), "%v", err)
						}
					}
				})
			}
			added := 0
			for range slowtest.Rounds(2, 8) {
				play(t, s, []step{{"truncate t", nil}, {"insert into t (a) select i from generate_series(1, 99) i", nil}})
				_, err := s.Run(t.Context(), "alter table t "+c.add)
				if err == nil {
					added++
					play(t, s, []step{{"select conname, convalidated from pg_constraint where conname = 'added'", []string{"added|t"}}, {c.wrong, []string{}}})
					play(t, s, []step{{"alter table t drop constraint added", nil}})
				} else {
					require.Contains(t, []sqlstate.Code{"23514", "23503", "40001"}, sqlstate.Of(err), "%v", err)
					play(t, s, []step{{"select conname from pg_constraint where conname = 'added'", []string{}}})
				}
			}
			t.Logf("%d: added %d times", i, added)
			cancel()
			work.Wait()
			play(t, s, []step{{"drop table t, p", nil}})
		}
	})
}

func TestEmptyCopyFiresStatementTriggers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int)", nil},
			{"create table fired (at text)", nil},
			{"create function note() returns trigger language plpgsql as $$ begin insert into fired values (tg_when); return null; end $$", nil},
			{"create trigger b before insert on t for each statement execute function note()", nil},
			{"create trigger a after insert on t for each statement execute function note()", nil},
		})
		require.NoError(t, s.RunAll(t.Context(), "copy t from stdin", func(r *query.Result) error {
			_, err := r.Copy.Done(t.Context())
			return errors.Join(err, r.Copy.Close())
		}))
		play(t, s, []step{{"select at from fired order by 1", []string{"AFTER", "BEFORE"}}})
	})
}

func TestValidationFollowsRenamedTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table t (a int)", nil}, {"alter table t add constraint c check (a > 0) not valid", nil}, {"select from t", []string{}}})
		finish := s.BeginValidation("t")
		play(t, s, []step{{"alter table t rename to u", nil}})
		require.NoError(t, finish(t.Context()))
		play(t, s, []step{{"select convalidated from pg_constraint where conname = 'c'", []string{"t"}}})
	})
}
