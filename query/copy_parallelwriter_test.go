package query_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/value"
)

// A load that is canceled before its last rows are written says so.
func TestCanceledLoad(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (a int)", nil}})
		ctx, cancel := context.WithCancel(t.Context())
		err := s.RunAll(ctx, "copy t from stdin with (freeze)", func(r *query.Result) error {
			for i := range 10 {
				require.NoError(t, r.Copy.Add(ctx, []value.Value{value.NewInt(value.Int4, int64(i))}))
			}
			cancel()
			_, err := r.Copy.Done(ctx)
			return err
		})
		require.Error(t, err)
		play(t, s, []step{{"select count(*) from t", []string{"0"}}})
	})
}
