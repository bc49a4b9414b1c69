package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Of a long result some MiB are in memory and the rest in a file, if the client fetches rows in parts. Programs that
// know only Result.Rows find all of them there.
func TestLongResultSpills(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const sql = "select i, repeat('x', 100) from generate_series(1, 100000) i"
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		r, err := s.Run(t.Context(), sql)
		require.NoError(t, err)
		require.Nil(t, r.More)
		require.Len(t, r.Rows, 100_000)

		s.Streams = true
		r, err = s.Run(t.Context(), sql)
		require.NoError(t, err)
		require.Less(t, len(r.Rows), 80_000)
		next := int64(1)
		for rows := r.Rows; len(rows) > 0; {
			for _, row := range rows {
				if row[0].Int() != next {
					require.Equal(t, next, row[0].Int())
				}
				next++
			}
			rows, err = r.More()
			require.NoError(t, err)
		}
		require.EqualValues(t, 100_001, next)
		require.False(t, s.Unread(), "a file that is kept for a client with nothing more to say")
		rows, err := r.More()
		require.NoError(t, err)
		require.Empty(t, rows)
	})
}

// The rows of a detached result survive later statements of the session.
func TestDetachedResult(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		s.Streams = true
		for _, all := range []bool{true, false} {
			r, err := s.Run(t.Context(), "select repeat('x', 100) from generate_series(1, 100000) i")
			require.NoError(t, err)
			require.NoError(t, r.Detach())
			play(t, s, []step{{"select 1", []string{"1"}}})
			if !all {
				r.Close()
			}
			n := len(r.Rows)
			require.Less(t, n, 80_000)
			for rows := r.Rows; len(rows) > 0; n += len(rows) {
				rows, err = r.More()
				require.NoError(t, err)
			}
			require.Equal(t, all, n == 100_000)
		}
	})
}
