package query_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/boundsql"
)

// After DDL, the catalog binds only the defaults of the changed table again. The test is not parallel, because it replaces the printer.
func TestUnchangedDefaultsArePrintedOnce(t *testing.T) {
	usual, printed := boundsql.Print, map[string]int{}
	defer func() { boundsql.Print = usual }()
	boundsql.Print = func(s *catalog.Schema, e boundsql.Expression) string {
		printed[e.SQL]++
		return usual(s, e)
	}
	synctest.Test(t, func(t *testing.T) {
		play(t, boot(t, 1, 0).Sessions(t)[0], []step{
			{"create table kept (a int default 1)", nil},
			{"create table changed (a int default 2)", nil},
			{"select count(adbin) from pg_attrdef", []string{"2"}},
			{"alter table changed alter a set default 3", nil},
			{"select count(adbin) from pg_attrdef", []string{"2"}},
		})
	})
	require.Equal(t, map[string]int{"1": 1, "2": 1, "3": 1}, printed)
}
