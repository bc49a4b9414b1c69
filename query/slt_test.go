package query_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/slt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The files of package slt pass on a cluster, including the counts of changed rows.
func TestRecords(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		paths, err := filepath.Glob("testdata/*.slt")
		require.NoError(t, err)
		require.NotEmpty(t, paths)
		w := boot(t, 3, 2)
		for i, path := range paths {
			s := w.Engines[i%len(w.Engines)].Session()
			run := func(sql string) slt.Answer {
				r, err := s.Run(t.Context(), sql)
				if err != nil {
					return slt.Answer{Error: string(sqlstate.Of(err))}
				}
				return slt.Answer{Rows: corpus.FormatCopy(r.Rows), Changed: r.Changed}
			}
			for _, table := range []string{"shops", "staff", "sales", "empty", "v"} {
				require.Empty(t, run("drop table if exists "+table).Error)
			}
			r := slt.Runner{Engine: "phantomdb", Run: run}
			r.File(t, path, false)
			s.Close(t.Context())
		}
	})
}
