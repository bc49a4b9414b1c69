package query_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// WHERE CURRENT OF finds its row by the primary key, so it is refused if another row may have that key.
func TestCurrentOfChangesNoOtherRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key, v text)", nil}, {"insert into t values (1, 'old')", nil}})
		for _, free := range []string{"update t set id = 2", "delete from t", "update t set id = 2 where current of c"} {
			play(t, s, []step{
				{"begin", nil}, {"declare c cursor for select v from t for update", nil}, {"fetch c", []string{"old"}},
				{free, nil}, {"insert into t values (1, 'new')", nil}, {"delete from t where current of c", []string{"!0A000"}}, {"rollback", nil},
			})
		}
		for _, alter := range []string{"alter id type bigint using 3 - id", "drop constraint t_pkey, add primary key (id, v)"} {
			play(t, s, []step{
				{"begin", nil}, {"insert into t values (2, 'other')", nil}, {"declare c cursor for select v from t order by id for update", nil}, {"fetch c", []string{"old"}},
				{"alter table t " + alter, nil}, {"delete from t where current of c", []string{"!55006"}}, {"rollback", nil},
			})
		}
		play(t, s, []step{
			{"begin", nil}, {"declare c cursor for select v from t", nil}, {"fetch c", []string{"old"}},
			{"delete from t where current of c", []string{"!0A000"}}, {"rollback", nil},
		})
	})
}
