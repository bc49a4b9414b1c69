package ddl_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// FOR UPDATE of a view locks the rows of its tables.
func TestLocksThroughViews(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := sqltest.Boot(t, 1, 0).Engines[0]
		a, b := e.Session(), e.Session()
		play(t, a, []step{
			{"create table t (id int primary key, n int)", nil}, {"insert into t values (1, 1), (2, 2)", nil},
			{"create view v as select n * 10 as tens from t where n > 1", nil}, {"create view pairs as select a.id from t a, t b", nil},
			{"begin", nil}, {"select * from v for update", []string{"20"}},
		})
		play(t, b, []step{{"begin", nil}, {"select id from t for update skip locked", []string{"1"}}, {"rollback", nil}})
		play(t, a, []step{{"select count(*) from (select * from pairs where id = 2 for update) p", []string{"2"}}})
		play(t, b, []step{{"select count(*) from (select id from t for update skip locked) p", []string{"0"}}})
		play(t, a, []step{{"rollback", nil}})
	})
}

// A comparison passes a security barrier, so that the key applies.
func TestKeyAppliesBehindBarrier(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := sqltest.Boot(t, 1, 0).Engines[0].Session()
		run(t, s, "create table t (id int primary key, n int)")
		run(t, s, "create view v with (security_barrier) as select * from t where n > 0")
		r, err := s.Run(t.Context(), "explain select * from v where id = 77 and 88 / n = 1")
		require.NoError(t, err)
		require.Regexp(t, `(?s)88.*limit.*77`, strings.Join(rows(r), "\n"))
	})
}
