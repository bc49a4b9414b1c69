package query_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/value"
)

// A cluster returns the recorded results of PostgreSQL, on any node.
func TestAgainstPostgreSQL(t *testing.T) {
	compareScripts(t, func(name string) bool { return !isLongScript(name) })
}

func TestLongScriptsAgainstPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	compareScripts(t, isLongScript)
}

// isLongScript reports whether a script takes about a second of CPU time or more.
func isLongScript(name string) bool {
	return slices.Contains([]string{"alter", "checksession", "firstrows", "foreignkeys", "manyforeignkeys", "neighbors", "searches", "stablecalls"}, name)
}

// compareScripts runs each chosen script on a cluster of its own.
func compareScripts(t *testing.T, isChosen func(name string) bool) {
	t.Parallel()
	for i, f := range slices.Concat(answers.Scripts(t, "testdata"), answers.Scripts(t, "testdata/schema")) {
		if !isChosen(f.Name) || f.Name == "expressions" { // which needs no tables
			continue
		}
		virtualtime.Run(t, f.Name, func(t *testing.T) {
			// Virtual time begins in 2000, and scripts compare the clock with later dates. Any such day and hour must do.
			hours := rand.New(rand.NewPCG(harness.Seed(), uint64(i))).IntN(4 * 365 * 24)
			time.Sleep(time.Until(time.Date(2030, time.January, 1, hours, 0, 0, 0, time.UTC)))
			t.Logf("seed %d (PHANTOM_SEED), at %v", harness.Seed(), time.Now().UTC())
			shards := 3 * (i % 2)
			if f.Name == "mergetriggers" { // it shows the order in which rows are read
				shards = 0
			}
			s := boot(t, 3, shards).Sessions(t)[i%3]
			f.Compare(t, func(sql string) ([][]value.Value, error) {
				r, err := s.Run(t.Context(), sql)
				if err != nil {
					return nil, err
				}
				return r.Rows, nil
			})
			dropAll(t, s)
		})
	}
}

// dropAll drops the tables and views that a script has left.
func dropAll(t *testing.T, s *query.Session) {
	left, err := s.Run(t.Context(), `select case relkind when 'm' then 'materialized view' when 'v' then 'view' else 'table' end || ' if exists ' || quote_ident(relname)
		from pg_class where relnamespace = 'public'::regnamespace and relkind in ('r', 'p', 'v', 'm')`)
	require.NoError(t, err)
	for _, r := range left.Rows {
		_, err := s.Run(t.Context(), "drop "+r[0].Text()+" cascade")
		require.NoError(t, err)
	}
}
