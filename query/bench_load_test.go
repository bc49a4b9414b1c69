package query_test

import (
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/value"
)

// load creates tables, fills each with one COPY, and analyzes them. INSERTs would take longer than the measurements.
func (w *testCluster) load(b *testing.B, tables []string, rows iter.Seq2[string, []string]) {
	b.Helper()
	s := w.Engines[0].Session()
	for _, sql := range tables {
		_, err := s.Run(b.Context(), sql)
		require.NoError(b, err, sql)
	}
	byTable := map[string][][]string{}
	for table, row := range rows {
		byTable[table] = append(byTable[table], row)
	}
	for _, table := range slices.Sorted(maps.Keys(byTable)) {
		w.copyRows(b, table, slices.Values(byTable[table]))
	}
	_, err := s.Run(b.Context(), "analyze")
	require.NoError(b, err)
}

// fill copies n rows into a table. Commas separate the fields of a row.
func (w *testCluster) fill(b testing.TB, table string, n int, row func(i int) string) {
	b.Helper()
	w.copyRows(b, table, func(yield func([]string) bool) {
		for i := 0; i < n && yield(strings.Split(row(i), ",")); i++ {
		}
	})
}

func (w *testCluster) copyRows(b testing.TB, table string, rows iter.Seq[[]string]) {
	b.Helper()
	s := w.Engines[0].Session()
	defer s.Close(b.Context())
	require.NoError(b, s.RunAll(b.Context(), "copy "+table+" from stdin", func(r *query.Result) (err error) {
		defer func() { err = errors.Join(err, r.Copy.Close()) }()
		row := make([]value.Value, len(r.Copy.Columns))
		for fields := range rows {
			for i, f := range fields {
				if row[i], err = value.Parse(f, r.Copy.Columns[i].Type); err != nil {
					return err
				}
			}
			if err := r.Copy.Add(b.Context(), row); err != nil {
				return err
			}
		}
		_, err = r.Copy.Done(b.Context())
		return err
	}), table)
}
