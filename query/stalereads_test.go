package query_test

import "testing"

// A statement is refused if its volatile function would see other rows in PostgreSQL.
func TestVolatileFunctionMissesNoChanges(t *testing.T) {
	refused := []string{"!0A000"}
	play(t, boot(t, 1, 0).engines[0].Session(), []step{
		{"create table t (id int primary key, n int, m int)", nil}, {"insert into t values (1, 1, 0), (2, 2, 0)", nil},
		{"create function most() returns int language sql as 'select max(n) from t'", nil},
		{"update t set n = most() + 1", refused}, {"insert into t select most() + i, i from generate_series(1, 2) i", refused},
		{"update t set m = most() returning m", []string{"2", "2"}}, {"update t set n = most() + 1 where id = 1 returning n", []string{"3"}},
		{"create or replace function most() returns int language sql stable as 'select max(n) from t'", nil},
		{"update t set n = most() + 1 returning n", []string{"4", "4"}},
	})
}
