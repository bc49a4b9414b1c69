package query_test

import "testing"

// FOR UPDATE of a view locks the rows of its table, or is refused.
func TestLocksThroughViews(t *testing.T) {
	e := boot(t, 1, 0).engines[0]
	a, b := e.Session(), e.Session()
	play(t, a, []step{
		{"create table t (id int primary key, n int)", nil}, {"insert into t values (1, 1), (2, 2)", nil},
		{"create view v as select n * 10 as tens from t where n > 1", nil}, {"create view pairs as select a.id from t a, t b", nil},
		{"select * from pairs for update", []string{"!0A000"}},
		{"begin", nil}, {"select * from v for update", []string{"20"}},
	})
	play(t, b, []step{{"begin", nil}, {"select id from t for update skip locked", []string{"1"}}, {"rollback", nil}})
	play(t, a, []step{{"rollback", nil}})
}
