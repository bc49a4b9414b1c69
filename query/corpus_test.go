package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/corpus"
	"github.com/phantomdb/phantomdb/query/value"
)

// A cluster returns the same results as PostgreSQL, with any number of buckets and on any node.
func TestAgainstPostgreSQL(t *testing.T) {
	server := postgres.Need(t)
	files := append(corpus.Read(t, "testdata", server.Ask(t)), corpus.Read(t, "testdata/schema", server.Ask(t))...)
	w := boot(t, 3, 3)
	for i, f := range files {
		if f.Name == "expressions" {
			continue // which needs no tables
		}
		// Each file on tables of its own.
		s := w.engines[i%len(w.engines)].Session()
		t.Run(f.Name, func(t *testing.T) {
			f.Compare(t, func(sql string) ([][]value.Value, error) {
				r, err := s.Run(t.Context(), sql)
				if err != nil {
					return nil, err
				}
				return r.Rows, nil
			})
		})
		dropAll(t, s)
	}
}

// dropAll drops the tables and views that a script has left.
func dropAll(t *testing.T, s *query.Session) {
	left, err := s.Run(t.Context(), `select case relkind when 'r' then 'table' when 'v' then 'view' else 'materialized view' end || ' if exists ' || quote_ident(relname)
		from pg_class where relnamespace = 'public'::regnamespace and relkind in ('r', 'v', 'm')`)
	require.NoError(t, err)
	for _, r := range left.Rows {
		_, err := s.Run(t.Context(), "drop "+r[0].Text()+" cascade")
		require.NoError(t, err)
	}
}
