package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// DROP of anything but a table is refused, and leaves a table of that name alone.
func TestDropOfOtherObjects(t *testing.T) {
	tables := memory.New(memory.Optimized, 2)
	_, err := tables.Run(t.Context(), "create table t (a int)")
	require.NoError(t, err)
	for _, sql := range []string{"drop function t(int)", "drop operator + (int, int)", "drop type t", "drop schema t", "drop view t"} {
		_, err = tables.Run(t.Context(), sql)
		require.Equal(t, sqlstate.FeatureNotSupported, sqlstate.Of(err), sql)
	}
	_, err = tables.Run(t.Context(), "drop table t")
	require.NoError(t, err)
}
