package query_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/tpch"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// sumsTPCH are checksums of the results of the 22 queries of testdata/tpch.sql, by the scale
// of the tables. They are those of PostgreSQL.
var sumsTPCH = map[float64][]uint32{
	smallTPCH: {
		0xfefd8315, 0xe6e6a51b, 0x29ab1ff5, 0x52b9d3c5, 0x64b197bb, 0xd7d553ea, 0xf8c0d0dd, 0x0da548d7, 0x1f1b4266, 0xe0e5bce9, 0xa19fbfe8,
		0xba8a3a3e, 0x796f0550, 0x78c201b4, 0xc81edd83, 0xad94e683, 0x34304982, 0x139fd3b7, 0x609d220f, 0xad0cbed0, 0x5df5cc02, 0x9aced9cf,
	},
	0.01: {
		0xca7acb91, 0x891ce9b6, 0x4ed915b2, 0x42b565d2, 0x5064a10d, 0x85771f78, 0x3f0df497, 0xc233b288, 0x97f07f70, 0x16f09a66, 0x45d06040,
		0x785b251c, 0xd85519b4, 0x5608991b, 0x258c3118, 0x3a1fb62a, 0x9256ff29, 0xc7e99f1f, 0xca7dafec, 0x23c9b15f, 0x4468ab06, 0x5a8143d7,
	},
}

const (
	// seedTPCH generates rows for which each query has a result, also at the small scale.
	seedTPCH  = 2
	smallTPCH = 0.002
)

// sumOf is a checksum of rows as COPY writes them.
func sumOf(rows []string) uint32 { return crc32.ChecksumIEEE([]byte(strings.Join(rows, "\n"))) }

// A portion is some rows of one table.
type portion struct {
	table string
	rows  [][]string
}

// portions are some rows each of one table.
func portions(rows iter.Seq2[string, []string], each int) iter.Seq[portion] {
	return func(yield func(portion) bool) {
		open := map[string][][]string{}
		for table, row := range rows {
			if open[table] = append(open[table], row); len(open[table]) == each {
				if !yield(portion{table, open[table]}) {
					return
				}
				delete(open, table)
			}
		}
		for table, rows := range open {
			if !yield(portion{table, rows}) {
				return
			}
		}
	}
}

// insert inserts rows by a statement with parameters: inserts of as many rows share one plan.
func (p portion) insert(ctx context.Context, s *query.Session) error {
	var rows []string
	var args []value.Value
	for _, row := range p.rows {
		var fields []string
		for _, f := range row {
			args = append(args, value.NewText(f))
			fields = append(fields, fmt.Sprintf("$%d", len(args)))
		}
		rows = append(rows, "("+strings.Join(fields, ",")+")")
	}
	_, err := s.Run(ctx, "insert into "+p.table+" values "+strings.Join(rows, ","), args...)
	return err
}

// text is the same as a text.
func (p portion) text() string {
	rows := make([]string, len(p.rows))
	for i, row := range p.rows {
		rows[i] = "('" + strings.Join(row, "','") + "')"
	}
	return "insert into " + p.table + " values " + strings.Join(rows, ",")
}

// insertAll creates tables, fills them from several sessions on each node, and analyzes them.
func (w *testCluster) insertAll(t testing.TB, tables []string, rows iter.Seq2[string, []string]) {
	t.Helper()
	s := w.Engines[0].Session()
	for _, sql := range tables {
		_, err := s.Run(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	const each, sessions = 100, 4
	work := make(chan portion)
	errs := make([]error, sessions*len(w.Engines))
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() {
			s := w.Engines[i%len(w.Engines)].Session()
			for p := range work {
				if errs[i] == nil {
					errs[i] = p.insert(t.Context(), s)
				}
			}
		})
	}
	for p := range portions(rows, each) {
		work <- p
	}
	close(work)
	all.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
	_, err := s.Run(t.Context(), "analyze")
	require.NoError(t, err)
}

// A cluster returns the right results for the queries of TPC-H, which cover most kinds of joins and subqueries.
func TestTPCH(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 3, sqltest.DefaultMemTable)
		w.insertAll(t, tpch.Tables, tpch.Rows(smallTPCH, seedTPCH))
		for i, sql := range corpus.Queries(t, "testdata/tpch.sql") {
			r, err := w.Engines[i%3].Session().Run(t.Context(), sql)
			require.NoError(t, err, sql)
			rows := corpus.FormatCopy(r.Rows)
			require.Equal(t, sumsTPCH[smallTPCH][i], sumOf(rows), "%d has another answer than that of PostgreSQL: %q", i+1, rows)
		}
	})
}

// The checksums are those of PostgreSQL's answers, and there is something to compare.
func TestSumsOfTPCH(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	server := postgres.Need(t, "jit=off")
	for scale, want := range sumsTPCH {
		var sums []uint32
		statements := []string{"drop schema public cascade", "create schema public"}
		for _, sql := range tpch.Tables {
			sql, _, err := parse.CutShardClause(sql)
			require.NoError(t, err)
			statements = append(statements, sql)
		}
		for p := range portions(tpch.Rows(scale, seedTPCH), 1_000) {
			statements = append(statements, p.text())
		}
		queries := corpus.Queries(t, "testdata/tpch.sql")
		answers := server.Ask(t)(slices.Concat(statements, []string{"analyze"}, queries))
		for _, a := range answers {
			require.Empty(t, a.Error)
		}
		for i, a := range answers[len(answers)-len(queries):] {
			require.NotEmpty(t, a.Rows, "%d has nothing to compare", i+1)
			sums = append(sums, sumOf(a.Rows))
		}
		require.Equal(t, want, sums, "at scale %v", scale)
	}
}
