package query_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// The estimates of EXPLAIN do not tell whether hidden values match a pattern.
func TestEstimatesHideRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t as select g % 2 = 0 as public, case when g % 2 = 1 then 'QQ' else '' end || g as s from generate_series(1, 500) g", nil},
			{"create role reader", nil}, {"grant select on t to reader", nil}, {"create policy p on t using (public)", nil}, {"analyze t", nil},
		})
		explain := func(word string) string {
			r, err := s.Run(t.Context(), "explain select * from t where s like '%"+word+"%' or substr(s, 1, 2) = '"+word+"'")
			require.NoError(t, err)
			return strings.ReplaceAll(strings.Join(rows(r), "\n"), word, "")
		}
		require.NotEqual(t, explain("QQ"), explain("ZZ"))
		play(t, s, []step{{"alter table t enable row level security", nil}, {"set role reader", nil}})
		require.Equal(t, explain("QQ"), explain("ZZ"))
	})
}
