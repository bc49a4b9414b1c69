package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Nodes of format 5 would compare with the rows of a subquery by the built-in operator, whatever the pin says.
func TestOperatorWithSubqueryWaitsForFormat6(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.BootWith(t, 1, 2, func(o *cluster.Options) { o.Format = 5 })
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		const created, pattern = "create view created as select 'a'::varchar in (select 'b'::varchar)", "create view pattern as select 'a' like any (select 'a')"
		play(t, s, []step{
			{"create function yes(varchar, varchar) returns boolean language sql as 'select true'", nil},
			{"create operator = (leftarg = varchar, rightarg = varchar, function = yes)", nil},
			{"create view plain as select 1 = any (select 1)", nil},
			{created, []string{"!0A000"}}, {pattern, []string{"!0A000"}},
		})
		w.RaiseFormat(t, 6)
		play(t, s, []step{{created, nil}, {pattern, nil}, {"table created", []string{"t"}}})
	})
}
