package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A cursor that would change rows is refused, and changes nothing.
func TestCursorWithChanges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		run := func(sql string) error {
			_, err := s.Run(t.Context(), sql)
			return err
		}
		require.NoError(t, run("create table t (id int primary key, n int unique)"))
		require.NoError(t, run("insert into t values (1, 10), (2, 20)"))
		require.NoError(t, run("begin"))
		require.ErrorContains(t, run("declare c cursor for with a as (delete from t returning id) select id from a"), "must not contain data-modifying statements")
		require.NoError(t, run("rollback"))
		r, err := s.Run(t.Context(), "select sum(n), count(*) from t")
		require.NoError(t, err)
		require.Equal(t, "30", r.Rows[0][0].String())
		require.Equal(t, "2", r.Rows[0][1].String())
	})
}
