package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A portal that has computed its first rows continues at its snapshot, also after its transaction has written.
func TestPortalComputesRowsOnDemand(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table t (k int primary key, v int)")
		run(t, s, "insert into t select g, g % 3 from generate_series(1, 5000) g")
		run(t, s, "begin")
		p, err := s.Prepare(t.Context(), "select v from t", nil)
		require.NoError(t, err)
		r, err := s.RunPortalFor(t.Context(), p, nil, 10)
		require.NoError(t, err)
		defer r.Close()
		first, err := r.More()
		require.NoError(t, err)
		require.Len(t, first, 64)
		require.NoError(t, r.Compute(t.Context(), 100))
		require.NoError(t, r.Detach())
		run(t, s, "update t set v = 9")
		require.NoError(t, r.ReadAll())
		counts := map[int64]int{}
		for _, row := range append(first, r.Rows...) {
			counts[row[0].Int()]++
		}
		require.Equal(t, map[int64]int{0: 1666, 1: 1667, 2: 1667}, counts)
	})
}
