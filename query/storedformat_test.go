package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
)

// Nodes of the first release read only numerics of 38 digits and the years 1 to 9999: until the upgrade is finished no others are
// stored or sent.
func TestWideValuesBeforeUpgrade(t *testing.T) {
	w := bootWith(t, 2, 4, func(o *cluster.Options) { o.Format = meta.FirstFormat })
	s := w.engines[0].Session()
	defer s.Close(t.Context())
	const ninth = "0.11111111111111111110888888888888888889" // of 40 digits
	play(t, s, []step{
		{"create table u (n numeric(39))", []string{"!0A000"}},
		{"create table u (n numeric(3, -1))", []string{"!0A000"}},
		{"create table t (i int primary key, n numeric, d date)", nil},
		{"insert into t values (1, 'NaN', null)", []string{"!22003"}},
		{"insert into t values (1, 1e38, null)", []string{"!22003"}},
		{"insert into t values (1, 1, '10000-01-01')", []string{"!0A000"}},
		{"insert into t values (1, 1 / 3.0, '9999-12-31'), (2, (1 / 3.0) * (1 / 3.0), null)", nil},
		{"select n::text from t where i = 2", []string{ninth}},
		{"select max(n * n)::text from t", []string{ninth}},
		{"update t set d = d + 1", []string{"!0A000"}},
	})
	require.NoError(t, w.Node(1).Raise(t.Context(), 2))
	_, err := w.Node(1).Await(t.Context(), func(s *meta.State) bool { return s.Format == 2 })
	require.NoError(t, err)
	play(t, s, []step{{"create table u (n numeric(39))", nil}, {"update t set n = 'NaN', d = d + 1 where i = 1 returning d", []string{"10000-01-01"}}})
}
